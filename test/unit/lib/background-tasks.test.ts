import { expect, it } from 'vitest';
import { createBackgroundTasks, openLoopHealth } from '../../../src/lib/background-tasks.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

async function failRepeatedly(code: 'internal' | 'unavailable', isClusterHealthy = true) {
  let now = 0;
  const tasks = createBackgroundTasks(
    () => isClusterHealthy,
    () => now,
  );
  const health = await tasks.run('log archive', async () => openLoopHealth());
  for (; now <= 120_000; now += 60_000) health?.failed(new CoveyError(code, 'No space.'));
  return { health, check: () => tasks.check.run(AbortSignal.timeout(1_000)) };
}

it('reports a task that keeps failing by its name, until it succeeds', async () => {
  const { health, check } = await failRepeatedly('internal');
  expect(await check()).toMatchObject({
    state: 'error',
    found: expect.stringContaining('"log archive" keeps failing: No space'),
  });
  health?.succeeded();
  expect(await check()).toMatchObject({ state: 'ok' });
});

it('does not repeat the outage of another node or of Consul', async () => {
  for (const { check } of [await failRepeatedly('unavailable'), await failRepeatedly('internal', false)])
    expect(await check()).toMatchObject({ state: 'ok' });
});
