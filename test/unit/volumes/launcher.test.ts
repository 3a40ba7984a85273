import { once } from 'node:events';
import { text } from 'node:stream/consumers';
import { afterEach, describe, expect, it } from 'vitest';
import { launchCommand } from '../../../src/volumes/launcher.ts';

let stop = new AbortController();
afterEach(() => {
  stop.abort();
  stop = new AbortController();
});

const launch = (streams: 'stdin' | 'stdout', script: string, args: string[] = [], env = {}) =>
  launchCommand(['sh', '-c', script, 'sh', ...args], { streams, env, label: 'sh', signal: stop.signal });

// The peer reaches the pipes through /proc.
describe.runIf(process.platform === 'linux')('a launched command', () => {
  it('gets its arguments and variables unchanged, and its output can be read after the exit', async () => {
    const args = ['two words', '', 'é\n$HOME'];
    const { pipe, exit } = await launch('stdout', 'printf "[%s]" "$@" "$ONE"', args, { ONE: 'a=b,c' });
    expect(await exit).toEqual({ exitCode: 0, signal: undefined, stderr: '' });
    expect(await text(pipe)).toBe('[two words][][é\n$HOME][a=b,c]');
  });

  it('reuses the launcher, but not the variables of the previous command', async () => {
    const outputs = [];
    for (const env of [{ ONE: '1' }, {}]) {
      const { pipe, exit } = await launch('stdout', 'echo "$PPID:$ONE"', [], env);
      outputs.push((await Promise.all([text(pipe), exit]))[0].trim().split(':'));
    }
    expect(outputs).toEqual([
      [outputs[0][0], '1'],
      [outputs[0][0], ''],
    ]);
  });

  it('reads more input than the pipe holds, and reports its status and the end of its errors', async () => {
    const { pipe, exit } = await launch('stdin', 'seq 100000 >&2; wc -c >&2; exit 3');
    pipe.end(Buffer.alloc(5_000_000));
    expect(await exit).toMatchObject({ exitCode: 3, stderr: expect.stringMatching(/100000\n5000000\n$/) });
  });

  it('is killed by an abort before it sees the end of its input', async () => {
    const { exit } = await launch('stdin', 'read -r line; echo ended >&2');
    stop.abort();
    expect(await exit).toEqual({ exitCode: undefined, signal: 'SIGKILL', stderr: '' });
  });

  it('fails if its program is missing', async () => {
    const options = { streams: 'stdin', env: {}, label: 'missing', signal: stop.signal } as const;
    const { exitCode, stderr } = await (await launchCommand(['covey-missing'], options)).exit;
    expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining('Cannot start covey-missing')]);
  });

  it('fails if its launcher is killed, and the next command gets a new one', async () => {
    const { pipe, exit } = await launch('stdout', 'echo $PPID; exec sleep 60');
    process.kill(Number(await once(pipe, 'data')), 'SIGKILL');
    await expect(exit).rejects.toMatchObject({ code: 'failed', message: expect.stringContaining('SIGKILL') });
    expect(await (await launch('stdout', 'true')).exit).toMatchObject({ exitCode: 0 });
  });
});
