import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { createStepTurns } from '../../../../src/engine/guards/turns.ts';
import { newJournalEntry } from '../../../../src/engine/journal.ts';
import type { Plan } from '../../../../src/engine/plan.ts';
import { createReconcileLoop } from '../../../../src/peer/reconcile/loop.ts';
import { app, container, loopDeps, view } from './loop-fixture.ts';

const { signal } = new AbortController();
const FENCE = 7;
const location = { folder: '/deploy/shop-new', project: 'shop' };
const ACTIONS = {
  writes: { kind: 'writes', folder: location.folder, except: [] },
  stop: { kind: 'stop', ...location, images: {}, running: true },
};

interface Situation {
  /** The operation that holds the lock, and the steps that it has begun. */
  lock?: { operation: string; begun: (keyof typeof ACTIONS)[]; isMasterLost?: boolean | undefined };
  /** False if something other than the lease has stopped the app. */
  isKilled?: boolean;
  beforeStart?(): Promise<void>;
}

function journalOf(begun: (keyof typeof ACTIONS)[]): string {
  const steps = begun.map((id) => ({ id, node: 'n1', title: id, afterCommit: false, action: ACTIONS[id] }));
  const plan = { operation: 'deploy', steps } as unknown as Plan;
  return JSON.stringify({ ...newJournalEntry({ requestId: 'r', coordinator: 'n2', plan }), begun });
}

/** Sets up a stopped app with the declared task `migrate`, the undeclared one `seed`, and the servers `db` and `web`. */
async function stoppedApp({ lock, isKilled = true, beforeStart }: Situation) {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-restart-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  const workingDir = join(deployRoot, 'shop-id');
  await mkdir(workingDir);
  const web = { depends_on: { migrate: { condition: 'service_completed_successfully' } } };
  const services = { migrate: {}, seed: {}, db: {}, web };
  const model = pinModel({ name: 'shop', services }, { images: {}, logLimits: undefined });
  await writePinnedModel(workingDir, 'shop', model);
  const since = Date.now() - 1_000;
  const exited = (id: string, exitCode: number, at: number) =>
    container(id, 'shop', { id, service: id, workingDir, state: 'exited', exitCode, exitedAt: new Date(at) });
  const containers = [
    exited('migrate', 0, since - 1),
    exited('seed', 0, since - 1),
    exited('db', 0, since + 1),
    exited('web', 137, since + 1),
  ];
  const started: string[] = [];
  const startContainer = async (id: string) => {
    await beforeStart?.();
    started.push(id);
    Object.assign(containers.find((each) => each.id === id) ?? {}, { state: 'running' });
  };
  const holder = lock && { node: 'n2', requestId: 'r', since: '', isMasterLost: false, ...lock };
  const stored: Record<string, string | undefined> = {
    'lock/app/shop': JSON.stringify(holder),
    'covey/journal/shop': lock && journalOf(lock.begun),
  };
  const ct = Object.fromEntries(containers.map(({ id }) => [id, id]));
  const turns = createStepTurns();
  const deps = loopDeps({
    deployRoot,
    turns,
    engine: { containers: async () => containers.map((each) => ({ ...each })), startContainer },
    compose: {
      withSecrets: (_dir: string, _project: string, work: () => Promise<void>) => work(),
      up: async (_dir: string, _project: string, { only = Object.keys(ct) }) => void started.push(...only),
    },
    kv: {
      get: async (key: string) => stored[key] && { value: stored[key], modifyIndex: FENCE, session: 's' },
    },
    locks: { holder: async () => holder },
    lease: { interruptionOf: () => (isKilled ? { since, isKilled } : undefined) },
    view: () => view(app('shop', 'n1', { ct })),
  });
  return { restart: () => createReconcileLoop(deps).startWithLease('shop', signal), started, turns };
}

describe('a restart does not repeat the finished tasks', () => {
  it.each<[string, Situation, string[]]>([
    ['after the lease has killed the app', {}, ['db', 'web']],
    ['that are declared, after any other stop', { isKilled: false }, ['seed', 'db', 'web']],
  ])('%s', async (_, situation, expected) => {
    const { restart, started } = await stoppedApp(situation);
    expect([await restart(), started]).toEqual([true, expected]);
  });
});

describe('while an operation holds the lock', () => {
  it('the app restarts if the operation has not stopped it', async () => {
    const { restart, started } = await stoppedApp({ lock: { operation: 'deploy', begun: ['writes'] } });
    expect([await restart(), started]).toEqual([true, ['db', 'web']]);
  });

  it.each<[string, NonNullable<Situation['lock']>]>([
    ['has stopped it', { operation: 'deploy', begun: ['writes', 'stop'] }],
    ['is a failover', { operation: 'deploy', begun: [], isMasterLost: true }],
    ['is a deploy by an older peer', { operation: 'deploy', begun: [], isMasterLost: undefined }],
    ['keeps no journal', { operation: 'cp', begun: [] }],
  ])('the app stays down if the operation %s', async (_, lock) => {
    const { restart, started } = await stoppedApp({ lock });
    expect([await restart(), started]).toEqual([false, []]);
  });

  it("the operation's next step waits until Docker has started the containers", async () => {
    const [reached, released] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const beforeStart = () => {
      reached.resolve();
      return released.promise;
    };
    const { restart, started, turns } = await stoppedApp({
      lock: { operation: 'deploy', begun: [] },
      beforeStart,
    });
    const restarted = restart();
    await reached.promise;
    const step = turns.take({ app: 'shop', fence: FENCE, undoes: false }, signal, async () => [...started]);
    released.resolve();
    expect([await step, await restarted]).toEqual([['db', 'web'], false]);
  });
});
