import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { openWatchdog } from '../../../src/lease/watchdog.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { createLogger } from '../../../src/lib/logger.ts';

it('a kill that was reported while no app had a deadline does not stop a new app of that name', async () => {
  const run = await mkdtemp(join(tmpdir(), 'covey-watchdog-'));
  onTestFinished(() => rm(run, { recursive: true }));
  const watchdog = openWatchdog(run, systemClock, createLogger({ level: 'silent' }));
  const reportKill = () => writeFile(join(run, 'watchdog', 'killed.shop'), '1');
  watchdog.setDeadlines([]);
  await reportKill();
  expect(watchdog.takeKilled([])).toEqual([]);
  watchdog.setDeadlines([{ app: 'shop', freezeAt: 8_000, killAt: 17_000 }]);
  expect(watchdog.takeKilled(['shop'])).toEqual([]);
  await reportKill();
  expect(watchdog.takeKilled(['shop'])).toEqual([{ app: 'shop', at: 1 }]);
});
