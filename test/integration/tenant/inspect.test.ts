import { expect, it } from 'vitest';
import { limitsSchema } from '../../../src/access/people.ts';
import { releaseSchema } from '../../../src/app/release.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { addFiles, dir, type Files, SECRET, useCheckout } from './checkout-fixture.ts';

useCheckout();

/** Runs the `inspect` step on a tenant's repository with these files, and returns the release. */
async function inspectRelease(files: Files, overrides: { ran?: boolean; taken?: string[] } = {}) {
  await addFiles(files);
  const compose = createCompose({ dockerConfig: process.env.DOCKER_CONFIG ?? '' });
  const actions = actionsWith({ compose, driver: 'ours' } as unknown as StepFakes);
  const owned = { name: 'anna', limits: limitsSchema.parse({}), ran: false, taken: [], ...overrides };
  const inspect = { kind: 'inspect', folder: dir, project: 'foo', commit: 'c', owned } as const;
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { signal } = new AbortController();
  return releaseSchema.parse(await actions.run(inspect, { signal, report: () => undefined, mandate }));
}

const bad = {
  'compose.yaml':
    'services:\n  web:\n    image: nginx:1\n    privileged: true\n    profiles: [later]\n  db:\n    image: db:1\n    pid: host\n',
};

it('reports all violations at once, including those in a service with an inactive profile', async () => {
  await expect(inspectRelease(bad)).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringMatching(
      /^The release uses settings that are not allowed for tenant anna:\n.*compose.yaml:8: service db: pid: host[^\n]+\n.*compose.yaml:4: service web: privileged/s,
    ),
    hint: expect.stringContaining('covey check --as tenant'),
  });
});

it('only warns about the violations in a commit that has already run', async () => {
  const { warnings, takes } = await inspectRelease(bad, { ran: true });
  expect(warnings.filter((warning) => warning.startsWith('A new commit would be rejected'))).toHaveLength(2);
  // The service with the inactive profile does not run, so it reserves no resources.
  expect(takes).toEqual({ cpus: 1, memory: 512 * 1024 ** 2 });
});

it('requires `x-covey.scripts` before the build if an app with a script has several services', async () => {
  const services = 'services: {web: {image: "nginx:1"}, db: {image: "db:1"}}\n';
  const script = { 'update.sh': 'echo\n' };
  await expect(inspectRelease({ 'compose.yaml': services, ...script })).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('several services: '),
  });
  const { hasUpdateScript } = await inspectRelease({
    'compose.yaml': `${services}x-covey: {scripts: web}\n`,
  });
  expect(hasUpdateScript).toBe(true);
});

it('ignores a covey.compose.yml that is committed to the repository', async () => {
  const { containers } = await inspectRelease({
    'compose.yaml': 'services: {web: {image: "nginx:1"}}\n',
    'covey.compose.yml': '{"services": {"bad": {"image": "x", "privileged": true}}}',
    '.env': 'COMPOSE_PROJECT_NAME=foo\n',
  });
  expect(containers).toEqual({ web: 'foo-web-1' });
});

it("rejects the name of another app's container, and does not leak a file outside the repository", async () => {
  const files = { 'compose.yaml': 'services: {street: {image: "nginx:1"}}\n' };
  await expect(inspectRelease(files, { taken: ['street'] })).rejects.toMatchObject({ code: 'denied' });
  const readsOutside = { 'compose.yaml': 'services: {web: {image: "nginx:1", env_file: ../secret.env}}\n' };
  const error = await inspectRelease(readsOutside).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    code: 'denied',
    message: expect.stringContaining('compose.yaml:1: env_file'),
  });
  expect(`${error}`).not.toContain(SECRET);
});
