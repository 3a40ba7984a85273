import { describe, expect, it } from 'vitest';
import {
  type Asked,
  decide,
  type Situation,
  type Unrecorded,
} from '../../../../src/peer/reconcile/decide.ts';
import { app, broken, container } from './boot-node.ts';

const BOOT = new Date('2026-01-02T00:00:00Z');
const after = new Date('2026-01-02T00:01:00Z');

/** Of the app `shop` on n1, of which nothing is here and with which nothing is to be done. */
const base: Situation = {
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
  folders: [],
  isOut: false,
  hasRelease: true,
  isForbidden: false,
  later: new Set(),
};
const own = { app: app('shop', 'n1', { commit: 'c' }), isDue: true };
const free: Asked = { isLocked: false, isToBeUndone: false };
const locked: Asked = { isLocked: true, isToBeUndone: false };
/** Of the recorded release, unless told otherwise. */
const web = (more = {}) => container('web', 'shop', more);
const now = '/deploy/shop-id';
const old = { workingDir: '/deploy/shop-old' };
const left = { ...own, isDue: false, folders: [now, old.workingDir] };
const shared = { nodes: ['n2', 'n1'], services: ['web'], hosts: [] };
const several = { app: app('shop', 'n2', { commit: 'c', balanced: shared }) };
const slave = { app: app('shop', 'n2', { commit: 'c', slave: 'n1' }) };
const both = { app: app('shop', 'n2', { commit: 'c', slave: 'n1', balanced: shared }) };

type Case = [what: string, about: Partial<Situation>, verdict: ReturnType<typeof decide>['verdict']];

const judges = (cases: readonly Case[]) =>
  it.each(cases)('%s', (_what, about, verdict) => {
    expect(decide({ ...base, ...about })).toMatchObject({ verdict });
  });

describe('its own app', () => {
  judges([
    ['starts when the node comes up', own, 'start'],
    [
      'starts when the records are not read anew yet: without Consul, too',
      { ...own, isCurrent: false },
      'start',
    ],
    ['is up', { ...own, containers: [web()] }, 'settled'],
    [
      'starts where a part is down',
      { ...own, containers: [web(), web({ state: 'exited', exitCode: 1 })] },
      'start',
    ],
    [
      'is up with a task that did its work',
      { ...own, containers: [web(), web({ state: 'exited', startedAt: after })] },
      'settled',
    ],
    [
      'starts where a task did its work before the machine booted',
      { ...own, containers: [web(), web({ state: 'exited', startedAt: new Date(0) })] },
      'start',
    ],
    [
      'stays stopped where people have stopped it',
      { ...own, isDue: false, containers: [web({ state: 'exited' })] },
      'settled',
    ],
    ['waits for the lease', { ...own, isForbidden: true }, 'wait'],
    ['waits for an operation', { ...own, asked: locked }, 'wait'],
    ['waits for an undo', { ...own, asked: { ...free, isToBeUndone: true } }, 'wait'],
    ['waits where it has just failed', { ...own, later: new Set(['start'] as const) }, 'wait'],
    ['starts where all is well', { ...own, asked: { ...free, master: 'n1' } }, 'start'],
    ['is another’s by now', { ...own, asked: { ...free, master: 'n2' } }, 'settled'],
    ['is nobody’s by now', { ...own, asked: { ...free, master: undefined } }, 'settled'],
    ['would begin on nothing', { ...own, asked: { ...free, lost: 'n1 has lost shop_db' } }, 'ask'],
    [
      'keeps its data, and its only folder',
      { ...own, isDue: false, containers: [web()], volumes: ['shop_db'], folders: [now] },
      'settled',
    ],
    ['has folders of other releases beside it', { ...left, containers: [web()] }, 'clear'],
    ['keeps them until it has started', { ...left, isDue: true, containers: [web()] }, 'settled'],
    ['keeps them under an operation', { ...left, containers: [web()], asked: locked }, 'wait'],
    ['keeps them where one of them runs', { ...left, containers: [web(), web(old)] }, 'settled'],
    ['keeps them where nothing tells which is in use', left, 'settled'],
    [
      'keeps them where the recorded one is not here',
      { ...left, containers: [web()], folders: [old.workingDir, '/deploy/shop-older'] },
      'settled',
    ],
    ['keeps them by what was known once', { ...left, isCurrent: false, containers: [web()] }, 'settled'],
  ]);
});

