import { expect, it } from 'vitest';
import { limitsSchema } from '../../../src/access/people.ts';
import { releaseSchema } from '../../../src/app/release.ts';
import { makeCompose } from '../../../src/docker/compose/compose.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { dir, type Files, fill, SECRET, useCheckout } from './one-checkout.ts';

useCheckout();

/** What a node says of a tenant's release. */
async function inspected(files: Files, more: { ran?: boolean; taken?: string[] } = {}) {
  await fill(files);
  const compose = makeCompose({ dockerConfig: process.env.DOCKER_CONFIG ?? '' });
  const actions = actionsWith({ compose, driver: 'ours' } as unknown as StepFakes);
  const owned = { name: 'anna', limits: limitsSchema.parse({}), ran: false, taken: [], ...more };
  const inspect = { kind: 'inspect', folder: dir, project: 'foo', commit: 'c', owned } as const;
  const mandate = { app: 'foo', fence: 1, operation: 'o' };
  const { signal } = new AbortController();
  return releaseSchema.parse(await actions.run(inspect, { signal, report: () => undefined, mandate }));
}

const bad = {
  'compose.yaml':
    'services:\n  web:\n    image: nginx:1\n    privileged: true\n    profiles: [later]\n  db:\n    image: db:1\n    pid: host\n',
};

it('tells all that is refused at once, also behind a profile', async () => {
  await expect(inspected(bad)).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringMatching(
      /^The release uses settings that are not allowed for tenant anna:\n.*compose.yaml:8: service db: pid: host[^\n]+\n.*compose.yaml:4: service web: privileged/s,
    ),
    hint: expect.stringContaining('covey check --as tenant'),
  });
});

it('only says so of a commit that has run', async () => {
  const { warnings, takes } = await inspected(bad, { ran: true });
  expect(warnings.filter((warning) => warning.startsWith('A new commit would be rejected'))).toHaveLength(2);
  // The service behind the profile does not run.
  expect(takes).toEqual({ cpus: 1, memory: 512 * 1024 ** 2 });
});

it('wants to know in which of several services its scripts run, before anything is built', async () => {
  const services = 'services: {web: {image: "nginx:1"}, db: {image: "db:1"}}\n';
  const script = { 'update.sh': 'echo\n' };
  await expect(inspected({ 'compose.yaml': services, ...script })).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringContaining('several services: '),
  });
  const { hasUpdateScript } = await inspected({ 'compose.yaml': `${services}x-covey: {scripts: web}\n` });
  expect(hasUpdateScript).toBe(true);
});

it("reads no file that a repository brings in the place of covey's own", async () => {
  const { containers } = await inspected({
    'compose.yaml': 'services: {web: {image: "nginx:1"}}\n',
    'covey.compose.yml': '{"services": {"bad": {"image": "x", "privileged": true}}}',
    '.env': 'COMPOSE_PROJECT_NAME=foo\n',
  });
  expect(containers).toEqual({ web: 'foo-web-1' });
});

it("refuses the name of another app's container, and shows nothing that is not in the repository", async () => {
  const files = { 'compose.yaml': 'services: {street: {image: "nginx:1"}}\n' };
  await expect(inspected(files, { taken: ['street'] })).rejects.toMatchObject({ code: 'denied' });
  const read = { 'compose.yaml': 'services: {web: {image: "nginx:1", env_file: ../secret.env}}\n' };
  const error = await inspected(read).catch((thrown: unknown) => thrown);
  expect(error).toMatchObject({
    code: 'denied',
    message: expect.stringContaining('compose.yaml:1: env_file'),
  });
  expect(`${error}`).not.toContain(SECRET);
});
