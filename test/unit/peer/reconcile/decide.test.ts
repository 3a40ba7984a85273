import { describe, expect, it } from 'vitest';
import { namedAppSource } from '../../../../src/app/identity.ts';
import {
  decideReconciliation,
  type ReconcilePreconditions,
  type ReconcileSituation,
  type UncommittedSituation,
} from '../../../../src/peer/reconcile/decide.ts';
import { app, broken, container } from './loop-fixture.ts';

const BOOT = new Date('2026-01-02T00:00:00Z');
const AFTER_BOOT = new Date('2026-01-02T00:01:00Z');

/** The situation of the app `shop` on n1, which has no part of it and nothing to do. */
const base: ReconcileSituation = {
  node: 'n1',
  deployRoot: '/deploy',
  app: app('shop', 'n2', { commit: 'c' }),
  isCurrent: true,
  isBoot: false,
  isDestroyed: false,
  isDue: false,
  bootedAt: BOOT.getTime(),
  containers: [],
  volumes: [],
  releaseDirs: [],
  isOut: false,
  hasRelease: true,
  isForbidden: false,
  inBackOff: new Set(),
};
const own = { app: app('shop', 'n1', { commit: 'c' }), isDue: true };
const unlocked: ReconcilePreconditions = { isLocked: false, isToBeUndone: false };
const locked: ReconcilePreconditions = { isLocked: true, isToBeUndone: false };
/** Returns a container of the recorded release, unless `more` overrides that. */
const web = (more = {}) => container('web', 'shop', more);
const recordedDir = '/deploy/shop-id';
const old = { workingDir: '/deploy/shop-old' };
const withOldDir = { ...own, isDue: false, releaseDirs: [recordedDir, old.workingDir] };
const shared = { nodes: ['n2', 'n1'], services: ['web'], hosts: [] };
const balanced = { app: app('shop', 'n2', { commit: 'c', balanced: shared }) };
const slave = { app: app('shop', 'n2', { commit: 'c', slave: 'n1' }) };
const balancedSlave = { app: app('shop', 'n2', { commit: 'c', slave: 'n1', balanced: shared }) };

type Case = [
  name: string,
  overrides: Partial<ReconcileSituation>,
  verdict: ReturnType<typeof decideReconciliation>['verdict'],
];

const testVerdicts = (cases: readonly Case[]) =>
  it.each(cases)('%s', (_what, overrides, verdict) => {
    expect(decideReconciliation({ ...base, ...overrides })).toMatchObject({ verdict });
  });

describe('an app with a container that has never started', () => {
  const waiting = web({ state: 'created' });
  const db = web({ service: 'db' });
  const failedOver = { ...own, isDue: false, containers: [db, waiting] };
  const stopped = { by: 'alice', at: 1, services: ['web'] };
  testVerdicts([
    ['resumes its start', failedOver, 'resume'],
    ['waits for an operation', { ...failedOver, preconditions: locked }, 'wait'],
    ['waits for the lease', { ...failedOver, isForbidden: true }, 'wait'],
    ['waits for an undo', { ...failedOver, preconditions: { ...unlocked, isToBeUndone: true } }, 'wait'],
    [
      'is settled if the service is stopped',
      { ...failedOver, app: app('shop', 'n1', { stopped }) },
      'settled',
    ],
    [
      'is settled if it is of another release',
      { ...failedOver, containers: [db, { ...waiting, ...old }] },
      'settled',
    ],
    ['is settled if no container has started', { ...failedOver, containers: [waiting] }, 'settled'],
  ]);
});

