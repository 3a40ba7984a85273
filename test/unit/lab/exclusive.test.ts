import { expect, onTestFinished, test, vi } from 'vitest';
import { exclusive } from '../../../lab/exclusive.ts';

const PLATFORMS = ['linux', 'darwin'] as const;

test.each(PLATFORMS)(
  'on %s, runs jobs one at a time even if one fails, and logs a wait',
  async (platform) => {
    const pretended = vi.spyOn(process, 'platform', 'get').mockReturnValue(platform);
    onTestFinished(() => pretended.mockRestore());
    const name = `covey-test-${process.pid}`;
    const logged: string[] = [];
    let inside = 0;
    const job = (fails: boolean) =>
      exclusive(
        name,
        (line) => logged.push(line),
        undefined,
        async () => {
          inside++;
          expect(inside).toBe(1);
          // Leave time for another job to enter if the lock is broken.
          await new Promise((resolve) => setTimeout(resolve, 10));
          inside--;
          if (fails) throw new Error('on purpose');
          return 'done';
        },
      );
    const results = await Promise.allSettled([job(false), job(true), job(false)]);
    expect(results.map((result) => result.status)).toEqual(['fulfilled', 'rejected', 'fulfilled']);
    expect(logged[0]).toContain('Waiting');
  },
);

test('a waiting job acquires the lock even if it is released just as the job starts waiting', async () => {
  const name = `covey-test-${process.pid}-c`;
  const quick = () =>
    exclusive(
      name,
      () => undefined,
      undefined,
      async () => 'done',
    );
  for (let round = 0; round < 100; round++)
    expect(await Promise.all([quick(), quick(), quick()])).toEqual(['done', 'done', 'done']);
});

test('stops waiting when the signal aborts', async () => {
  const name = `covey-test-${process.pid}-b`;
  const quiet = () => undefined;
  await exclusive(name, quiet, undefined, async () => {
    const waiting = exclusive(name, quiet, AbortSignal.timeout(20), async () => 'never');
    await expect(waiting).rejects.toThrow();
  });
});
