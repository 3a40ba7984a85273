import { expect, it } from 'vitest';
import { planRolling, rollingPlanLines } from '../../../src/cli/cluster/rolling/plan.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { planEvacuation } from '../../../src/workflows/rolling/evacuation.ts';
import { handOverApps } from '../../../src/workflows/rolling/hand-over.ts';
import { maintainNode } from '../../../src/workflows/rolling/maintain-node.ts';

const { signal } = new AbortController();
const ignore = () => undefined;

const app = (name, fields = {}) => ({
  name,
  repo: name,
  branch: 'main',
  master: 'a',
  slave: 'b',
  state: 'live',
  error: '',
  quorum: [],
  balanced: [],
  unreplicated: [],
  ...fields,
});

/** Three nodes, of which `a` is maintained. `log` lists the changes. */
function createCluster(apps = [app('blog'), app('shop', { slave: 'c' })]) {
  const nodes = ['a', 'b', 'c'].map((name) => ({
    name,
    state: 'alive',
    cordon: '',
    load: { memoryAvailableBytes: 8e9, storeFreeBytes: 50e9 },
  }));
  const state = {
    apps,
    nodes,
    log: [],
    /** The states that the cordon has had. */
    cordons: new Set(),
    kinds: [],
    findings: [],
    risks: [],
    plan: {},
    saved: undefined,
    onWork: ignore,
  };
  const replies = {
    Apps: () => ({ apps }),
    Nodes: () => ({ nodes }),
    Status: () => ({
      nodes,
      risks: state.risks,
      kinds: state.kinds,
      problems: state.kinds.map((kind) => `A ${kind} problem.`),
    }),
    Doctor: () => ({ findings: state.findings }),
    Plan: () => ({ plan: state.plan }),
    WithdrawTraffic: () => ({ pending: [], done: [], warnings: [], waitMs: 0 }),
    Cordon: ({ cordon }) => {
      const isLifted = cordon === 'none' || (cordon === 'undrained' && nodes[0].cordon !== 'cordoned');
      nodes[0].cordon = isLifted ? '' : nodes[0].cordon || cordon;
      state.cordons.add(nodes[0].cordon);
    },
  };
  const callsWith = (beforeCall) => ({
    call: async (name, request) => {
      beforeCall();
      return structuredClone(replies[name](request));
    },
    async *deploy({ repo, master, slave, sameCommit }) {
      beforeCall();
      expect(sameCommit).toBe(true);
      Object.assign(
        apps.find(({ name }) => name === repo),
        { master, slave },
      );
      state.log.push(`${repo} to ${master}`);
      yield {};
    },
  });

  function maintain({ killAfter = Number.POSITIVE_INFINITY, allowsDowntime = false } = {}) {
    const killed = new AbortController();
    let [count, now] = [0, 0];
    const beforeCall = () => {
      if (count++ >= killAfter) killed.abort(new CoveyError('cancelled', 'Killed.'));
      killed.signal.throwIfAborted();
    };
    return maintainNode({
      node: 'a',
      calls: callsWith(beforeCall),
      signal: killed.signal,
      allowsDowntime,
      timeoutMs: 10_000,
      clock: {
        now: () => now,
        sleep: async (ms) => {
          now += ms;
        },
      },
      resumed: structuredClone(state.saved),
      save: async (progress) => {
        beforeCall();
        state.saved = structuredClone(progress);
      },
      step: (_name, _description, work) => work(ignore),
      work: async ({ waitForOthers }) => {
        await waitForOthers(ignore);
        state.log.push(`work with ${apps.filter(({ master }) => master === 'a').length} apps`);
        state.onWork();
      },
    });
  }
  return Object.assign(state, { maintain, calls: callsWith(ignore) });
}

const COMPLETE_RUN = ['blog to b', 'shop to c', 'work with 0 apps', 'blog to a', 'shop to a'];

