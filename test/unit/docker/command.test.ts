import { readFile } from 'node:fs/promises';
import { describe, expect, it } from 'vitest';
import { feedCommand, runCommand } from '../../../src/lib/command.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/** Whether the process is running. A zombie is treated as exited. */
async function isRunning(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => null); // The process has exited.
  return stat !== null && stat.slice(stat.lastIndexOf(')') + 2)[0] !== 'Z';
}

describe('run', () => {
  it('returns the output and the exit code', async () => {
    expect(await runCommand('sh', ['-c', 'echo out; echo err >&2'])).toEqual({
      exitCode: 0,
      stdout: 'out',
      stderr: 'err',
    });
    expect((await runCommand('sh', ['-c', 'exit 3'], { accept: [0, 3] })).exitCode).toBe(3);
    expect((await runCommand('cat', [], { input: 'fed' })).stdout).toBe('fed');
  });

  it('does not pass its own environment to the command', async () => {
    const { stdout } = await runCommand('env', [], { env: { ONLY: 'this' } });
    expect(
      stdout
        .split('\n')
        .map((line) => line.split('=')[0])
        .sort(),
    ).toEqual(['HOME', 'LANG', 'ONLY', 'PATH']);
  });

  it('streams output lines, including those that end in a carriage return', async () => {
    const lines: string[] = [];
    await runCommand('printf', ['10%%\\r20%%\\rdone\\n\\nend'], { onLine: (line) => lines.push(line) });
    expect(lines).toEqual(['10%', '20%', 'done', 'end']);
  });

  it.each([[undefined], [() => undefined]])(
    'includes the redacted output of a failing command in the error',
    async (onLine) => {
      const failing = runCommand('sh', ['-c', 'echo secret: no such thing >&2; exit 4'], {
        onLine,
        redact: (text) => text.replace('secret', '***'),
      });
      await expect(failing).rejects.toMatchObject({
        code: 'failed',
        message: 'sh -c exited with 4.\n    ***: no such thing',
      });
    },
  );

  it('reports the signal that killed a command', async () => {
    await expect(runCommand('sh', ['-c', 'kill -9 $$'])).rejects.toMatchObject({
      code: 'failed',
      message: 'sh -c was ended by SIGKILL. There was no output.',
    });
  });

  it('reports a missing program as unavailable, and names a missing directory', async () => {
    await expect(runCommand('no-such-program', [])).rejects.toMatchObject({
      code: 'unavailable',
      message: 'no-such-program is not installed on this node.',
    });
    await expect(runCommand('no-such-program', [], { onLine: () => undefined })).rejects.toMatchObject({
      code: 'unavailable',
    });
    await expect(runCommand('true', [], { cwd: '/no/such/folder' })).rejects.toMatchObject({
      message: expect.stringContaining('/no/such/folder'),
    });
  });

  it('terminates the child processes on an abort', async () => {
    const controller = new AbortController();
    const pids: number[] = [];
    const running = runCommand('sh', ['-c', 'sleep 60 & echo $!; echo $$; wait'], {
      signal: controller.signal,
      onLine: (line) => {
        pids.push(Number(line));
        if (pids.length === 2) controller.abort(new CoveyError('locked', 'the lock is gone'));
      },
    });
    await expect(running).rejects.toMatchObject({ code: 'locked', message: 'the lock is gone' });
    expect(pids.length).toBe(2);
    for (const pid of pids) await expect.poll(() => isRunning(pid)).toBe(false);
  });

  it('times out, and does not start if the signal is already aborted', async () => {
    await expect(runCommand('sleep', ['60'], { timeoutMs: 50 })).rejects.toMatchObject({
      code: 'timeout',
      message: 'sleep 60 timed out after 0.05 s.',
    });
    await expect(runCommand('sleep', ['60'], { signal: AbortSignal.timeout(20) })).rejects.toMatchObject({
      code: 'timeout',
      message: 'sleep 60 timed out.',
    });
    await expect(runCommand('true', [], { signal: AbortSignal.abort() })).rejects.toMatchObject({
      code: 'cancelled',
      message: 'true was cancelled.',
    });
  });
});

describe('feed', () => {
  async function* endless() {
    for (;;) yield Buffer.alloc(100_000, 'a');
  }
  const options = { signal: AbortSignal.timeout(20_000), label: 'head' };

  it('fails if the command exits before the end of its input, unless the input is self-delimiting', async () => {
    await expect(feedCommand('head', ['-c', '3'], endless(), options)).rejects.toThrow();
    await feedCommand('head', ['-c', '3'], endless(), { ...options, isSelfDelimiting: true });
    const failing = feedCommand('sh', ['-c', 'echo why >&2; exit 3'], endless(), {
      ...options,
      isSelfDelimiting: true,
    });
    await expect(failing).rejects.toThrow('head exited with 3.\n    why');
  });
});
