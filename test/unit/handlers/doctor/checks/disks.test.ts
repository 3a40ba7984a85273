import { describe, expect, it } from 'vitest';
import {
  checkBlockedVolumes,
  checkHostDisk,
  checkStoreLeftovers,
  checkStoreSpace,
  checkStoreSubvolume,
  checkVolumeStore,
  hostDiskChecks,
} from '../../../../../src/handlers/doctor/checks/disks.ts';

const root = '/var/lib/buttervolume';
const GIB = 1024 ** 3;

describe('the volume store checks', () => {
  it.each([
    [undefined, false, 'error', 'does not exist', 'node/install.sh'],
    [{ btrfs: false }, true, 'error', 'is not on a BTRFS', 'node/install.sh'],
    [{ btrfs: true }, false, 'error', 'is read-only', `mount -o remount,rw ${root}`],
    [{ btrfs: true }, true, 'ok', 'is writable', ''],
  ] as const)(
    'rate the file system %j with writable=%j as %s',
    (filesystem, writable, state, found, hint) => {
      const finding = checkVolumeStore(root, filesystem, writable);
      expect(finding).toMatchObject({ state, found: expect.stringContaining(found) });
      expect(finding.hint).toContain(hint);
    },
  );

  it.each([
    [10 * GIB, 100 * GIB, 'ok'],
    [10 * GIB - 1, 100 * GIB, 'warning'],
    [2 * GIB, 100 * GIB, 'warning'],
    [2 * GIB - 1, 100 * GIB, 'error'],
    [GIB, 2 * GIB, 'ok'],
    [GIB - 1, 2 * GIB, 'error'],
    [0, 0, 'error'],
  ])('rate %i of %i bytes free as %s', (free, size, state) => {
    expect(checkStoreSpace({ free, size }).state).toBe(state);
  });

  it('report the free space, with a hint about which snapshots to keep', () => {
    expect(checkStoreSpace({ free: 3 * GIB, size: 40 * GIB })).toEqual({
      state: 'warning',
      found: '3 GiB of 40 GiB are free (8 %)',
      hint: expect.stringMatching(/Keep the newest snapshot.*"@\+".*only copy/),
    });
  });

  it('warn if the store is a plain directory, which cannot receive increments', () => {
    expect(checkStoreSubvolume(root, true).state).toBe('ok');
    expect(checkStoreSubvolume(root, false)).toMatchObject({
      state: 'warning',
      hint: expect.stringContaining(`btrfs subvolume create ${root}`),
    });
  });

  it('name the leftover that blocks a volume', () => {
    expect(checkBlockedVolumes([]).state).toBe('ok');
    expect(checkBlockedVolumes([{ volume: 'db', path: '/s/.old@db', error: 'busy' }])).toEqual({
      state: 'error',
      found: '/s/.old@db blocks volume db: busy',
      hint: expect.stringContaining('btrfs subvolume delete'),
    });
  });

  it('name leftovers, with the cleanup command for each kind', () => {
    expect(checkStoreLeftovers(root, []).state).toBe('ok');
    expect(checkStoreLeftovers(root, [`${root}/snapshots/.incoming-1`])).toEqual({
      state: 'warning',
      found: 'leftovers from interrupted transfers: .incoming-1',
      hint: 'Run `docker restart covey-peer`. The peer removes the leftovers at startup, or logs why it cannot.',
    });
    expect(checkStoreLeftovers(root, [`${root}/snapshots/a@1`]).hint).toBe(
      `Copy out any files that you need, then run \`btrfs subvolume delete ${root}/snapshots/a@1\`.`,
    );
  });
});

const disk = { directory: '/deploy', size: 100 * GIB, free: 50 * GIB, files: 1_000, freeFiles: 500 };

it.each([
  [{}, 'ok', '50 GiB of 100 GiB are free on the disk of /deploy (50 %)'],
  [{ free: 15 * GIB }, 'ok', '15 %'],
  [{ free: 15 * GIB - 1 }, 'warning', '14 %'],
  [{ free: 5 * GIB - 1 }, 'error', '4 %'],
  [{ size: 2 * GIB, free: GIB / 2 - 1 }, 'error', '512 MiB of 2 GiB'],
  [{ size: 0, free: 0 }, 'error', '0 B of 0 B'],
  // An image with many small files uses up the inodes first.
  [{ freeFiles: 149 }, 'warning', 'the disk of /deploy has 149 free inodes (14 %)'],
  [{ freeFiles: 0 }, 'error', '0 free inodes'],
  // BTRFS has no inode limit.
  [{ files: 0, freeFiles: 0 }, 'ok', '50 %'],
])('rates a host disk with %j as %s', (change, state, found) => {
  expect(checkHostDisk({ ...disk, ...change })).toMatchObject({
    state,
    found: expect.stringContaining(found),
  });
});

it('reports only the full one of several host disks', async () => {
  const [check] = hostDiskChecks(async () => [disk, { ...disk, directory: '/var/lib/covey', free: 0 }]);
  expect(await check?.run(new AbortController().signal)).toMatchObject({
    state: 'error',
    found: '0 B of 100 GiB are free on the disk of /var/lib/covey (0 %)',
  });
});

it('a small store is an error, except on a witness that has not filled it', () => {
  const small = { size: 256 * 2 ** 20, free: 170 * 2 ** 20 };
  expect(checkStoreSpace(small).state).toBe('error');
  expect(checkStoreSpace(small, true).state).toBe('ok');
  expect(checkStoreSpace({ ...small, free: 0 }, true).state).toBe('error');
});
