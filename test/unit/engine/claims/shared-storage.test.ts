import { describe, expect, it } from 'vitest';
import type { ClaimContext } from '../../../../src/app/claims.ts';
import { parseProjectModel } from '../../../../src/app/compose/model.ts';
import { findOutsideResources } from '../../../../src/app/outside-resources.ts';
import { type NamedRecord, recordSchema } from '../../../../src/app/record.ts';
import { checkClaimConflicts } from '../../../../src/engine/claims/conflicts.ts';
import { resolveFileServers } from '../../../../src/engine/claims/file-servers.ts';
import { failoverClaimContext } from '../../../../src/handlers/apps/deploy/failover.ts';
import { describeRestoredApp } from '../../../../src/handlers/backups/restored-app.ts';

interface AppOptions {
  master?: string;
  service?: string;
  mount?: object;
  shared?: string[];
  settings?: object | null;
}

/** Returns an app whose only service mounts the volume `media`. */
function appWith(name: string, volume: object, options: AppOptions = {}): NamedRecord {
  const { master = 'node1', service = 'web', mount, shared = [], settings = {} } = options;
  const full = `${name}_media`;
  const config = parseProjectModel({
    services: { [service]: { volumes: [{ type: 'volume', source: 'media', target: '/m', ...mount }] } },
    volumes: { media: { name: full, ...volume } },
  });
  const volumes = 'external' in volume ? [] : [{ full, replicated: false }];
  const found = { volumes, shared, releaseDir: '/deploy/a', files: new Set<string>(), common: '' };
  const { outside } = findOutsideResources(config, found);
  const ct = { [service]: `${name}-${service}-1` };
  const fields = { repo_url: `covey://apps/${name}`, branch: 'covey-up', master, ct, outside, settings };
  return { name, record: recordSchema.parse(fields) };
}

/** Returns the app as version 0.3.0 recorded it. */
function withoutStorage({ name, record }: NamedRecord): NamedRecord {
  const { storage: _, ...outside } = record.outside ?? {};
  return { name, record: recordSchema.parse({ ...record, outside }) };
}

const check = (app: NamedRecord, other: NamedRecord, context: Partial<ClaimContext> = {}) =>
  checkClaimConflicts(app, [other], [], { before: undefined, ...context });

const local = (type: string, device: string, o = '') => ({ driver_opts: { type, device, o } });
const plugin = (driver: string, options: object) => ({ driver, driver_opts: options });
const NFS = local('nfs', ':/export/shop', 'addr=nas.test,rw');
const CONFLICT = expect.objectContaining({
  code: 'conflict',
  message: expect.stringContaining('shop'),
  hint: expect.stringMatching(/`--data media`.*`--share media`/),
});

describe('a new app on another node', () => {
  it.each([
    ['the same NFS export', NFS, NFS],
    ['an NFS export in another spelling', NFS, local('nfs4', 'NAS.test:/export//shop/')],
    ['a directory in an NFS export', NFS, local('nfs', ':/export/shop/a', 'addr=nas.test')],
    ['a CIFS share', local('cifs', '//nas/Shop', 'password=a'), local('smb3', '\\\\NAS\\shop', 'password=b')],
    ['an export with a dot after the host', NFS, local('nfs', 'nas.test.:export/shop')],
    ['an export under a short host name', NFS, local('nfs', 'nas:/export/shop')],
    ['an export whose host may have that address', NFS, local('nfs', '127.0.0.9:/export/shop')],
    ['an export with an IPv6 address', local('nfs', ':/a', 'addr=0:0::1'), local('nfs', '[::1]:/a')],
    [
      'a CIFS share with `addr`',
      local('cifs', '//files/my shop', 'addr=nas.test'),
      local('cifs', '//nas.test/my%20shop/a/'),
    ],
    ['a Ceph directory', local('ceph', 'mon.test:6789:/shop'), local('ceph', 'mon.test:6789:/shop')],
    ['a bound directory', local('none', '/mnt/nas', 'bind'), local('', '/mnt/nas/', 'rbind')],
    [
      "a plugin's remote directory",
      plugin('vieux/sshfs', { sshcmd: 'a@nas:/shop', password: 'a' }),
      plugin('vieux/sshfs:latest', { sshcmd: 'a@nas:/shop', password: 'b' }),
    ],
  ])('may write to %s of another app only on request', (_, theirs, mine) => {
    const shop = appWith('shop', theirs);
    const blog = appWith('blog', mine, { master: 'node2', service: 'blog' });
    expect(() => check(blog, shop)).toThrow(CONFLICT);
    expect(check(blog, shop, { sharedStorage: ['media'] })).toMatchObject([
      { reason: 'storage-shared', subject: 'media' },
    ]);
  });

  it.each([
    ['another export', NFS, local('nfs', ':/export/shop2', 'addr=nas.test'), {}],
    ['another server', NFS, local('nfs', ':/export/shop', 'addr=other.test'), {}],
    ['a read-only mount', NFS, NFS, { read_only: true }],
    ['a tmpfs', local('tmpfs', 'tmpfs'), local('tmpfs', 'tmpfs'), {}],
    ["a plugin's own volume", plugin('ebs', { size: '10' }), plugin('ebs', { size: '10' }), {}],
  ])('needs no consent for %s', (_, theirs, mine, mount) => {
    expect(check(appWith('staging', mine, { mount }), appWith('shop', theirs))).toEqual([]);
  });

  it('may not write to the volume of an app that version 0.3.0 recorded', () => {
    expect(() => check(appWith('staging', NFS), withoutStorage(appWith('shop', NFS)))).toThrow(CONFLICT);
  });

  it('gets only a warning if it has no settings', () => {
    expect(check(appWith('staging', NFS, { settings: null }), appWith('shop', NFS))).toHaveLength(1);
  });
});

