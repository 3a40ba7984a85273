import { describe, expect, it } from 'vitest';
import { findNameConflicts, sharedDirectoryWarnings } from '../../../src/app/claims.ts';
import { describeRelease } from '../../../src/app/definition/describe.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { type AppRecord, parseRecord } from '../../../src/app/record.ts';
import { nextRecord } from '../../../src/handlers/apps/deploy/next-record.ts';
import { aWarning } from '../../support/warnings.ts';

const driver = 'anybox/buttervolume:latest';
const OTHER = 'bakery_master.1a2b3';
const MINE = 'butcher_master.4c5d6';

/** Returns an app with the record that this compose model produces. */
function app(name: string, config: object, master = 'n1') {
  const project = projectOf(name);
  const release = describeRelease({ config, project, commit: 'c', driver, hasUpdateScript: false });
  const member = { name: master, address: '10.0.0.1', state: 'alive', server: true } as const;
  const identity = { repoUrl: `https://git/${name}`, branch: 'master', name, project };
  const input = { identity, release, slave: '', existing: undefined, deployId: 'd' };
  return { name, record: nextRecord({ ...input, master: member, members: [member] }) };
}

const web = (more: object = {}) => ({ services: { web: more } });
const mount = (readOnly = false) => ({
  volumes: [{ type: 'volume', source: 'data', target: '/data', ...(readOnly && { read_only: true }) }],
});
const volume = (more: object, readOnly = false) => ({ ...web(mount(readOnly)), volumes: { data: more } });
const own = (name: string, volumeDriver = driver) => volume({ name, driver: volumeDriver });
const external = (name: string, readOnly = false) => volume({ name, external: true }, readOnly);
const shared = (name: string) => ({ ...external(name), 'x-covey': { shared: ['data'] } });
const network = (name: string, more: object = {}) => ({
  ...web({ networks: { back: null } }),
  networks: { back: { name, ...more } },
});

const conflicts = (mine: object, theirs: object, master = 'n1') =>
  findNameConflicts(app(MINE, mine, master), [app(OTHER, theirs)]).map(
    ({ kind, value }) => `${kind} ${value}`,
  );

describe('name conflicts with another app', () => {
  it.each<[string, object, object, string]>([
    ['a replicated volume that both apps own', own('shop'), own('shop'), 'volume shop'],
    ['a local volume that both apps own', own('shop', 'local'), own('shop', 'local'), 'volume shop'],
    ['an external volume that the other app owns', external('shop'), own('shop'), 'volume shop'],
    ['an own volume that the other app writes to as external', own('shop'), external('shop'), 'volume shop'],
    ['an external volume that both apps write to', external('shop'), external('shop'), 'volume shop'],
    ['a volume declared as shared that the other app owns', shared('shop'), own('shop'), 'volume shop'],
    [
      "a volume name with the other app's project prefix",
      own('bakerymaster1a2b3_data'),
      web(),
      'volume bakerymaster1a2b3_data',
    ],
    ['the same container name', web({ container_name: 'db' }), web({ container_name: 'db' }), 'container db'],
    [
      'a container name that compose generates for the other app',
      web({ container_name: 'bakerymaster1a2b3-web-1' }),
      web(),
      'container bakerymaster1a2b3-web-1',
    ],
    [
      'a generated container name that the other app has chosen',
      web(),
      web({ container_name: 'butchermaster4c5d6-web-1' }),
      'container butchermaster4c5d6-web-1',
    ],
    ['the same network name', network('back'), network('back'), 'network back'],
    [
      "a network name with the other app's project prefix",
      network('bakerymaster1a2b3_default'),
      web(),
      'network bakerymaster1a2b3_default',
    ],
  ])('reports %s', (_, mine, theirs, expected) => {
    expect(conflicts(mine, theirs)).toEqual([expected]);
  });

  it('reports a volume of an app on another node, even if it is only read', () => {
    expect(conflicts(own('shop'), own('shop'), 'n2')).toEqual(['volume shop']);
    expect(conflicts(external('shop', true), own('shop'), 'n2')).toEqual(['volume shop']);
  });

  it('reports a volume or container in a record of an older version', () => {
    const old = (more: Partial<AppRecord>) => ({
      name: OTHER,
      record: parseRecord(OTHER, JSON.stringify({ repo_url: 'x', branch: 'm', master: 'n1', ...more })),
    });
    expect(findNameConflicts(app(MINE, own('shop')), [old({ volumes: ['shop'] })])).toHaveLength(1);
    expect(
      findNameConflicts(app(MINE, web({ container_name: 'db' })), [old({ ct: { a: 'db' } })]),
    ).toHaveLength(1);
  });
});

describe('names that do not conflict', () => {
  it.each<[string, object, object]>([
    ['volumes with generated names', volume({ driver }), volume({ driver })],
    ['volumes with different names', own('shop'), own('shop2')],
    ["another app's volume that is only read", external('shop', true), own('shop')],
    ['an external volume that one of the apps only reads', external('shop', true), external('shop')],
    ['an external volume that this app declares as shared', shared('shop'), external('shop')],
    ['an external volume that the other app declares as shared', external('shop'), shared('shop')],
    [
      "another app's network that is declared as external",
      network('back', { external: true }),
      network('back'),
    ],
    ['the cluster network', network('cluster_default'), network('cluster_default')],
  ])('allows %s', (_, mine, theirs) => {
    expect(conflicts(mine, theirs)).toEqual([]);
  });

  it('allows the same container or network name on another node', () => {
    expect(conflicts(web({ container_name: 'db' }), web({ container_name: 'db' }), 'n2')).toEqual([]);
    expect(conflicts(network('back'), network('back'), 'n2')).toEqual([]);
  });
});

it('rejects a shared volume that is not external', () => {
  expect(() => app(MINE, { ...own('shop'), 'x-covey': { shared: ['data'] } })).toThrow(
    /shared: data must be/,
  );
});

it('warns about a host directory only if both apps write to it on the same node', () => {
  const bind = (source: string, more: object = {}) =>
    web({ volumes: [{ type: 'bind', source, target: '/x', ...more }] });
  const warnings = (mine: object, theirs: object, master = 'n1') =>
    sharedDirectoryWarnings(app(MINE, mine, master), [app(OTHER, theirs)]);
  expect(warnings(bind('/srv/pg'), bind('/srv/pg'))).toEqual([
    aWarning('directory-shared', { node: 'n1', subject: '/srv/pg', message: expect.stringContaining(OTHER) }),
  ]);
  expect(warnings(bind('/srv/pg'), bind('/srv/pg'), 'n2')).toEqual([]);
  expect(warnings(bind('/srv/pg', { read_only: true }), bind('/srv/pg'))).toEqual([]);
  expect(warnings(bind('/run/docker.sock'), bind('/run/docker.sock'))).toEqual([]);
});
