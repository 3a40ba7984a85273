import { readFile } from 'node:fs/promises';
import path from 'node:path';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { runInService } from '../../../src/docker/run-in-service.ts';
import { preStopWarningsOf, stopContainers } from '../../../src/engine/actions/stop-containers.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { aWarning } from '../../support/warnings.ts';
import { compose, dir, project, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();
afterEach(() => compose.down(dir, project));

const engine = createDockerEngine();
const signal = AbortSignal.timeout(300_000);
const options = { signal, report: () => undefined };
const stop = async () => preStopWarningsOf(await stopContainers(engine, project, options), 'node1');
const written = () => readFile(path.join(dir, 'out/log'), 'utf8');

async function deploy(keys: string, image = TINY_IMAGE): Promise<void> {
  await write('out/log', '');
  await write(
    'compose.yaml',
    `services:
  web:
    image: ${image}
    command: [/bin/sleep, "600"]
    network_mode: none
    stop_grace_period: 0s
    volumes: ["./out:/out"]
    ${keys}`,
  );
  const declared = await compose.config(dir, project);
  await compose.pin(dir, project, { images: {}, logLimits: undefined });
  expect(await compose.config(dir, project)).toEqual(declared);
  await compose.up(dir, project);
}

/** A shell command that prints 20 MB. */
const FLOOD = 'for a in 1 2 3 4 5; do for b in 1 2 3 4; do printf %01000000d 0; done; done';

it('runs post_start and pre_stop in order, with their user, directory and environment', async () => {
  await deploy(`user: "1000"
    post_start: [{command: [sh, -c, "echo started >> /out/log"], user: "0"}]
    pre_stop:
      - {command: [sh, -c, "${FLOOD}; echo $$A >> log"], user: "0", working_dir: /out, environment: {A: "a$$b"}}
      - {command: [sh, -c, "echo second >> /out/log"], user: "0"}`);
  expect(await stop()).toEqual([]);
  // A stopped container has no hooks to run.
  expect(await stop()).toEqual([]);
  expect(await written()).toBe('started\na$b\nsecond\n');
});

it('reports a failing pre_stop hook and still stops the container', async () => {
  await deploy(
    'pre_stop: [{command: [sh, -c, "echo no lock; exit 4"]}, {command: [sh, -c, "echo > /out/log"]}]',
  );
  expect(await stop()).toEqual([
    aWarning('hook-failed', {
      subject: `${project}-web-1`,
      message: expect.stringContaining('sh exited with 4. [output: no lock]'),
    }),
  ]);
  expect(await engine.containers({ project })).toMatchObject([{ state: 'exited' }]);
  expect(await written()).toBe('');
});

it('does not run hooks that only the label of an image declares', async () => {
  const image = `${project}-labelled:1`;
  const hooks = JSON.stringify([{ command: ['sh', '-c', 'echo ran >> /out/log'] }]);
  const { stdout: id } = await runCommand('docker', [
    'create',
    '--label',
    `covey.pre-stop=${hooks}`,
    TINY_IMAGE,
    'sh',
  ]);
  onTestFinished(async () => void (await runCommand('docker', ['rmi', image])));
  await runCommand('docker', ['commit', id, image]).finally(() => runCommand('docker', ['rm', id]));
  await deploy('', image);
  expect(await stop()).toEqual([]);
  expect(await written()).toBe('');
});

it('only the exit status decides whether a cron or backup command failed, however much it prints', async () => {
  await deploy('');
  const runJob = (script: string) => {
    const job = { project, name: 'job', service: 'web', command: ['sh', '-c', script] };
    return runInService(engine, job, { signal, timeoutMs: 100_000 });
  };
  expect(await runJob(`${FLOOD}; echo done`)).toMatch(/^0{1996}done$/);
  await expect(runJob(`exec >&2; ${FLOOD}; echo broken; exit 5`)).rejects.toThrow(
    /job exited with 5\.\n {4}0+broken$/,
  );
});

it('names the service that ignores SIGTERM, and not the one with `init: true`', async () => {
  const service = `image: ${TINY_IMAGE}, command: [/bin/sleep, "600"], network_mode: none`;
  await write(
    'compose.yaml',
    `services:\n  deaf: {${service}, stop_grace_period: 1s}\n  web: {${service}, init: true}`,
  );
  await compose.up(dir, project);
  expect(await stopContainers(engine, project, options)).toEqual({
    delay: { reason: 'stop-signal-ignored', services: ['deaf'], ms: expect.any(Number) },
  });
});
