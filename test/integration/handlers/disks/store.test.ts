import { randomBytes } from 'node:crypto';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Registry } from 'prom-client';
import { afterEach, expect, test, vi } from 'vitest';
import { disksFeature } from '../../../../src/handlers/disks/feature.ts';
import { checkStoreMetadata } from '../../../../src/handlers/disks/store-health.ts';
import { balanceStore, canBalanceDuringSend } from '../../../../src/handlers/disks/tasks.ts';
import { registerNodeGauges, type ScrapeState } from '../../../../src/handlers/metrics/node-gauges.ts';
import { findingProblems } from '../../../../src/handlers/status/status.ts';
import { runChecks } from '../../../../src/lib/check.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { readBtrfsAllocation } from '../../../../src/volumes/filesystem-health.ts';
import { type BtrfsMount, makeBtrfs } from '../../../support/btrfs.ts';
import { fakeCore } from '../../../support/fake-core.ts';
import { writeCorruptFile } from './corruption.ts';

const { signal } = new AbortController();
let store: BtrfsMount | undefined;
afterEach(async () => {
  vi.unstubAllEnvs();
  await store?.dispose();
  store = undefined;
});

test('a checksum error appears in status and metrics until the counters are reset', async () => {
  store = await makeBtrfs('256M');
  const { periodicChecks = [], diskState } = await disksFeature(fakeCore(store.path));
  const problems = async () =>
    findingProblems([{ name: 'n1', reachable: true, findings: await runChecks(periodicChecks, signal) }]);
  expect(await problems()).toEqual([]);

  await expect(readFile(await writeCorruptFile(store))).rejects.toMatchObject({ code: 'EIO' });
  expect(await problems()).toMatchObject([
    { reason: 'check-failed', message: expect.stringContaining('checksum errors') },
  ]);
  const registry = new Registry();
  registerNodeGauges(registry, () => ({ disks: diskState() }) as ScrapeState);
  expect(await registry.getSingleMetricAsString('covey_store_errors')).toMatch(/type="corruption"} [1-9]/);
  expect(await registry.getSingleMetricAsString('covey_store_metadata_free_bytes')).toMatch(
    /_bytes \d{8,9}$/,
  );

  await runCommand('btrfs', ['device', 'stats', '--reset', store.path]);
  expect(await problems()).toEqual([]);
});

test.each([
  [undefined, 'disk maintenance is off'],
  ['0', 'disk maintenance is off'],
  ['1', 'images: not yet run, build-cache: not yet run'],
])('with ON_COVEY_NODE=%s, the doctor reports "%s"', async (value, expected) => {
  vi.stubEnv('ON_COVEY_NODE', value);
  store = await makeBtrfs('256M');
  const { periodicChecks = [] } = await disksFeature(fakeCore(store.path));
  expect((await runChecks(periodicChecks, signal)).at(-1)?.found).toContain(expected);
});

test('a balance frees space for metadata, and incremental transfers work during and after it', async () => {
  store = await makeBtrfs('2G');
  const { path } = store;
  const shell = (script: string) => runCommand('bash', ['-eo', 'pipefail', '-c', script], { cwd: path });
  const allocation = () => shell('btrfs filesystem sync .').then(() => readBtrfsAllocation(path, signal));
  await mkdir(join(path, 'filler'));
  await shell('mkdir received; btrfs subvolume create volume; head -c 2M /dev/urandom > volume/old');
  await shell('btrfs subvolume snapshot -r volume first');
  // Allocate all space to data chunks, and then leave each of them mostly empty.
  await shell('i=1000; while fallocate -l 16M filler/$i; do i=$((i + 1)); done');
  for (const name of await readdir(join(path, 'filler')))
    if (Number(name) % 6 !== 0) await rm(join(path, 'filler', name));
  const before = await allocation();
  expect(checkStoreMetadata(before).state).toBe('warning');
  expect(checkStoreMetadata({ ...before, metadataFree: 1e6 }).state).toBe('error');

  expect(await balanceStore(path, () => true, signal)).toBe(false);
  await Promise.all([
    balanceStore(path, () => false, signal),
    shell('btrfs send first | btrfs receive received'),
  ]);
  const after = await allocation();
  expect(after.unallocated - before.unallocated).toBeGreaterThan(300e6);
  expect(checkStoreMetadata(after).state).toBe('ok');

  await writeFile(join(path, 'volume/new'), randomBytes(100_000));
  await shell(
    'btrfs subvolume snapshot -r volume second; btrfs send -p first second | btrfs receive received',
  );
  expect((await shell('diff -r volume received/second')).exitCode).toBe(0);
});

test('only Linux 5.17 and later can balance during a send', () => {
  const kernels = ['4.19.0', '5.15.0-91-generic', '5.17-rc1', '6.1.0-18-amd64'];
  expect(kernels.map((kernel) => canBalanceDuringSend(kernel))).toEqual([false, false, true, true]);
});
