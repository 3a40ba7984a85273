import { join } from 'node:path';
import { run } from '../../lab/run.ts';
import { markdown } from '../markdown.ts';
import { median } from '../statistics.ts';
import type { StoreApp } from './apps.ts';
import { DISK_TITLES } from './disks.ts';

export interface StoreRounds {
  rounds: number;
  seconds: number;
}

/** The snapshots of an hour, at one per 30 s. */
const SNAPSHOTS_PER_HOUR = 120;
/** Retention keeps all snapshots of the last 5 minutes, and one per 5 minutes before that. */
const SNAPSHOTS_PER_5_MINUTES = 10;
const COLD_READ_ROUNDS = 3;

/** Returns the apps in the order for a round. Each round starts with another one. */
const rotated = <T>(items: readonly T[], round: number): T[] => [
  ...items.slice(round % items.length),
  ...items.slice(0, round % items.length),
];

/** Returns the median and the range of the ratios within a round. */
function formatRatios(values: readonly number[], baseline: readonly number[]): string {
  const ratios = values.map((each, round) => each / (baseline[round] ?? Number.NaN));
  return `${median(ratios).toFixed(2)} (${Math.min(...ratios).toFixed(2)} to ${Math.max(...ratios).toFixed(2)})`;
}

/** Runs each load on all apps in alternating rounds, and returns a table. The first app is the baseline. */
export async function compareLoads(
  apps: readonly StoreApp[],
  { rounds, seconds }: StoreRounds,
): Promise<string> {
  const rows: string[][] = [];
  for (const load of Object.keys(apps[0]?.loads ?? {})) {
    const results = apps.map((app) => ({ app, rates: [] as number[], kib: [] as number[] }));
    for (const { loads } of apps) await loads[load]?.(1); // Warms up caches and worker processes.
    for (let round = 0; round < rounds; round++)
      for (const { app, rates, kib } of rotated(results, round)) {
        await app.disk.snapshot();
        const before = await app.disk.flush();
        const { count = 0, perSecond = 0 } = (await app.loads[load]?.(seconds)) ?? {};
        kib.push(((await app.disk.flush()) - before) / 1024 / count);
        rates.push(perSecond);
      }
    const defaultKib = results.find(({ app }) => app.disk.kind === 'dup')?.kib ?? [];
    for (const { app, rates, kib } of results)
      rows.push([
        `${load}: ${DISK_TITLES[app.disk.kind]}`,
        median(rates).toFixed(0),
        formatRatios(rates, results[0]?.rates ?? []),
        median(kib).toFixed(0),
        // A load that only reads has no meaningful ratio.
        median(defaultKib) < 1 ? '' : formatRatios(kib, defaultKib),
      ]);
  }
  return markdown(
    ['Load', 'Per second', 'To the Docker volume', 'KiB written each', 'To the default store'],
    rows,
  );
}

/** Applies the writes, checkpoints, snapshots and purges of an hour, without the pauses between them. */
export async function ageByAnHour(app: StoreApp): Promise<void> {
  let expiring: (() => Promise<void>)[] = [];
  let recent: (() => Promise<void>)[] = [];
  for (let number = 1; number <= SNAPSHOTS_PER_HOUR; number++) {
    await app.writeInterval();
    recent.push(await app.disk.snapshot());
    if (number % SNAPSHOTS_PER_5_MINUTES !== 0) continue;
    await app.checkpoint?.();
    for (const deleteSnapshot of expiring) await deleteSnapshot();
    expiring = recent.slice(1);
    recent = [];
  }
}

/** Returns the MiB of the files that are in the page cache. */
async function cachedMib(files: readonly string[]): Promise<string> {
  if (files.length === 0) return '';
  const lines = (await run(['fincore', '--bytes', '--noheadings', '--output=RES', ...files])).split('\n');
  return (lines.reduce((sum, line) => sum + Number(line), 0) / 1024 ** 2).toFixed(0);
}

/**
 * Returns a table of the page cache that PostgreSQL's large files and the disk's image use after the loads, and after a
 * read of those files with an empty cache. It also has the duration of that read.
 */
export async function comparePageCache(apps: readonly StoreApp[]): Promise<string> {
  const rows: string[][] = [];
  for (const { disk, database, checkpoint } of apps) {
    await checkpoint?.();
    await disk.flush();
    const files = (await run(['find', join(database, 'base'), '-type', 'f', '-size', '+1M'])).split('\n');
    const images = disk.image === undefined ? [] : [disk.image];
    const afterLoads = await cachedMib(images);
    const durations: number[] = [];
    for (let round = 0; round < COLD_READ_ROUNDS; round++) {
      for (const file of [...files, ...images]) await run(['dd', `if=${file}`, 'iflag=nocache', 'count=0']);
      const startedAt = performance.now();
      await run(['sh', '-c', 'cat "$@" > /dev/null', 'sh', ...files]);
      durations.push(performance.now() - startedAt);
    }
    const afterRead = [await cachedMib(files), await cachedMib(images)];
    rows.push([DISK_TITLES[disk.kind], afterLoads, median(durations).toFixed(0), ...afterRead]);
  }
  const head = [
    'Disk',
    'Image after the loads (MiB)',
    'Cold read (ms)',
    'Tables after it (MiB)',
    'Image after it (MiB)',
  ];
  return markdown(head, rows);
}