describe('an app whose master is this node', () => {
  testVerdicts([
    ['starts when the node boots', own, 'start'],
    ['starts from the stored records before Consul responds', { ...own, isCurrent: false }, 'start'],
    ['is settled if it is running', { ...own, containers: [web()] }, 'settled'],
    [
      'starts if one container is down',
      { ...own, containers: [web(), web({ state: 'exited', exitCode: 1 })] },
      'start',
    ],
    [
      'is settled if the only exited container is a task that succeeded',
      { ...own, containers: [web(), web({ state: 'exited', startedAt: AFTER_BOOT })] },
      'settled',
    ],
    [
      'starts if a task last ran before the boot',
      { ...own, containers: [web(), web({ state: 'exited', startedAt: new Date(0) })] },
      'start',
    ],
    [
      'stays stopped if a user stopped it',
      { ...own, isDue: false, containers: [web({ state: 'exited' })] },
      'settled',
    ],
    ['waits for the lease', { ...own, isForbidden: true }, 'wait'],
    ['waits for an operation', { ...own, preconditions: locked }, 'wait'],
    ['waits for an undo', { ...own, preconditions: { ...unlocked, isToBeUndone: true } }, 'wait'],
    ['waits after a failed start', { ...own, inBackOff: new Set(['start'] as const) }, 'wait'],
    [
      'starts if all preconditions are met',
      { ...own, preconditions: { ...unlocked, master: 'n1' } },
      'start',
    ],
    [
      'does not start if Consul names another master',
      { ...own, preconditions: { ...unlocked, master: 'n2' } },
      'settled',
    ],
    [
      'does not start if its record has been deleted',
      { ...own, preconditions: { ...unlocked, master: undefined } },
      'settled',
    ],
    [
      'needs an operator if it has lost a volume',
      { ...own, preconditions: { ...unlocked, lost: 'n1 has lost shop_db' } },
      'ask',
    ],
    [
      'keeps its data and its only directory',
      { ...own, isDue: false, containers: [web()], volumes: ['shop_db'], releaseDirs: [recordedDir] },
      'settled',
    ],
    ['has the directories of other releases removed', { ...withOldDir, containers: [web()] }, 'clear'],
    [
      'has them removed if a redeploy reused a container whose directory is gone',
      { ...withOldDir, containers: [web({ workingDir: '/deploy/shop-first' })] },
      'clear',
    ],
    [
      'keeps old directories until it has started',
      { ...withOldDir, isDue: true, containers: [web()] },
      'settled',
    ],
    [
      'keeps old directories during an operation',
      { ...withOldDir, containers: [web()], preconditions: locked },
      'wait',
    ],
    [
      'keeps old directories if a container uses one',
      { ...withOldDir, containers: [web(), web(old)] },
      'settled',
    ],
    ['keeps old directories if no container shows which is in use', withOldDir, 'settled'],
    [
      'keeps old directories if the recorded one is missing',
      { ...withOldDir, containers: [web()], releaseDirs: [old.workingDir, '/deploy/shop-older'] },
      'settled',
    ],
    [
      'keeps old directories until the records are current',
      { ...withOldDir, isCurrent: false, containers: [web()] },
      'settled',
    ],
  ]);
});

describe('an app of another master', () => {
  testVerdicts([
    ['is settled if no part of it is here', {}, 'settled'],
    ['is stopped when the node boots', { isBoot: true, containers: [web(old)] }, 'stop'],
    [
      'is stopped at boot based on the stored records',
      { isBoot: true, isCurrent: false, containers: [web(old)] },
      'stop',
    ],
    [
      'is not stopped during an operation',
      { isBoot: true, containers: [web(old)], preconditions: locked },
      'wait',
    ],
    ['is cleaned up if a container is left', { containers: [web(old)] }, 'clear'],
    ['is cleaned up if only a volume is left', { volumes: ['shop_db'] }, 'clear'],
    ['is cleaned up if only a directory is left', { releaseDirs: ['/deploy/shop-old'] }, 'clear'],
    ['is not cleaned up during an operation', { volumes: ['shop_db'], preconditions: locked }, 'wait'],
    ['is not cleaned up until the records are current', { isCurrent: false, volumes: ['shop_db'] }, 'wait'],
    [
      'is not cleaned up again during the back-off',
      { volumes: ['shop_db'], inBackOff: new Set(['clear'] as const) },
      'wait',
    ],
    [
      'is not cleaned up if it has a legacy record',
      { app: app('shop', 'n2'), containers: [web(old)] },
      'settled',
    ],
    [
      'needs an operator if the master was edited manually',
      { containers: [web()], volumes: ['shop_db'] },
      'ask',
    ],
  ]);
});

describe('a balanced app on an additional node', () => {
  testVerdicts([
    ['is settled if its services match the record', { ...balanced, containers: [web()] }, 'settled'],
    ['is updated if its services are missing', balanced, 'follow'],
    ['is updated if it runs an older release', { ...balanced, containers: [web(old)] }, 'follow'],
    [
      'is updated if it did not start after the boot',
      { ...balanced, isDue: true, containers: [web({ state: 'exited' })] },
      'follow',
    ],
    [
      'stays stopped if a user stopped it',
      { ...balanced, containers: [web({ state: 'exited' })] },
      'settled',
    ],
    [
      'is updated if the node is out of load balancing',
      { ...balanced, isOut: true, containers: [web()] },
      'follow',
    ],
    [
      'is cleaned up if the node has containers from its time as the master',
      { ...balanced, containers: [web(), web({ ...old, service: 'db' })] },
      'clear',
    ],
    [
      'is not updated until the containers of the former master are removed',
      { ...balanced, containers: [web({ ...old, service: 'db' })], inBackOff: new Set(['clear'] as const) },
      'wait',
    ],
    [
      'is updated even if a leftover volume cannot be removed',
      { ...balanced, volumes: ['shop_db'], inBackOff: new Set(['clear'] as const) },
      'follow',
    ],
  ]);
});

