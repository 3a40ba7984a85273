import { afterEach, expect, it } from 'vitest';
import { findFreezerCgroups, requestFreeze, thawCgroup } from '../../../src/docker/cgroup-freezer.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { withInterruptionWatch } from '../../../src/engine/actions/interruptions.ts';
import { startRelease } from '../../../src/engine/actions/start-release.ts';
import type { LeaseInterruption } from '../../../src/lease/enforcer.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { compose, dir, project, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();
afterEach(() => compose.down(dir, project));

/** Starts `web`, which waits for `first`, and returns the message of the failure. */
async function failureOf(first: string, condition: string): Promise<string> {
  await write(
    'compose.yaml',
    `services:
  first: {image: ${TINY_IMAGE}, network_mode: none, stop_grace_period: 0s, ${first}}
  web: {image: ${TINY_IMAGE}, network_mode: none, command: sh, depends_on: {first: {condition: ${condition}}}}`,
  );
  const deps = { compose, engine: createDockerEngine(), regainImage: async () => false };
  const started = startRelease(deps, { folder: dir, project }, { signal: AbortSignal.timeout(100_000) });
  const error = await started.catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'failed' });
  return error.message;
}

it('a failed one-shot service puts the end of its output into the error', async () => {
  const script = `printf '%09000d\\\\n' 0; echo column exists already; exit 3`;
  const message = await failureOf(`command: [sh, -c, "${script}"]`, 'service_completed_successfully');
  expect(message).toMatch(/^\w+-first-1 exited with 3\.\n {4}…0+\n {4}column exists already\n/);
  expect(message).toContain(`service "first" didn't complete successfully`);
  // A longer message would be truncated on its way to the user.
  expect(message.length).toBeLessThan(4_000);
});

it('an unhealthy dependency puts its output and that of its healthcheck into the error', async () => {
  const first = `command: [sh, -c, "echo no license; sleep 99"],
    healthcheck: {test: "echo not ready; exit 1", interval: 200ms, retries: 1}`;
  expect(await failureOf(first, 'service_healthy')).toMatch(
    /-first-1 is unhealthy\.\n {4}no license\nThe last health check of \S+ failed\.\n {4}not ready\n/,
  );
});

it('a log that Docker cannot read does not hide the failure', async () => {
  const first = 'command: [sh, -c, "exit 3"], logging: {driver: none}';
  expect(await failureOf(first, 'service_completed_successfully')).toMatch(
    /-first-1 exited with 3\.\n {4}\(unavailable: /,
  );
});

it('a task that the kernel kills for its memory use is reported as such', async () => {
  // The shell outlives the killed process, so that Docker notices the kill before the exit.
  const script = '(text=a; while :; do text=$$text$$text; done); sleep 1; exit 137';
  const first = `command: [sh, -c, "${script}"], mem_limit: 16m, memswap_limit: 16m`;
  expect(await failureOf(first, 'service_completed_successfully')).toContain(
    'exited with 137. The kernel killed it, because it reached its memory limit',
  );
});

it('a dependency that is unhealthy only because it was frozen does not fail the start', async () => {
  const common = `image: ${TINY_IMAGE}, network_mode: none, stop_grace_period: 0s, command: [sleep, "99"]`;
  await write(
    'compose.yaml',
    `services:
  first: {${common}, healthcheck: {test: "true", interval: 3s, timeout: 2s, retries: 1}}
  web: {${common}, depends_on: {first: {condition: service_healthy}}}`,
  );
  const engine = createDockerEngine();
  const signal = AbortSignal.timeout(100_000);
  const find = async (service: string) =>
    (await engine.containers({ project })).find((each) => each.service === service);
  let interruption: LeaseInterruption | undefined;
  async function freezeUntilUnhealthy(): Promise<void> {
    await expect.poll(async () => (await find('first'))?.state, { timeout: 60_000 }).toBe('running');
    const id = (await find('first'))?.id ?? '';
    const cgroups = [...(await findFreezerCgroups('/sys/fs/cgroup', [id])).values()];
    interruption = { since: Date.now(), isKilled: false };
    try {
      await Promise.all(cgroups.map(requestFreeze));
      await expect.poll(async () => (await find('first'))?.health, { timeout: 20_000 }).toBe('unhealthy');
    } finally {
      await Promise.all(cgroups.map(thawCgroup));
      interruption.until = Date.now();
    }
  }
  const step = { signal, report: () => undefined, relevantSince: 0, interruption: () => interruption };
  const deps = { compose, engine, regainImage: async () => false };
  await Promise.all([
    withInterruptionWatch(step, () => startRelease(deps, { folder: dir, project }, { signal })),
    freezeUntilUnhealthy(),
  ]);
  expect((await find('web'))?.state).toBe('running');
});
