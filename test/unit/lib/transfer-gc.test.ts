import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { runCommand } from '../../../src/lib/command.ts';
import {
  COLLECTION_INTERVAL_BYTES,
  createTransferGc,
  RAISED_LIMIT_DURATION_MS,
} from '../../../src/lib/transfer-gc.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function setUp() {
  const collector = { collectYoungGeneration: vi.fn(), setGrowthPercent: vi.fn() };
  return { ...collector, count: createTransferGc(collector) };
}

it('a transfer below the interval leaves the garbage collector alone', () => {
  const { count, collectYoungGeneration, setGrowthPercent } = setUp();
  count(COLLECTION_INTERVAL_BYTES - 1);
  expect(collectYoungGeneration).not.toHaveBeenCalled();
  expect(setGrowthPercent).not.toHaveBeenCalled();
});

it('a transfer causes one collection of the young generation per interval', () => {
  const { count, collectYoungGeneration } = setUp();
  for (let index = 0; index < 11; index++) count(COLLECTION_INTERVAL_BYTES / 4);
  expect(collectYoungGeneration).toHaveBeenCalledTimes(2);
});

it('the limit of the heap is raised only while a transfer runs', () => {
  const { count, setGrowthPercent } = setUp();
  for (let index = 0; index < 3; index++) {
    count(COLLECTION_INTERVAL_BYTES);
    vi.advanceTimersByTime(RAISED_LIMIT_DURATION_MS - 1);
  }
  expect(setGrowthPercent.mock.calls).toEqual([[200]]);
  vi.advanceTimersByTime(1);
  count(COLLECTION_INTERVAL_BYTES);
  expect(setGrowthPercent.mock.calls).toEqual([[200], [100], [200]]);
});

it('Node.js accepts the options and provides the collector without command-line options', async () => {
  vi.useRealTimers();
  const module = new URL('../../../src/lib/transfer-gc.ts', import.meta.url);
  const script = `const { createTransferGc } = await import(${JSON.stringify(module)});
createTransferGc()(${COLLECTION_INTERVAL_BYTES});`;
  const args = ['--trace-gc', '--input-type=module', '--eval', script];
  const { stdout, stderr } = await runCommand(process.execPath, args);
  expect(stdout).toMatch(/Scavenge.*testing/);
  expect(stderr).toBe('');
}, 60_000);