it("never lifts an operator's cordon", async () => {
  const cluster = createCluster();
  cluster.nodes[0].cordon = 'cordoned';
  await cluster.maintain();
  expect([[...cluster.cordons], cluster.nodes[0].cordon]).toEqual([['cordoned'], 'cordoned']);
});

it.each(['', 'cordoned', 'drained'])(
  'restores the apps and the cordon "%s" if the CLI is killed at any call',
  async (cordon) => {
    for (let killAfter = 0, wasKilled = true; wasKilled; killAfter++) {
      const cluster = createCluster();
      cluster.nodes[0].cordon = cordon;
      const error = await cluster.maintain({ killAfter }).catch((thrown) => thrown);
      wasKilled = error !== undefined;
      if (wasKilled) {
        expect(error.message).toBe('Killed.');
        await cluster.maintain();
      }
      expect([...new Set(cluster.log)]).toEqual(COMPLETE_RUN);
      expect(cluster.apps).toEqual(createCluster().apps);
      expect(cluster.nodes[0].cordon).toBe(cordon);
    }
  },
);

it.each([
  ['c is unavailable', (cluster) => Object.assign(cluster.nodes[2], { state: 'failed' })],
  ['A replica problem', (cluster) => cluster.kinds.push('replica')],
  [
    '2 of 3 healthy members',
    (cluster) => cluster.apps[0].quorum.push({ service: 'db', well: 2, members: 3, needed: 2 }),
  ],
])('changes nothing if the cluster is not ready: %s', async (message, breakCluster) => {
  const cluster = createCluster();
  breakCluster(cluster);
  await expect(cluster.maintain()).rejects.toThrow(message);
  expect([cluster.log, cluster.nodes[0].cordon]).toEqual([[], '']);
});

it('ignores late backups and earlier doctor errors, but leaves a node with a new error drained', async () => {
  const cluster = createCluster();
  cluster.kinds.push('backup');
  cluster.findings.push({ check: 'cron', state: 'error' });
  cluster.onWork = () => cluster.findings.push({ check: 'caddy', state: 'error', found: 'not running' });
  await expect(cluster.maintain()).rejects.toThrow('a, caddy: not running');
  expect([cluster.log, cluster.nodes[0].cordon]).toEqual([COMPLETE_RUN.slice(0, 3), 'drained']);
  cluster.findings.pop();
  await cluster.maintain();
  expect(cluster.log).toEqual(COMPLETE_RUN);
});

it('repeats the work on a node that an interrupted upgrade has left unavailable', async () => {
  const cluster = createCluster();
  cluster.onWork = () => {
    cluster.nodes[0].silent = !cluster.nodes[0].silent;
    if (cluster.nodes[0].silent) throw new Error('The connection was lost.');
  };
  await expect(cluster.maintain()).rejects.toThrow('lost');
  await cluster.maintain();
  expect(cluster.log).toEqual(COMPLETE_RUN.toSpliced(2, 0, 'work with 0 apps'));
});

it('does not move an app back that a user has moved in the meantime', async () => {
  const cluster = createCluster();
  cluster.onWork = () => Object.assign(cluster.apps[0], { master: 'c' });
  await cluster.maintain();
  expect(cluster.apps.map(({ master }) => master)).toEqual(['c', 'a']);
});

it('leaves stopped apps and, with permission, apps with unreplicated data on the node', async () => {
  const cluster = createCluster([
    app('old', { state: 'stopped' }),
    app('wiki', { unreplicated: ['/srv/wiki'] }),
  ]);
  await expect(cluster.maintain()).rejects.toThrow('wiki: Its data in /srv/wiki is not replicated.');
  await cluster.maintain({ allowsDowntime: true });
  expect(cluster.log).toEqual(['work with 2 apps']);
});

it.each([
  { warningDetails: [{ reason: 'volume-not-moved', message: '' }] },
  { warningDetails: [{ reason: 'release-directory-writable', message: '' }] },
])('does not move an app whose plan leaves data behind: %j', async (plan) => {
  const { calls } = Object.assign(createCluster([app('wiki')]), { plan });
  expect(await planEvacuation(calls, 'a', signal)).toMatchObject({ moves: [], staying: [{ app: 'wiki' }] });
});

