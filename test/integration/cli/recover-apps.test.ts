import { expect, it } from 'vitest';
import type { App } from '../../../src/generated/covey/v1/App.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning, warningFields } from '../../../src/lib/warnings.ts';
import { covey, coveyOnTerminal, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const CONFIRMED = ['--confirm-lost', 'a', '--failover'];

/** Starts the survivor `b` of two nodes. The apps run on `a` with a replica on `b`, unless they differ. */
async function startSurvivor(overrides: Record<string, App>) {
  const apps = Object.entries(overrides).map(([name, fields]) => ({
    ...{ name, repo: name, branch: 'main', master: 'a', slave: 'b', volumes: [`${name}_data`] },
    ...fields,
  }));
  const state = {
    isRecovered: false,
    responding: [] as string[],
    nodes: [{ name: 'b', state: 'alive' }],
    /** The apps whose failover has succeeded, in order. */
    started: [] as string[],
    failing: [] as string[],
    withoutReplica: [] as string[],
    /** The apps whose unreplicated data only their plan reveals. */
    withOldRecord: [] as string[],
    unavailablePlans: 0,
    onRecovered: () => {},
  };
  const served = await startFakePeer({
    RecoverCluster: async ({ planOnly, probeOnly }) => {
      if (probeOnly) return { responding: state.responding };
      if (state.isRecovered)
        throw new CoveyError('refused', 'It is complete.', { reason: 'consul-has-leader' });
      state.isRecovered = !planOnly;
      if (!planOnly) state.onRecovered();
      const effects = apps.map(({ name, master }) =>
        master === 'a'
          ? { app: name, state: 'needs-failover', effect: 'Stays down.', fix: 'Fail over.' }
          : { app: name, state: 'intact', effect: 'Keeps running.' },
      );
      return { survivors: ['b'], lost: ['a'], responding: state.responding, apps: effects };
    },
    Nodes: async () => ({ nodes: state.nodes }),
    Apps: async () => ({ apps }),
    Status: async () => ({ risks: apps.map(({ name }) => ({ app: name, atRiskSeconds: 95 })) }),
    Volumes: async () => ({
      volumes: apps.map(({ name }) => ({
        app: name,
        volume: `${name}_data`,
        lagMs: state.withoutReplica.includes(name) ? -1 : 95_000,
      })),
    }),
    async *Deploy(request) {
      const { repo: app, planOnly } = request;
      expect(state.isRecovered).toBe(true);
      expect(request).toMatchObject({
        master: 'b',
        fromReplica: true,
        sameCommit: true,
        discardWrites: false,
      });
      if (planOnly && state.unavailablePlans-- > 0)
        throw new CoveyError('unavailable', 'Consul is starting.');
      const warning = createWarning('volume-not-moved', { message: 'Volume uploads starts empty.' });
      yield {
        plan: {
          app,
          operation: 'deploy',
          ...warningFields(state.withOldRecord.includes(app) ? [warning] : []),
        },
      };
      if (planOnly) return;
      if (state.failing.includes(app)) throw new CoveyError('failed', 'The container has exited.');
      state.started.push(app);
      Object.assign(apps.find(({ name }) => name === app) ?? {}, { master: 'b', slave: '' });
      yield { outcome: { app, deployId: 'id' } };
    },
  });
  const args = ['cluster', 'recover', ...peerArgs(served)];
  return { apps, state, args, recover: (...options: string[]) => covey([...args, ...options]) };
}

it('on a terminal, the plan has the age of each replica, and typing the lost node starts the apps', async () => {
  const { state, args } = await startSurvivor({ shop: {}, old: { state: 'stopped' }, wiki: { master: 'b' } });
  const { stdout, exitCode } = await coveyOnTerminal(args, { input: 'a\r' });
  const [plan, result] = stdout.split('type the names');
  expect(plan).toContain('shop: Starts on b. Its replica was current 1 min 35 s ago');
  expect(plan).toContain('old: Fails over to b, and stays stopped.');
  expect(plan).toContain('wiki: Keeps running.');
  expect(result).toContain('Failed over 2 of 2 apps.');
  expect([exitCode, state.started]).toEqual([0, ['shop', 'old']]);
});

it('--plan --failover changes nothing, and --confirm-lost alone starts no app', async () => {
  const { state, recover } = await startSurvivor({ shop: {} });
  expect(JSON.parse((await recover('--plan', '--failover', '--json')).stdout).failovers).toEqual([
    { app: 'shop', from: 'a', to: 'b', replicaAgeSeconds: 95, obstacle: '' },
  ]);
  expect(state.isRecovered).toBe(false);
  expect(await recover('--confirm-lost', 'a')).toMatchObject({
    exitCode: 0,
    stdout: expect.stringContaining('run `covey cluster recover --failover`'),
  });
  for (const options of [['--plan'], ['--confirm-lost', 'a']])
    expect((await recover(...options)).exitCode).toBe(72);
  expect(state.started).toEqual([]);
});

it('an app stays down if it would start without a part of its data', async () => {
  const { state, recover } = await startSurvivor({
    alone: { slave: '' },
    uncopied: {},
    partial: { unreplicated: ['/srv/uploads'] },
    legacy: {},
    imported: { importing: 'user@host:/srv/blog' },
    shop: {},
  });
  Object.assign(state, { withoutReplica: ['uncopied'], withOldRecord: ['legacy'] });
  const { stdout, exitCode } = await recover(...CONFIRMED);
  expect([exitCode, state.started]).toEqual([1, ['shop']]);
  const [, result] = stdout.split('Failed over 1 of 6 apps.');
  expect(result).toContain('alone: Stays down. It has no surviving replica.');
  expect(result).toContain('uncopied: Stays down. b has no copy of volume');
  expect(result).toMatch(
    /partial: Stays down. Only a has the data in \/srv\/uploads.\n.*covey failover now partial/,
  );
  expect(result).toContain('legacy: Stays down. Volume uploads starts empty.');
  expect(result).toContain('imported: Stays down. Its import has not finished.');
});

it('a failed app delays only the apps that use it, and a second run starts both in order', async () => {
  const { state, recover } = await startSurvivor({
    api: { uses: ['network db'] },
    db: { provides: ['network db'] },
    shop: {},
  });
  Object.assign(state, { failing: ['db'], unavailablePlans: 2 });
  const first = await recover(...CONFIRMED, '--json');
  expect(first.exitCode).toBe(1);
  expect(JSON.parse(first.stdout.split('\n').at(-1) ?? '')).toMatchObject({
    failedOver: ['shop'],
    down: [
      { app: 'db', code: 'failed' },
      { app: 'api', code: 'refused' },
    ],
  });
  state.failing = [];
  for (const names of ['', 'c', 'a,b'])
    expect((await recover('--failover', '--confirm-lost', names)).exitCode).toBe(72);
  expect((await recover(...CONFIRMED)).exitCode).toBe(0);
  expect(state.started).toEqual(['shop', 'db', 'api']);
  expect((await recover(...CONFIRMED)).exitCode).toBe(72);
});

it('no app fails over from a machine that still responds', async () => {
  const { state, recover } = await startSurvivor({ shop: {} });
  state.responding = ['a'];
  const { stdout, exitCode } = await recover(...CONFIRMED);
  expect(stdout).toContain('shop: Stays down. A machine still responds at the address of a');
  expect([exitCode, state.started]).toEqual([1, []]);
  expect([(await recover(...CONFIRMED)).exitCode, state.started]).toEqual([1, []]);
  state.responding = [];
  expect([(await recover(...CONFIRMED)).exitCode, state.started]).toEqual([0, ['shop']]);
});

it('no app fails over from a node that is down but still a member of a working cluster', async () => {
  const { state, recover } = await startSurvivor({ shop: {} });
  state.isRecovered = true;
  state.nodes.push({ name: 'a', state: 'failed' });
  expect([(await recover(...CONFIRMED)).exitCode, state.started]).toEqual([72, []]);
});

it('an app is not failed over if its record differs from the confirmed plan', async () => {
  const { apps, state, recover } = await startSurvivor({ shop: {}, wiki: { master: 'b' } });
  state.onRecovered = () => {
    Object.assign(apps[0] ?? {}, { slave: '' });
    Object.assign(apps[1] ?? {}, { master: 'a', slave: 'b' });
  };
  const { stdout, exitCode } = await recover(...CONFIRMED);
  expect(stdout).toContain('shop: Stays down. Its record has changed since the plan was shown.');
  expect(stdout).toContain('wiki: Stays down. It was not in the plan.');
  expect([exitCode, state.started]).toEqual([1, []]);
});