describe('an app whose slave is this node', () => {
  testVerdicts([
    ['is settled if its release is here', { ...slave, releaseDirs: ['/deploy/shop-id'] }, 'settled'],
    ['is fetched if its release is missing', { ...slave, hasRelease: false }, 'fetch'],
    ['keeps its only directory', { ...slave, releaseDirs: ['/deploy/shop-old'] }, 'settled'],
    [
      'has older directories removed',
      { ...slave, releaseDirs: ['/deploy/shop-id', '/deploy/shop-old'] },
      'clear',
    ],
    ['is stopped when the node boots', { ...slave, isBoot: true, containers: [web()] }, 'stop'],
    [
      'has its balanced services updated before the release is fetched',
      { ...balancedSlave, hasRelease: false },
      'follow',
    ],
    [
      'is fetched even if the update of its services has failed',
      { ...balancedSlave, hasRelease: false, inBackOff: new Set(['follow'] as const) },
      'fetch',
    ],
  ]);
});

describe('an app without a readable record', () => {
  const here = { isBoot: true, containers: [web()] };
  testVerdicts([
    [
      'is stopped if it was destroyed while the node was offline',
      { ...here, app: undefined, isDestroyed: true },
      'stop',
    ],
    ['keeps running if it may be in its first deploy', { ...here, app: undefined }, 'settled'],
    [
      'keeps running if it was destroyed and later started manually',
      { ...here, app: undefined, isDestroyed: true, isBoot: false },
      'settled',
    ],
    ['keeps running if its record is invalid', { ...here, app: broken('shop'), isDue: true }, 'settled'],
    ['waits to start until its invalid record is fixed', { app: broken('shop'), isDue: true }, 'wait'],
  ]);
});

describe('an app that an uncommitted operation has started on a partitioned node', () => {
  const partitioned: UncommittedSituation = {
    node: 'n1',
    app: app('shop', 'n2'),
    by: 'n3',
    isReached: false,
    isLeaderUnreachable: true,
    isLockAtRisk: false,
  };
  it.each<[string, Partial<UncommittedSituation>, string]>([
    ['is stopped, because its master may restart it', {}, 'stop'],
    ['keeps running if the coordinator is reachable', { isReached: true }, 'wait'],
    ['keeps running while Consul may be electing a leader', { isLeaderUnreachable: false }, 'wait'],
    ['keeps running if it is new and runs nowhere else', { app: undefined }, 'wait'],
    ['keeps running if the coordinator is this node', { by: 'n1' }, 'wait'],
    [
      "is stopped before a reachable coordinator's lock expires",
      { isReached: true, isLockAtRisk: true },
      'stop',
    ],
    ["is stopped before this node's lock expires", { by: 'n1', isLockAtRisk: true }, 'stop'],
    ['keeps running without a lock if it is new', { app: undefined, isLockAtRisk: true }, 'wait'],
    [
      'keeps running without a lock on its master',
      { app: app('shop', 'n1'), by: 'n1', isLockAtRisk: true },
      'wait',
    ],
    ['keeps running and needs an operator if this node is its master', { app: app('shop', 'n1') }, 'ask'],
  ])('%s', (_what, overrides, verdict) => {
    expect(decideReconciliation({ ...partitioned, ...overrides })).toMatchObject({ verdict });
  });
});

describe('an app of another master that is identified by its name', () => {
  const { repo, branch } = namedAppSource('shop');
  const named = { app: app('shop', 'n2', { commit: 'c', repo_url: repo, branch }) };
  testVerdicts([
    [
      'leaves a compose project of that name alone that covey has not started',
      { ...named, containers: [web({ workingDir: '/home/ann/shop' }), web({ workingDir: '' })] },
      'settled',
    ],
    ['removes the containers of its own earlier release', { ...named, containers: [web(old)] }, 'clear'],
  ]);
});