describe('the app of another master', () => {
  judges([
    ['is not here', {}, 'settled'],
    ['is stopped when the node comes up', { isBoot: true, containers: [web(old)] }, 'stop'],
    ['is stopped by what was known, too', { isBoot: true, isCurrent: false, containers: [web(old)] }, 'stop'],
    ['is not stopped under an operation', { isBoot: true, containers: [web(old)], asked: locked }, 'wait'],
    ['is cleared away', { containers: [web(old)] }, 'clear'],
    ['is cleared away where only data is left', { volumes: ['shop_db'] }, 'clear'],
    ['is cleared away where only a folder is left', { folders: ['/deploy/shop-old'] }, 'clear'],
    ['is not cleared under an operation', { volumes: ['shop_db'], asked: locked }, 'wait'],
    ['is not cleared by what was known once', { isCurrent: false, volumes: ['shop_db'] }, 'wait'],
    ['is not cleared again at once', { volumes: ['shop_db'], later: new Set(['clear'] as const) }, 'wait'],
    [
      'is left alone where the original recorded it',
      { app: app('shop', 'n2'), containers: [web(old)] },
      'settled',
    ],
    ['was given away by hand', { containers: [web()], volumes: ['shop_db'] }, 'ask'],
  ]);
});

describe('the app on several nodes', () => {
  judges([
    ['is here as recorded', { ...several, containers: [web()] }, 'settled'],
    ['is not here yet', several, 'follow'],
    ['is here of an older release', { ...several, containers: [web(old)] }, 'follow'],
    [
      'did not start with the machine',
      { ...several, isDue: true, containers: [web({ state: 'exited' })] },
      'follow',
    ],
    ['was stopped by people', { ...several, containers: [web({ state: 'exited' })] }, 'settled'],
    ['was taken out of the balance', { ...several, isOut: true, containers: [web()] }, 'follow'],
    [
      'has the rest of an old master beside it',
      { ...several, containers: [web(), web({ ...old, service: 'db' })] },
      'clear',
    ],
    [
      'waits for that',
      { ...several, containers: [web({ ...old, service: 'db' })], later: new Set(['clear'] as const) },
      'wait',
    ],
    [
      'does not wait for data that cannot be cleared',
      { ...several, volumes: ['shop_db'], later: new Set(['clear'] as const) },
      'follow',
    ],
  ]);
});

describe('the app whose slave it is', () => {
  judges([
    ['is here for a takeover', { ...slave, folders: ['/deploy/shop-id'] }, 'settled'],
    ['is not here yet', { ...slave, hasRelease: false }, 'fetch'],
    ['keeps its only folder', { ...slave, folders: ['/deploy/shop-old'] }, 'settled'],
    ['loses older ones', { ...slave, folders: ['/deploy/shop-id', '/deploy/shop-old'] }, 'clear'],
    ['is stopped', { ...slave, isBoot: true, containers: [web()] }, 'stop'],
    ['first has the services that visitors need', { ...both, hasRelease: false }, 'follow'],
    [
      'is fetched though its services cannot follow',
      { ...both, hasRelease: false, later: new Set(['follow'] as const) },
      'fetch',
    ],
  ]);
});

describe('an app without a record that can be read', () => {
  const here = { isBoot: true, containers: [web()] };
  judges([
    ['was destroyed while the node was away', { ...here, app: undefined, isDestroyed: true }, 'stop'],
    ['may be just being deployed', { ...here, app: undefined }, 'settled'],
    ['is run by hand since', { ...here, app: undefined, isDestroyed: true, isBoot: false }, 'settled'],
    ['is neither started nor stopped', { ...here, app: broken('shop'), isDue: true }, 'settled'],
    ['starts once its record is put right', { app: broken('shop'), isDue: true }, 'wait'],
  ]);
});

describe('what an operation has started and not recorded', () => {
  const cut: Unrecorded = { node: 'n1', app: app('shop', 'n2'), by: 'n3', isReached: false, isSilent: true };
  it.each<[string, Partial<Unrecorded>, string]>([
    ['stops: its master may start it again', {}, 'stop'],
    ['goes on where the coordinator is reached', { isReached: true }, 'wait'],
    ['goes on while Consul may have a new leader', { isSilent: false }, 'wait'],
    ['goes on where it is new, and runs nowhere else', { app: undefined }, 'wait'],
    ['is left to a coordinator on this node', { by: 'n1' }, 'wait'],
    [
      'goes on with its data where it runs nowhere else, and people are told',
      { app: app('shop', 'n1') },
      'ask',
    ],
  ])('%s', (_what, about, verdict) => {
    expect(decide({ ...cut, ...about })).toMatchObject({ verdict });
  });
});
