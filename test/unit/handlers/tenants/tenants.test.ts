import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { limitsSchema } from '../../../../src/access/people.ts';
import { checkDiskQuota, createTenantDisks } from '../../../../src/handlers/tenants/disk-quota.ts';
import { findConflictingAliases } from '../../../../src/handlers/tenants/managed-networks.ts';

const GIB = 1024 ** 3;
const limits = limitsSchema.parse({ disk: 10 * GIB, images: 2 * GIB });
const logger = { warn: () => undefined };

it.each([
  [{ disk: 8, images: 1 }, 'ok', /volumes and containers of alice use 8 GiB of 10 GiB/],
  [
    { disk: 9.5, images: 1 },
    'warning',
    /^the volumes and containers of alice use 9.5 GiB of 10 GiB on this node$/,
  ],
  [{ disk: 9.5, images: 3 }, 'error', /images of alice use 3 GiB of 2 GiB/],
])("a tenant's usage of %j GiB has the state %s", (use, state, found) => {
  const bytes = { disk: use.disk * GIB, images: use.images * GIB };
  expect(checkDiskQuota('alice', { use: bytes, limits })).toMatchObject({
    state,
    found: expect.stringMatching(found),
  });
});

it('a tenant who is over quota is refused until space is freed, and other tenants are not affected', async () => {
  let size = 3 * GIB;
  const stopping = new AbortController();
  const deps: Parameters<typeof createTenantDisks>[0] = {
    projects: () =>
      new Map([
        ['alice', ['shop', 'blog']],
        ['bob', ['wiki']],
      ]),
    limits: async () => limits,
    containers: () => [],
    // Both of alice's apps use the same image.
    engine: {
      imageSizes: async (name) => new Map(name.endsWith('wiki') ? [] : [['sha256:1', size]]),
      writtenBytes: async () => 0,
    },
    logger,
  };
  const disks = createTenantDisks(deps);
  const { signal } = stopping;
  const running = disks.run(signal);
  const [check] = disks.checks;
  await expect.poll(async () => (await check?.run(signal))?.state).toBe('error');
  expect(disks.measured()).toEqual([
    { tenant: 'alice', diskBytes: 0, imageBytes: 3 * GIB },
    { tenant: 'bob', diskBytes: 0, imageBytes: 0 },
  ]);
  await expect(disks.assertWithinQuota('alice', signal)).rejects.toMatchObject({
    code: 'refused',
    message:
      'Cannot deploy an app of a tenant who is over quota: the images of alice use 3 GiB of 2 GiB on this node.',
  });
  await disks.assertWithinQuota('bob', signal);
  // A tenant without a measurement is measured on demand.
  await expect(createTenantDisks(deps).assertWithinQuota('alice', signal)).rejects.toThrow(
    'use 3 GiB of 2 GiB',
  );
  size = GIB;
  await disks.assertWithinQuota('alice', signal);
  expect((await check?.run(signal))?.state).toBe('ok');
  stopping.abort();
  await running;
});

it('the disk quota counts each writable volume of a tenant once, regardless of its driver', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-tenant-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'data'), randomBytes(300_000));
  const mount = { volume: true, source: directory, writable: true };
  const disks = (project: string, written = 0) =>
    createTenantDisks({
      projects: () => new Map([['alice', ['shop']]]),
      limits: async () => limitsSchema.parse({ disk: 310_000 }),
      containers: () => [
        { project, mounts: [mount, { ...mount, volume: false, source: '/proc' }] },
        { project, mounts: [mount] },
      ],
      engine: { imageSizes: async () => new Map(), writtenBytes: async () => written },
      logger,
    });
  const [signal, more] = [AbortSignal.timeout(10_000), randomBytes(50_000)];
  await disks('shop').assertWithinQuota('alice', signal);
  // Data that containers write to Docker's own disk also counts toward the quota.
  await expect(disks('shop', 20_000).assertWithinQuota('alice', signal)).rejects.toMatchObject({
    code: 'refused',
  });
  await writeFile(join(directory, 'more'), more);
  await expect(disks('shop').assertWithinQuota('alice', signal)).rejects.toMatchObject({ code: 'refused' });
  await disks('blog').assertWithinQuota('alice', signal);
});

it('the disk quota counts a volume that is only mounted read-only, such as a seeded one', async () => {
  const directory = await mkdtemp(join(tmpdir(), 'covey-tenant-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await writeFile(join(directory, 'seed'), randomBytes(300_000));
  const disks = createTenantDisks({
    projects: () => new Map([['alice', ['shop']]]),
    limits: async () => limitsSchema.parse({ disk: 100_000 }),
    containers: () => [{ project: 'shop', mounts: [{ volume: true, source: directory, writable: false }] }],
    engine: { imageSizes: async () => new Map(), writtenBytes: async () => 0 },
    logger,
  });
  await expect(disks.assertWithinQuota('alice', AbortSignal.timeout(10_000))).rejects.toThrow('over quota');
});

it("finds the aliases that conflict with another app's container name, and keeps the others", () => {
  const container = (name: string, project: string, network: string, aliases: string[]) => ({
    id: name,
    name,
    project,
    links: [],
    aliases: { [network]: aliases },
  });
  const ours = container('shop-wordpress-1', 'shop', 'covey-tenant-alice', [
    'shop-wordpress-1',
    'WordPress',
    'web',
  ]);
  const theirs = container('wordpress', 'blog', 'cluster_default', ['wordpress', 'shop-wordpress-1']);
  expect(findConflictingAliases([ours, theirs])).toEqual([
    { container: ours, network: 'covey-tenant-alice', aliases: ['shop-wordpress-1', 'web'] },
  ]);
  expect(findConflictingAliases([ours])).toEqual([]);
});
