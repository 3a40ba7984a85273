import { mkdir, readFile, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import { sleep } from '../../../src/lib/sleep.ts';
import { syncFilesystem } from '../../../src/volumes/btrfs.ts';
import { createStoreProbe, type StoreCondition } from '../../../src/volumes/store-probe.ts';
import { type BtrfsMount, makeBtrfs, whileWritesHang } from '../../support/btrfs.ts';

const POLL = { interval: 100, timeout: 20_000 };
const IO_THREADS = 4;

/** Contains the image file of `disk`, so that freezing it stalls that disk's device. */
let host: BtrfsMount;
let disk: BtrfsMount;

vi.setConfig({ testTimeout: 60_000, hookTimeout: 60_000 });
beforeAll(async () => {
  host = await makeBtrfs('1G');
  disk = await makeBtrfs('512M', host.path);
});
afterAll(async () => {
  await disk.dispose();
  await host.dispose();
});

/** Returns a probe whose first call has completed. */
async function startProbe(root = disk.path): Promise<() => StoreCondition> {
  const finished = new AbortController();
  onTestFinished(() => finished.abort());
  const probe = createStoreProbe(
    root,
    { warn: (message: unknown) => expect.fail(`${message}`) },
    finished.signal,
  );
  probe();
  await expect.poll(() => sampled(probe), POLL).toEqual(['working']);
  return probe;
}

/** Returns the distinct results of several calls, which are spaced like those of the peer. */
async function sampled(probe: () => StoreCondition): Promise<StoreCondition[]> {
  const results = new Set<StoreCondition>();
  for (let call = 0; call < 4; call++) {
    await sleep(100);
    results.add(probe());
  }
  return [...results];
}

it('writes nothing to an idle disk', async () => {
  const { stdout } = await runCommand('findmnt', ['--noheadings', '--output', 'SOURCE', disk.path]);
  const counters = () => readFile(`/sys/class/block/${path.basename(stdout)}/stat`, 'utf8');
  await startProbe();
  await syncFilesystem(disk.path);
  const before = await counters();
  await startProbe();
  await syncFilesystem(disk.path);
  const writesIn = (text: string) => text.trim().split(/\s+/)[6];
  expect(writesIn(await counters())).toBe(writesIn(before));
});

it('reports a frozen store while its writes block all I/O threads, and then its recovery', async () => {
  const probe = await startProbe();
  const writes = await whileWritesHang(disk.path, async () => {
    const blocked = Array.from({ length: IO_THREADS }, (_, index) => mkdir(path.join(disk.path, `${index}`)));
    await expect.poll(() => sampled(probe), POLL).toEqual(['stalled']);
    return blocked;
  });
  await Promise.all(writes);
  await expect.poll(probe, POLL).toBe('working');
});

it('reports a device that completes no write', async () => {
  const probe = await startProbe();
  const { write } = await whileWritesHang(host.path, async () => {
    const blocked = writeFile(path.join(disk.path, 'row'), Buffer.alloc(65_536), { flush: true });
    await expect.poll(() => sampled(probe), POLL).toEqual(['stalled']);
    return { write: blocked };
  });
  await write;
  await expect.poll(probe, POLL).toBe('working');
});

it('reports a store that has turned read-only', async () => {
  const failing = await makeBtrfs();
  onTestFinished(failing.dispose);
  const probe = await startProbe(failing.path);
  await failing.failWrites();
  await writeFile(path.join(failing.path, 'last'), '');
  await expect(syncFilesystem(failing.path)).rejects.toThrow();
  await expect.poll(probe, POLL).toBe('read-only');
});