it('a hand-over moves only apps with automatic failover whose data is all replicated', async () => {
  const cluster = createCluster([app('blog'), app('wiki', { unreplicated: ['/srv/wiki'] }), app('shop')]);
  cluster.risks = cluster.apps.map(({ name }) => ({
    app: name,
    failover: name === 'blog' ? 'manual' : 'automatic',
  }));
  expect(await handOverApps(cluster.calls, 'a', ignore, signal)).toMatchObject({
    moved: ['shop'],
    staying: [{ app: 'wiki' }],
  });
  expect(cluster.log).toEqual(['shop to b']);
  await expect(handOverApps(cluster.calls, 'x', ignore, signal)).rejects.toMatchObject({ code: 'not-found' });
});

const networkUser = (fields = {}) => app('blog', { uses: ['network db_default'], ...fields });
const networkOwner = () => app('db', { provides: ['network db_default'] });

it('moves the owner of a network before its user, in both directions', async () => {
  const cluster = createCluster([networkUser(), networkOwner()]);
  const { call } = cluster.calls;
  const calls = {
    ...cluster.calls,
    call: async (name, request) => {
      if (request.deploy?.repo !== 'blog') return call(name, request);
      throw new CoveyError('refused', 'db is on a.', { reason: 'provider-elsewhere' });
    },
  };
  expect((await planEvacuation(calls, 'a', signal)).staying).toEqual([]);
  await cluster.maintain();
  expect(cluster.log).toEqual(['db to b', 'blog to b', 'work with 0 apps', 'db to a', 'blog to a']);
});

it('moves no app that shares a network with one that has to stay', async () => {
  const { calls } = createCluster([networkUser({ unreplicated: ['/srv'] }), networkOwner()]);
  expect(await planEvacuation(calls, 'a', signal)).toMatchObject({
    moves: [],
    staying: [{ app: 'blog' }, { app: 'db', reason: expect.stringContaining('with blog') }],
  });
});

it.each([
  [false, ['wiki cannot move off a, so it would be interrupted. To accept that, pass `--allow-downtime`.']],
  [true, []],
])(
  'the plan for all nodes lists an app with unreplicated data (downtime allowed: %s)',
  async (allowsDowntime, problems) => {
    const { calls, nodes, log } = createCluster([app('wiki', { unreplicated: ['/srv/wiki'] })]);
    const all = nodes.map((node) => ({ node: { ...node, voter: true }, facts: { version: '0.5.0' } }));
    const job = { describe: () => 'upgrade', problem: ignore };
    const plan = await planRolling(
      job,
      { calls, all, pending: all, allowsDowntime, isResumed: false },
      signal,
    );
    expect([plan.problems, log]).toEqual([problems, []]);
    expect(rollingPlanLines(plan)).toContain('  wiki stays: Its data in /srv/wiki is not replicated.');
  },
);

it.each([
  ['its peer', { node: { name: 'b', version: '0.4.0' }, facts: { version: '' } }],
  ['its files, because its peer is down', { node: { name: 'b', version: '' }, facts: { version: '0.4.0' } }],
])(
  'a rolling command has only the upgrade path as its problem if a node is too old by %s',
  async (_, old) => {
    const all = [{ node: { name: 'a', version: '0.5.0' }, facts: { version: '0.5.0' } }, old];
    const job = { describe: () => 'upgrade', problem: ignore };
    for (const isResumed of [false, true]) {
      const { problems } = await planRolling(
        job,
        { calls: {}, all, pending: all, allowsDowntime: true, isResumed },
        signal,
      );
      expect(problems).toEqual([expect.stringMatching(/but b runs 0\.4\.0\. Upgrade to 0\.5\.0 first/)]);
    }
  },
);
