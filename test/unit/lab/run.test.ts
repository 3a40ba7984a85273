import { expect, test } from 'vitest';
import { capture, limited, pipe, run, until } from '../../../lab/run.ts';

test('returns the captured output and exit code unchanged, including trailing newlines', async () => {
  const result = await capture(['sh', '-c', 'cat; echo oops >&2; exit 3'], { input: 'in\n\n' });
  expect(result).toEqual({ stdout: 'in\n\n', stderr: 'oops\n', exitCode: 3 });
});

test('reports the output of a failed command, the name of a missing command, and a timeout', async () => {
  await expect(run(['sh', '-c', 'echo reason >&2; exit 2'])).rejects.toThrow(/exited with status 2:\nreason/);
  await expect(run(['no-such-command-here'])).rejects.toThrow(/no-such-command-here/);
  await expect(run(['sleep', '5'], { timeout: 20 })).rejects.toThrow(/timed out after 20 ms/);
});

test('a pipe fails if either of its commands fails', async () => {
  expect(await pipe(['printf', 'a b'], ['tr', 'a-z', 'A-Z'])).toBe('A B');
  await expect(pipe(['sh', '-c', 'echo x; exit 1'], ['cat'])).rejects.toThrow();
  await expect(pipe(['echo', 'x'], ['sh', '-c', 'cat >/dev/null; exit 1'])).rejects.toThrow();
});

test('polling returns the first result, or times out with a description of the condition', async () => {
  let attempts = 0;
  const third = async () => (++attempts === 3 ? 'yes' : undefined);
  expect(await until(third, { timeout: 1000, every: 1, describe: () => '' })).toBe('yes');
  const never = { timeout: 5, every: 1, describe: () => 'the moon' };
  await expect(until(async () => undefined, never)).rejects.toThrow('the moon');
});

test('limited concurrency keeps the order of results, respects the limit and rethrows a failure', async () => {
  let running = 0;
  let maxRunning = 0;
  const job = (n: number) => async () => {
    maxRunning = Math.max(maxRunning, ++running);
    // Leave time for an extra job to start if the limit is broken.
    await new Promise((resolve) => setTimeout(resolve, 5));
    running--;
    return n;
  };
  expect(await limited(2, [1, 2, 3, 4, 5].map(job))).toEqual([1, 2, 3, 4, 5]);
  expect(maxRunning).toBe(2);
  await expect(limited(2, [job(1), () => Promise.reject(new Error('no'))])).rejects.toThrow('no');
});
