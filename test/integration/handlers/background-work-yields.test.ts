import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { JOURNAL_PREFIX } from '../../../src/app/keys.ts';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { openFences } from '../../../src/engine/guards/fences.ts';
import { createStepTurns } from '../../../src/engine/guards/turns.ts';
import { runOperation } from '../../../src/engine/operations/operation.ts';
import type { Action, ActionKind } from '../../../src/engine/plan.ts';
import { catchUpServices, syncSlaveRelease } from '../../../src/handlers/apps/catch-up.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';
import { fakeContext } from '../../support/context.ts';

let consul: TestConsul;
let kv: Kv;
beforeAll(async () => {
  consul = await startConsul();
  kv = createKv(consul.client);
}, 120_000);
afterAll(() => consul?.stop());
/** Writes the app's record. n2 runs balanced services of the app, whichever node is the slave. */
async function writeRecord(slave: string): Promise<void> {
  const value = {
    repo_url: 'https://git.example.com/shop',
    branch: 'master',
    master: 'n1',
    slave,
    commit: 'c',
    deploy_id: 'd',
    balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: [] },
  };
  await kv.put('app/shop', JSON.stringify(value));
}

/**
 * Simulates the node n2, which serializes steps like a real node. A step of the kind `endless` runs
 * until it is aborted, like a step that never succeeds.
 */
async function fakeNode(endless: ActionKind) {
  const state = await mkdtemp(join(tmpdir(), 'covey-giving-way-'));
  onTestFinished(() => rm(state, { recursive: true }));
  const fences = await openFences(state);
  const turns = createStepTurns();
  const started: string[] = [];
  const reached = Promise.withResolvers<void>();
  const work = async ({ kind }: Action, signal: AbortSignal) => {
    started.push(kind);
    if (kind !== endless || started.includes('deploy')) return;
    reached.resolve();
    const { promise, reject } = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => reject(signal.reason));
    await promise.finally(() => started.push(`end of ${kind}`));
  };
  const deps = fakeContext({
    node: 'n2',
    kv,
    deployRoot: '/deploy',
    logger: createLogger({ level: 'silent' }),
    ...createLocks(consul.client),
    members: async () => [],
    performerFor: ({ app, fence }: { app: string; fence: number }) => ({
      run: async ({ action }: { action: Action }, { signal }: { signal: AbortSignal }) => {
        await fences.pass(app, fence);
        await turns.take({ app, fence, undoes: false }, signal, (until) => work(action, until));
      },
      undo: async () => undefined,
    }),
    timeouts: { undo: 1_000 },
    observer: { operation: () => undefined },
  });
  return { deps, started, reached: reached.promise };
}

it.each([
  ['prepares the release as the replica', 'n2', syncSlaveRelease, 'build', ['fetch', 'build']],
  ['builds a release for its balanced services', 'n3', catchUpServices, 'build', ['fetch', 'build']],
  [
    'builds a release for its balanced services and is also the replica',
    'n2',
    catchUpServices,
    'build',
    ['fetch', 'build'],
  ],
  [
    'starts a release for its balanced services',
    'n3',
    catchUpServices,
    'health',
    ['fetch', 'build', 'balance', 'start', 'health'],
  ],
] as const)(
  'a deploy cancels the background work of a node that %s',
  async (_label, slave, follow, endless, before) => {
    await writeRecord(slave);
    const { deps, started, reached } = await fakeNode(endless);
    const { signal } = new AbortController();
    const following = follow(deps, 'shop', signal).catch((error: unknown) => error);
    await reached;

    const request = { kind: 'deploy', requestId: 'r', by: 'alice' } as const;
    await runOperation(
      deps,
      { app: 'shop', ...request, signal, emit: () => undefined },
      async ({ prepare }) => {
        started.push('deploy');
        await prepare('n2', 'fetch', {
          kind: 'fetch',
          folder: '/deploy/shop-r',
          project: 'shop',
          repo: 'r',
          branch: 'b',
          commit: 'd',
          from: 'n1',
        });
      },
    );
    expect(await following).toMatchObject({
      code: 'cancelled',
      message: expect.stringMatching(/^Cancelled: another operation .*on shop\b/),
    });
    const rest = started.slice(before.length);
    expect(started.slice(0, before.length)).toEqual(before);
    expect(rest.toSorted()).toEqual(['deploy', `end of ${endless}`, 'fetch']);
    // The deploy's step starts only after the aborted step has finished.
    expect(rest.at(-1)).toBe('fetch');
    expect(await kv.get(`${JOURNAL_PREFIX}shop`)).toBeUndefined();
  },
);

it("a node starts no background work while an operation holds the app's lock", async () => {
  await writeRecord('n2');
  const { deps, started } = await fakeNode('build');
  const { signal } = new AbortController();
  const request = { kind: 'deploy', requestId: 'r', by: 'alice' } as const;
  await runOperation(deps, { app: 'shop', ...request, signal, emit: () => undefined }, async () => {
    for (const follow of [syncSlaveRelease, catchUpServices])
      await expect(follow(deps, 'shop', signal)).rejects.toMatchObject({ code: 'locked' });
  });
  expect(started).toEqual([]);
});
