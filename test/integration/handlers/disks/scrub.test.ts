import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, test } from 'vitest';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { advanceScrub, type ScrubOptions } from '../../../../src/handlers/disks/scrub.ts';
import { checkStoreErrors } from '../../../../src/handlers/disks/store-health.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { readBtrfsErrorCounts } from '../../../../src/volumes/filesystem-health.ts';
import { type BtrfsMount, makeBtrfs } from '../../../support/btrfs.ts';
import { dockerTools, unpackDebian13Packages } from '../../../support/docker-tools.ts';
import { writeCorruptFile } from './corruption.ts';

/** The programs that a scrub uses, in the versions of the peer's image, and their libraries. */
const PACKAGES = `base-files btrfs-progs coreutils dash sed libacl1 libblkid1 libc6 libcap2 libgcc-s1
  liblzo2-2 libpcre2-8-0 libselinux1 libudev1 libuuid1 libzstd1 zlib1g`.split(/\s+/);

const name = `covey-test-scrub-${process.pid}`;
const docker = createDockerEngine();
const { signal } = new AbortController();
const WAIT = { timeout: 60_000, interval: 200 };
let store: BtrfsMount;
let results: unknown[];

beforeAll(async () => {
  await dockerTools();
  await unpackDebian13Packages(PACKAGES, async (cwd) => {
    await runCommand('sh', ['-ec', 'tar -c --exclude ./usr/share . | docker import - "$0"', name], { cwd });
  });
});
afterAll(() => docker.untagImage(name));
beforeEach(async () => {
  store = await makeBtrfs('256M');
  results = [];
});
afterEach(async () => {
  await docker.removeContainer(name, { force: true });
  await store.dispose();
});

const advance = (options: Partial<ScrubOptions> = {}) =>
  advanceScrub(
    {
      docker,
      socket: '/var/run/docker.sock',
      name,
      image: name,
      root: store.path,
      progressDirectory: join(store.path, '../progress'),
      bytesPerSecond: 0,
      onFinished: async (result) => void results.push(result),
      ...options,
    },
    signal,
  );

async function scrub(options: Partial<ScrubOptions> = {}): Promise<string> {
  expect(await advance(options)).toBe(false);
  await runCommand('docker', ['wait', name]);
  const output = await docker.logs(name, { lines: 100 });
  expect(await advance(options)).toBe(true);
  return output;
}

test('a scrub finds corruption in a file that nothing reads, and the next scrub confirms its removal', async () => {
  const file = await writeCorruptFile(store);
  const counters = await readBtrfsErrorCounts(store.path, signal);
  expect(await scrub()).toContain('nothing to resume');
  expect(results).toMatchObject([{ damagedBlocks: 1 }]);
  expect([0, 1].map((damaged) => checkStoreErrors(store.path, counters, damaged).state)).toEqual([
    'ok',
    'error',
  ]);

  await rm(file);
  await runCommand('btrfs', ['filesystem', 'sync', store.path]);
  await scrub();
  expect(results.at(-1)).toEqual({ damagedBlocks: 0, wasLimited: true });
  expect(await docker.container(name)).toBeUndefined();
});

test('a scrub is rate-limited, and is resumed after its container was stopped or killed', async () => {
  await runCommand('dd', ['if=/dev/zero', `of=${store.path}/rows`, 'bs=1M', 'count=80', 'conv=fsync']);
  const { stdout } = await runCommand('btrfs', ['filesystem', 'show', store.path]);
  const limit = () =>
    readFile(`/sys/fs/btrfs/${/uuid: (\S+)/.exec(stdout)?.[1]}/devinfo/1/scrub_speed_max`, 'utf8');
  await advance({ bytesPerSecond: 2_000_000 });
  const status = async () => (await docker.exec(name, ['btrfs', 'scrub', 'status', '/store'])).stdout;
  await expect.poll(status, WAIT).toContain('running');
  expect(await limit()).toBe('2000000\n');
  expect(await advance()).toBe(false);

  await docker.stopContainer(name);
  expect((await docker.container(name))?.exitCode).toBe(143);
  expect(await limit()).toBe('0\n');

  // Like a power failure, this leaves a progress file that describes a running scrub.
  await advance({ bytesPerSecond: 2_000_000 });
  await expect.poll(status, WAIT).toContain('running');
  await runCommand('docker', ['kill', name]);
  await runCommand('docker', ['wait', name]);
  expect(await scrub()).not.toContain('nothing to resume');
  expect(results).toEqual([{ damagedBlocks: 0, wasLimited: true }]);
});

test('a scrub that cannot run fails with the output of btrfs, and records no result', async () => {
  const root = join(store.path, '../other');
  await runCommand('mount', ['--mkdir', '-t', 'tmpfs', 'tmpfs', root]);
  await expect(scrub({ root }).finally(() => runCommand('umount', [root]))).rejects.toThrow(/not a btrfs/i);
  expect(results).toEqual([]);
});
