import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { JOURNAL_PREFIX } from '../../../src/app/keys.ts';
import { createKv, type Kv } from '../../../src/consul/kv.ts';
import { createLocks } from '../../../src/consul/lock.ts';
import { openFences } from '../../../src/engine/guards/fences.ts';
import { createTurns } from '../../../src/engine/guards/turns.ts';
import { operate } from '../../../src/engine/operations/operation.ts';
import type { Action, ActionKind } from '../../../src/engine/plan.ts';
import { followRelease, standBy } from '../../../src/handlers/apps/follow-release.ts';
import type { Deps } from '../../../src/handlers/deps.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { startConsul, type TestConsul } from '../../support/consul.ts';

let consul: TestConsul;
let kv: Kv;
beforeAll(async () => {
  consul = await startConsul();
  kv = createKv(consul.client);
}, 120_000);
afterAll(() => consul?.stop());
/** @param slave of the app, of which n2 has services in any case */
async function record(slave: string): Promise<void> {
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
 * Node n2, on which steps take their turns as on a real one; that of one kind would go on for ever,
 * as one that does not succeed.
 */
async function node(endless: ActionKind) {
  const state = await mkdtemp(join(tmpdir(), 'covey-giving-way-'));
  onTestFinished(() => rm(state, { recursive: true }));
  const fences = await openFences(state);
  const turns = createTurns();
  const begun: string[] = [];
  const reached = Promise.withResolvers<void>();
  const work = async ({ kind }: Action, signal: AbortSignal) => {
    begun.push(kind);
    if (kind !== endless || begun.includes('deploy')) return;
    reached.resolve();
    const { promise, reject } = Promise.withResolvers<never>();
    signal.addEventListener('abort', () => reject(signal.reason));
    await promise.finally(() => begun.push(`end of ${kind}`));
  };
  const deps = {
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
    bounds: { undo: 1_000 },
    observer: { operation: () => undefined },
  } as unknown as Deps;
  return { deps, begun, reached: reached.promise };
}

it.each([
  ['takes what the slave may need', 'n2', standBy, 'build', ['fetch', 'build']],
  ['builds the release that it follows', 'n3', followRelease, 'build', ['fetch', 'build']],
  ['builds it as the slave', 'n2', followRelease, 'build', ['fetch', 'build']],
  ['starts it', 'n3', followRelease, 'health', ['fetch', 'build', 'balance', 'start', 'health']],
] as const)('a deploy is not refused while a node %s', async (_what, slave, follow, endless, before) => {
  await record(slave);
  const { deps, begun, reached } = await node(endless);
  const { signal } = new AbortController();
  const following = follow(deps, 'shop', signal).catch((error: unknown) => error);
  await reached;

  const asked = { kind: 'deploy', requestId: 'r', by: 'alice' } as const;
  await operate(deps, { app: 'shop', ...asked, signal, emit: () => undefined }, async ({ prepare }) => {
    begun.push('deploy');
    await prepare('n2', 'fetch', {
      kind: 'fetch',
      folder: '/deploy/shop-r',
      project: 'shop',
      repo: 'r',
      branch: 'b',
      commit: 'd',
      from: 'n1',
    });
  });
  expect(await following).toMatchObject({
    code: 'cancelled',
    message: expect.stringMatching(/^Cancelled: another operation .*on shop\b/),
  });
  const rest = begun.slice(before.length);
  expect(begun.slice(0, before.length)).toEqual(before);
  expect(rest.toSorted()).toEqual(['deploy', `end of ${endless}`, 'fetch']);
  // what the deploy does there begins when that has ended
  expect(rest.at(-1)).toBe('fetch');
  expect(await kv.get(`${JOURNAL_PREFIX}shop`)).toBeUndefined();
});

it('a node begins nothing while an operation works on the app', async () => {
  await record('n2');
  const { deps, begun } = await node('build');
  const { signal } = new AbortController();
  const asked = { kind: 'deploy', requestId: 'r', by: 'alice' } as const;
  await operate(deps, { app: 'shop', ...asked, signal, emit: () => undefined }, async () => {
    for (const follow of [standBy, followRelease])
      await expect(follow(deps, 'shop', signal)).rejects.toMatchObject({ code: 'locked' });
  });
  expect(begun).toEqual([]);
});
