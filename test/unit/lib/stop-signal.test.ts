import { execa } from 'execa';
import { expect, test } from 'vitest';

/** Runs a program that receives SIGTERM while its child process runs. */
function runProgram(onSignal: string) {
  const script = `
    import { runCommand } from './src/lib/command.ts';
    import { onStopSignal } from './src/lib/stop-signal.ts';
    const stop = new AbortController();
    onStopSignal(() => setImmediate(() => ${onSignal}));
    await runCommand('sh', ['-c', 'kill $PPID; exec sleep 30'], { signal: stop.signal }).catch(({ code }) => console.log(code));`;
  return execa(process.execPath, ['--input-type=module', '--eval', script], { reject: false });
}

test('a process with a running child shuts down cleanly after SIGTERM', async () => {
  expect(await runProgram('stop.abort()')).toMatchObject({ exitCode: 0, stdout: 'cancelled' });
}, 60_000);

test('a second signal terminates the process', async () => {
  expect(await runProgram('process.kill(process.pid)')).toMatchObject({ signal: 'SIGTERM', stdout: '' });
}, 60_000);