it.each([
  ['nfs', ':/shop'],
  ['cifs', '/shop'],
])("a %s server's name is compared by its addresses", async (type, path) => {
  const on = (name: string, host: string) =>
    appWith(name, local(type, `${type === 'cifs' ? '//' : ''}${host}${path}`));
  const shop = on('shop', 'localhost');
  const checkResolved = async (blog: NamedRecord) =>
    check(blog, shop, {
      serverAddresses: await resolveFileServers(blog, [shop], new AbortController().signal),
    });
  await expect(checkResolved(on('blog', '127.0.0.1'))).rejects.toEqual(CONFLICT);
  expect(await checkResolved(on('blog', '127.0.0.2'))).toEqual([]);
});

describe('a second instance of a project', () => {
  const external = { external: true, name: 'uploads' };
  it.each([
    ['a host directory', {}, { mount: { type: 'bind', source: '/srv/media' } }, '/srv/media'],
    ['a shared external volume', external, { shared: ['media'] }, 'media'],
  ])('needs consent for %s, unlike another project', (_, volume, options, key) => {
    const shop = appWith('shop', volume, options);
    const staging = appWith('staging', volume, { ...options, master: 'node2' });
    expect(() => check(staging, shop)).toThrow(
      expect.objectContaining({ hint: expect.stringContaining(`--share ${key}`) }),
    );
    expect(check(staging, shop, { sharedStorage: [key] })).toHaveLength(1);
    expect(check(appWith('blog', volume, { ...options, service: 'blog' }), shop)).toEqual([]);
  });

  it('is told how to replace an external volume that has one writer', () => {
    expect(() => check(appWith('staging', external), appWith('shop', external))).toThrow(
      expect.objectContaining({ hint: expect.stringContaining('`--data media`') }),
    );
  });
});

describe('apps that share storage', () => {
  const [shop, staging] = [appWith('shop', NFS), appWith('staging', NFS)];

  it('are deployed and moved again without a warning', () => {
    expect(check(appWith('staging', NFS, { master: 'node2' }), shop, { before: staging.record })).toEqual([]);
  });

  it('are deployed with a warning if version 0.3.0 recorded them', () => {
    expect(check(staging, shop, { before: withoutStorage(staging).record })).toMatchObject([
      { subject: 'nfs://nas.test/export/shop' },
    ]);
  });

  it.each([{ isRollback: true }, failoverClaimContext(undefined)])(
    'are not blocked in the context %j',
    (context) => {
      expect(check(staging, shop, { ...context, before: appWith('staging', {}).record })).toHaveLength(1);
    },
  );
});

it('a record contains no credentials of a volume', () => {
  const volumes = [
    local('cifs', '//anna:horse@nas/shop', 'password=horse'),
    local('davfs', 'https://anna:horse@nas/shop'),
    plugin('rclone', { remote: ':sftp,pass=horse:/shop' }),
  ];
  const records = volumes.map((volume) => appWith('shop', volume).record);
  expect(records.map(({ outside }) => outside?.storage?.length)).toEqual([1, 1, 1]);
  expect(JSON.stringify(records)).not.toContain('horse');
});

describe('a backup that is restored under another name', () => {
  const restore = ({ record }: NamedRecord, existing: NamedRecord[]) =>
    describeRestoredApp({
      app: 'copy',
      backup: { app: 'shop' },
      record,
      records: { readable: existing.map((each) => ({ ...each, index: 1 })), unreadable: [] },
      defaultHost: undefined,
    });

  it.each([
    ['a network share', appWith('shop', NFS), 'media'],
    ['a network share from version 0.3.0', withoutStorage(appWith('shop', NFS)), 'media'],
    ['an external volume', appWith('shop', { external: true, name: 'uploads' }), 'media'],
    ['a host directory', appWith('shop', {}, { mount: { type: 'bind', source: '/srv/m' } }), '/srv/m'],
  ])('gets an empty volume for %s, unless the original is gone', (_, shop, path) => {
    expect(restore(shop, [shop])).toMatchObject({
      settings: { paths: [{ path, use: 'data' }] },
      warnings: [{ reason: 'volume-starts-empty', subject: path }],
    });
    expect(restore(shop, [])).toMatchObject({ settings: { paths: [] }, warnings: [] });
  });
});
