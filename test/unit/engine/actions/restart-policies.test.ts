import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import { haltStep } from '../../../../src/engine/actions/lifecycle.ts';
import { renameVolumesStep } from '../../../../src/engine/actions/rename-volumes.ts';
import { restoreRestartPolicies } from '../../../../src/engine/actions/restart-policies.ts';
import type { StepFakes } from '../../../support/steps.ts';

const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };

/** Simulates the project `shop`, with one stopped container for each service and its policy. */
async function stoppedProject(declared: Record<string, string>, pinned = declared) {
  const directory = await mkdtemp(path.join(tmpdir(), 'covey-policies-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  const modelOf = (all: Record<string, string>) => ({
    services: Object.fromEntries(Object.entries(all).map(([service, restart]) => [service, { restart }])),
  });
  await writeFile(path.join(directory, PINNED_FILE), JSON.stringify(modelOf(pinned)));
  const policies = { ...declared };
  const containerOf = ([service, policy]: [string, string]) => ({
    id: service,
    service,
    state: 'exited',
    dependsOn: [],
    restartable: policy !== 'no',
    alwaysRestarted: ['always', 'unless-stopped'].includes(policy),
  });
  const engine = {
    containers: async ({ project }: { project: string }) =>
      project === 'shop' ? Object.entries(policies).map(containerOf) : [],
    setRestartPolicy: async (id: string, policy: string | { retries: number }) => {
      policies[id] = typeof policy === 'string' ? policy : `on-failure:${policy.retries}`;
    },
    stopContainer: async () => undefined,
    removeNetworks: async () => undefined,
    volumes: async () => [],
  };
  const compose = { config: async () => modelOf(declared) };
  const store = { list: async () => [], snapshots: async () => [] };
  return { folder: directory, policies, deps: { engine, compose, store } as unknown as StepFakes };
}

it.each([
  ['always', 'always', 'unless-stopped'],
  ['always', 'concealed', 'unless-stopped'],
  ['unless-stopped', 'unless-stopped', 'unless-stopped'],
  ['on-failure:3', 'on-failure:3', 'no'],
  ['no', 'no', 'no'],
])(
  'the policy %s, pinned as %s, is %s after a stop and returns with a start',
  async (policy, pinned, stopped) => {
    const { folder, policies, deps } = await stoppedProject({ web: policy }, { web: pinned });
    await haltStep.run(deps, { kind: 'halt', project: 'shop' }, options);
    expect(policies.web).toBe(stopped);
    const containers = await deps.engine.containers({ project: 'shop' });
    await restoreRestartPolicies(deps, { folder, project: 'shop' }, containers, signal);
    expect(policies.web).toBe(policy);
  },
);

it('a rename keeps Docker from starting the old containers, and its undo spares stopped services', async () => {
  const { folder, policies, deps } = await stoppedProject({ web: 'always', worker: 'always' });
  const action = renameVolumesStep.schema.parse({
    kind: 'rename-volumes',
    from: 'shop',
    to: 'store',
    stored: [],
    snapshots: {},
    snapshotStep: '',
    local: {},
    image: '',
    placeholders: [],
    fixedNames: [],
    original: { folder, only: ['web'] },
  });
  await renameVolumesStep.run(deps, action, options);
  expect(policies).toEqual({ web: 'unless-stopped', worker: 'unless-stopped' });
  await renameVolumesStep.undo?.(deps, action, undefined, options);
  expect(policies).toEqual({ web: 'always', worker: 'unless-stopped' });
});
