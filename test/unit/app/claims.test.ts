import { describe, expect, it } from 'vitest';
import { sharedFolders, takenNames } from '../../../src/app/claims.ts';
import { describeRelease } from '../../../src/app/definition/describe.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import { nextRecord } from '../../../src/handlers/apps/deploy/next-record.ts';
import { aWarning } from '../../support/warnings.ts';

const driver = 'anybox/buttervolume:latest';
const OTHER = 'bakery_master.1a2b3';
const MINE = 'butcher_master.4c5d6';

/** What is recorded of an app with this compose file, as compose prints it. */
function app(name: string, config: object, master = 'n1') {
  const project = projectOf(name);
  const release = describeRelease({ config, project, commit: 'c', driver, hasUpdateScript: false });
  const member = { name: master, address: '10.0.0.1', state: 'alive', server: true } as const;
  const identity = { repoUrl: `https://git/${name}`, branch: 'master', name, project };
  const about = { identity, release, slave: '', existing: undefined, deployId: 'd' };
  return { name, record: nextRecord({ ...about, master: member, members: [member] }) };
}

const web = (more: object = {}) => ({ services: { web: more } });
const mount = (readOnly = false) => ({
  volumes: [{ type: 'volume', source: 'data', target: '/data', ...(readOnly && { read_only: true }) }],
});
const volume = (more: object, readOnly = false) => ({ ...web(mount(readOnly)), volumes: { data: more } });
const own = (name: string, its = driver) => volume({ name, driver: its });
const external = (name: string, readOnly = false) => volume({ name, external: true }, readOnly);
const shared = (name: string) => ({ ...external(name), 'x-covey': { shared: ['data'] } });
const network = (name: string, more: object = {}) => ({
  ...web({ networks: { back: null } }),
  networks: { back: { name, ...more } },
});

const taken = (mine: object, theirs: object, master = 'n1') =>
  takenNames(app(MINE, mine, master), [app(OTHER, theirs)]).map(({ kind, value }) => `${kind} ${value}`);

describe('a name of another app is taken', () => {
  it.each<[string, object, object, string]>([
    ['a volume of both', own('shop'), own('shop'), 'volume shop'],
    ['one that is not replicated', own('shop', 'local'), own('shop', 'local'), 'volume shop'],
    ['one of its own there, external here', external('shop'), own('shop'), 'volume shop'],
    ['one of its own here, external there', own('shop'), external('shop'), 'volume shop'],
    ['one that nobody owns, and both write to', external('shop'), external('shop'), 'volume shop'],
    ['one that is said to be shared, but is its own there', shared('shop'), own('shop'), 'volume shop'],
    [
      'what compose calls a volume there',
      own('bakerymaster1a2b3_data'),
      web(),
      'volume bakerymaster1a2b3_data',
    ],
    ['a container', web({ container_name: 'db' }), web({ container_name: 'db' }), 'container db'],
    [
      'what compose calls a container there',
      web({ container_name: 'bakerymaster1a2b3-web-1' }),
      web(),
      'container bakerymaster1a2b3-web-1',
    ],
    [
      'what compose calls a container here',
      web(),
      web({ container_name: 'butchermaster4c5d6-web-1' }),
      'container butchermaster4c5d6-web-1',
    ],
    ['a network', network('back'), network('back'), 'network back'],
    [
      'what compose calls a network there',
      network('bakerymaster1a2b3_default'),
      web(),
      'network bakerymaster1a2b3_default',
    ],
  ])('%s', (_, mine, theirs, found) => {
    expect(taken(mine, theirs)).toEqual([found]);
  });

  it('a volume also on another node, since data moves; what it only reads has to be where that is', () => {
    expect(taken(own('shop'), own('shop'), 'n2')).toEqual(['volume shop']);
    expect(taken(external('shop', true), own('shop'), 'n2')).toEqual(['volume shop']);
  });

  it('a volume or a container that a record of an older version names', () => {
    const old = (more: Partial<AppRecord>) => ({
      name: OTHER,
      record: parseRecord(OTHER, JSON.stringify({ repo_url: 'x', branch: 'm', master: 'n1', ...more })),
    });
    expect(takenNames(app(MINE, own('shop')), [old({ volumes: ['shop'] })])).toHaveLength(1);
    expect(takenNames(app(MINE, web({ container_name: 'db' })), [old({ ct: { a: 'db' } })])).toHaveLength(1);
  });
});

describe('is free', () => {
  it.each<[string, object, object]>([
    ['a volume without a name of its own', volume({ driver }), volume({ driver })],
    ['another name', own('shop'), own('shop2')],
    ['a volume of another app that is only read', external('shop', true), own('shop')],
    ['a volume that nobody owns, and one only reads', external('shop', true), external('shop')],
    ['a volume that nobody owns, where one says that it is shared', shared('shop'), external('shop')],
    ['the same the other way round', external('shop'), shared('shop')],
    ['a network that is external', network('back', { external: true }), network('back')],
    ['the network of all', network('cluster_default'), network('cluster_default')],
  ])('%s', (_, mine, theirs) => {
    expect(taken(mine, theirs)).toEqual([]);
  });

  it('a container or a network of another node', () => {
    expect(taken(web({ container_name: 'db' }), web({ container_name: 'db' }), 'n2')).toEqual([]);
    expect(taken(network('back'), network('back'), 'n2')).toEqual([]);
  });
});

it('refuses to share a volume that is no external one', () => {
  expect(() => app(MINE, { ...own('shop'), 'x-covey': { shared: ['data'] } })).toThrow(
    /shared: data must be/,
  );
});

it('tells of a folder of the machine that both write to', () => {
  const bind = (source: string, more: object = {}) =>
    web({ volumes: [{ type: 'bind', source, target: '/x', ...more }] });
  const told = (mine: object, theirs: object, master = 'n1') =>
    sharedFolders(app(MINE, mine, master), [app(OTHER, theirs)]);
  expect(told(bind('/srv/pg'), bind('/srv/pg'))).toEqual([
    aWarning('directory-shared', { node: 'n1', subject: '/srv/pg', message: expect.stringContaining(OTHER) }),
  ]);
  expect(told(bind('/srv/pg'), bind('/srv/pg'), 'n2')).toEqual([]);
  expect(told(bind('/srv/pg', { read_only: true }), bind('/srv/pg'))).toEqual([]);
  expect(told(bind('/run/docker.sock'), bind('/run/docker.sock'))).toEqual([]);
});
