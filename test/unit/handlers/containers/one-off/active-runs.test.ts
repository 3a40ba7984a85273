import { expect, test } from 'vitest';
import { lockKey } from '../../../../../src/app/keys.ts';
import { loadRecords } from '../../../../../src/cluster/records.ts';
import type { ClusterView } from '../../../../../src/cluster/view.ts';
import type { Container } from '../../../../../src/docker/containers.ts';
import type { ExecSession } from '../../../../../src/docker/exec.ts';
import { createActiveRuns } from '../../../../../src/handlers/containers/one-off/active-runs.ts';
import { admitRun } from '../../../../../src/handlers/containers/one-off/admission.ts';
import { createTemporaryContainers } from '../../../../../src/handlers/containers/one-off/temporary-containers.ts';
import { createLogger } from '../../../../../src/lib/logger.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';

const { signal } = new AbortController();
const session = { close: () => undefined } as ExecSession;

/** Returns node n1 as the master of the app shop, with a fake Docker. */
function createNode(fields: object = {}) {
  const kv = fakeKv();
  const setRecord = (changes: object) =>
    kv.write(
      'app/shop',
      JSON.stringify({ repo_url: 'https://h/shop', branch: 'master', master: 'n1', ...changes }),
    );
  setRecord(fields);
  /** Container name -> the value of its label. */
  const docker = new Map<string, string | undefined>();
  const state = { isDockerDown: false, hasLease: true };
  const engine = {
    containers: async () => [...docker].map(([name, temporaryOn]) => ({ name, temporaryOn }) as Container),
    stopContainer: async () => {
      if (state.isDockerDown) throw new Error('Docker is down.');
    },
    removeContainer: async (name: string) => void docker.delete(name),
  };
  const temporary = createTemporaryContainers({
    node: 'n1',
    engine,
    logger: createLogger({ level: 'silent' }),
  });
  const runs = createActiveRuns({ node: 'n1', kv, temporary });
  const admit = () => admitRun({ node: 'n1', kv, forbids: () => !state.hasLease }, 'shop', signal);

  async function start(callSignal = signal, created: Promise<void> = Promise.resolve()) {
    const run = runs.register('shop', 'shop-web-run', callSignal);
    run.admit(await admit());
    const started = run.container.start(async () => {
      await created;
      docker.set(run.container.name, 'n1');
      return session;
    });
    return { run, started };
  }
  const lock = (operation: string) => {
    const value = JSON.stringify({ node: 'n2', operation, requestId: 'r1', since: 'now' });
    const key = lockKey('shop');
    kv.entries.set(key, { key, value, session: 'session', modifyIndex: 1, createIndex: 1 });
  };
  const view = async () => ({ apps: (await loadRecords(kv, signal)).readable }) as unknown as ClusterView;
  return { kv, docker, state, temporary, runs, admit, start, lock, setRecord, view };
}

test.each([
  ['deploy', 'stop', true],
  ['deploy', 'beside', true],
  ['deploy', 'send', true],
  ['rename', 'snapshot', true],
  ['restore', 'restore', true],
  ['snapshot', 'stop', true],
  ['deploy', 'survey', false],
  ['deploy', 'build', false],
  ['snapshot', 'snapshot', false],
] as const)('in a %s, the step %s terminates a run: %s', async (operation, kind, terminates) => {
  const node = createNode();
  const { run } = await node.start();
  node.lock(operation);
  await node.runs.beforeStep('shop', { kind }, signal);
  expect([run.container.signal.aborted, node.docker.size]).toEqual([terminates, terminates ? 0 : 1]);
});

test('a step of another app leaves a run in place', async () => {
  const node = createNode();
  await node.start();
  await node.runs.beforeStep('blog', { kind: 'stop' }, signal);
  expect(node.docker.size).toBe(1);
});

test('a step waits for a container that is being created, and removes it', async () => {
  const node = createNode();
  const created = Promise.withResolvers<void>();
  const { run, started } = await node.start(signal, created.promise);
  run.container.signal.addEventListener('abort', () => setImmediate(created.resolve));
  await node.runs.beforeStep('shop', { kind: 'stop' }, signal);
  await started;
  expect(node.docker.size).toBe(0);
});

test('a step fails while a container cannot be removed, and removes it afterwards', async () => {
  const node = createNode();
  await node.temporary.removeLeftovers();
  await node.start();
  node.state.isDockerDown = true;
  await expect(node.runs.beforeStep('shop', { kind: 'stop' }, signal)).rejects.toThrow('Docker is down.');
  node.state.isDockerDown = false;
  await node.runs.beforeStep('shop', { kind: 'stop' }, signal);
  expect(node.docker.size).toBe(0);
});

test('a disconnect removes the container without any action of the handler', async () => {
  const node = createNode();
  const call = new AbortController();
  await (await node.start(call.signal)).started;
  call.abort();
  await expect.poll(() => node.docker.size).toBe(0);
});

test('a sweep removes only the containers that an earlier process of this peer has left', async () => {
  const node = createNode();
  const { run, started } = await node.start();
  await started;
  node.docker.set('left', 'n1').set('shop-web-1', undefined).set('of-another-peer', 'n2');
  await node.temporary.removeLeftovers();
  expect([...node.docker.keys()]).toEqual([run.container.name, 'shop-web-1', 'of-another-peer']);
});

test('a failover terminates a run, but an outdated view does not', async () => {
  const node = createNode({ master: 'n2' });
  const outdated = await node.view();
  node.setRecord({ master: 'n1' });
  const { run } = await node.start();
  node.runs.terminateMoved(outdated);
  expect(run.container.signal.aborted).toBe(false);
  node.setRecord({ master: 'n2' });
  node.runs.terminateMoved(await node.view());
  expect(run.container.signal.reason.message).toContain('moved to n2');
});

test('a tenant has at most two runs on a node', async () => {
  const node = createNode({ owner: 'anna' });
  const { run } = await node.start();
  await node.start();
  await expect(node.start()).rejects.toMatchObject({ code: 'refused' });
  await run[Symbol.asyncDispose]();
  expect(await (await node.start()).started).toBe(session);
});

type TestNode = ReturnType<typeof createNode>;

test.each<[string, (node: TestNode) => unknown, string, string]>([
  ['an operation holds the lock', (node) => node.lock('destroy'), 'locked', 'being destroyed'],
  ['the app has moved', (node) => node.setRecord({ master: 'n2' }), 'refused', 'moved to n2'],
  [
    'the app is importing',
    (node) => node.setRecord({ importing: { source: 'a@b:/c' } }),
    'refused',
    'import',
  ],
  ['the lease is lost', (node) => Object.assign(node.state, { hasLease: false }), 'refused', 'lease'],
])('a run does not start if %s', async (_, prepare, code, text) => {
  const node = createNode();
  prepare(node);
  await expect(node.admit()).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
});

test('admits a run during a deploy only once the deploy gives way', async () => {
  const { kv, admit } = createNode();
  const key = lockKey('shop');
  const lock = (givesWay: boolean) => {
    const value = JSON.stringify({
      node: 'n1',
      operation: 'deploy',
      requestId: 'r1',
      since: 'now',
      givesWay,
    });
    kv.entries.set(key, { key, value, session: 'session', modifyIndex: 1, createIndex: 1 });
  };
  lock(false);
  await expect(admit()).rejects.toMatchObject({ code: 'locked' });
  lock(true);
  await expect(admit()).resolves.toMatchObject({ name: 'shop' });
});
