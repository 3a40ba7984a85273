import { randomFillSync } from 'node:crypto';
import { mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeEach, expect, test } from 'vitest';
import { openUsageHistoryFile } from '../../../../../src/handlers/metrics/usage/history-file.ts';
import { createSeriesStore } from '../../../../../src/handlers/metrics/usage/series-store.ts';
import { DAY_MS } from '../../../../../src/lib/durations.ts';

const VALUES = { a: 1, b: 2, c: 3 };
let directory: string;
let path: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-usage-'));
  path = join(directory, 'history.json');
  const { store, file } = await open();
  store.recordPeaks('shop', VALUES);
  await file.save();
  return () => rm(directory, { recursive: true });
});

async function open({ day = 0, location = directory } = {}) {
  const errors: unknown[] = [];
  const store = createSeriesStore(['a', 'b', 'c'], 10, () => (100 + day) * DAY_MS);
  const file = await openUsageHistoryFile(
    location,
    { store },
    { error: (text: unknown) => void errors.push(text) },
  );
  return { store, file, errors };
}

test('retains an idle entry for a week', async () => {
  await (await open({ day: 6.9 })).file.save();
  expect(new Set((await open()).store.entries.get('shop')?.values)).toEqual(new Set([-1, 1, 2, 3]));
  await (await open({ day: 7 })).file.save();
  expect((await open()).store.entries.size).toBe(0);
});

test.each<[string, (text: string) => string]>([
  ['truncated', (text) => text.slice(0, 50)],
  ['of another format', () => '{"store": 5}'],
  ['damaged inside its values', (text) => text.replace(/("values":".{20}).{4}/, '$1////')],
  ['missing some buckets', (text) => text.replace(/"values":"[^"]+/, '"values":"eJwDAAAAAAE=')],
])('logs and replaces a file that is %s', async (_, damage) => {
  await writeFile(path, damage(await readFile(path, 'utf8')));
  const { store, file, errors } = await open();
  expect([store.entries.size, errors]).toEqual([0, [expect.stringContaining(path)]]);
  await file.save();
  expect((await open()).errors).toEqual([]);
});

test('logs a failed write instead of throwing', async () => {
  const { file, errors } = await open({ location: path });
  errors.length = 0;
  await file.save();
  expect(errors).toEqual([expect.stringContaining(path)]);
});

test('needs at most 8.5 KB per allowed entry, and removes the leftover of an interrupted write', async () => {
  await writeFile(join(directory, '.history.json.1234'), '{');
  const { store, file } = await open();
  for (let index = 0; index < 30; index += 1) store.recordPeaks(String(index).padEnd(450), VALUES);
  for (const { values } of store.entries.values()) randomFillSync(values);
  await file.save();
  expect((await stat(path)).size).toBeLessThan(10 * 8_500);
  expect(await readdir(directory)).toEqual(['history.json']);
});
