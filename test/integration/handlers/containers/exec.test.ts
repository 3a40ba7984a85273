import { createHash, randomBytes } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { describe, expect, test, vi } from 'vitest';
import { runCommand } from '../../../../src/lib/command.ts';
import { app, startContainer, useNodes } from './app-nodes.ts';
import {
  collectOutput,
  inputOf,
  openInputOf,
  readUntil,
  SLEEP_SCRIPT,
  sh,
  startExecCluster,
  stdin,
} from './exec-nodes.ts';

useNodes();

test('runs a command on the master through another node, returns its exit code, and logs no input or variables', async () => {
  await startContainer('node2', 'web', SLEEP_SCRIPT);
  const { run, logged } = await startExecCluster();
  expect(await run({ argv: sh('echo out; echo "$1" >&2; exit 3', 'a  b; $HOME') })).toEqual({
    stdout: 'out\n',
    stderr: 'a  b; $HOME\n',
    exitCode: 3,
  });
  expect(await run({ argv: ['/bin/cat'] }, inputOf(stdin('secret'), stdin(' words')))).toEqual({
    stdout: 'secret words',
    stderr: '',
    exitCode: 0,
  });
  const environment = ['A=b c', 'EMPTY='];
  expect((await run({ argv: sh('echo "$A-$EMPTY"'), environment, user: '7:8' })).stdout).toBe('b c-\n');
  const { exitCode, ...missingProgram } = await run({ argv: ['nope'] });
  // The exit code depends on the Docker version.
  expect([126, 127]).toContain(exitCode);
  expect(missingProgram.stdout).toContain('executable file not found');
  const [first, second] = logged.map((line) => JSON.parse(line));
  expect(first).toMatchObject({
    node: 'node1',
    app,
    caller: 'alice',
    on: 'node2',
    argv: sh('echo out; echo "$1" >&2; exit 3', 'a  b; $HOME'),
  });
  expect(second).toMatchObject({
    node: 'node2',
    app,
    from: 'node1',
    container: expect.stringContaining('-web-'),
  });
  expect(logged.join()).not.toMatch(/secret|b c/);
});

test('runs a command on the requested node only if that node runs services of the app', async () => {
  const [onNode1] = [
    await startContainer('node1', 'web', SLEEP_SCRIPT),
    await startContainer('node2', 'web', SLEEP_SCRIPT),
  ];
  const { run, set, logged } = await startExecCluster();
  const start = { argv: sh('exit 0'), node: 'node1' };
  await expect(run(start)).rejects.toMatchObject({
    code: 'refused',
    message: `${app} runs no services on node1.`,
    hint: "Choose one of the app's nodes: node2.",
  });
  set('node2', ['node2', 'node1']);
  expect(await run(start)).toMatchObject({ exitCode: 0 });
  expect(logged.map((line) => JSON.parse(line))).toMatchObject([
    { node: 'node1', on: 'node1' },
    { node: 'node1', container: onNode1 },
  ]);
});

test('returns the exit code of a command that does not read its input', async () => {
  await startContainer('node2', 'web', SLEEP_SCRIPT);
  const { run } = await startExecCluster();
  const endlessInput = async function* (finished: AbortSignal) {
    while (!finished.aborted) yield { stdin: Buffer.alloc(64 * 1024) };
  };
  expect(await run({ argv: sh('exit 5') }, endlessInput)).toMatchObject({ exitCode: 5 });
  // This command closes its output before it exits.
  expect(await run({ argv: sh('exec >&- 2>&-; sleep 0.5; exit 6') }, openInputOf())).toMatchObject({
    exitCode: 6,
  });
});

test('streams megabytes of binary data in both directions with backpressure', async () => {
  await startContainer('node2', 'web', SLEEP_SCRIPT);
  const { open } = await startExecCluster();
  const CHUNKS = 512;
  const chunk = randomBytes(64 * 1024);
  const sentHash = createHash('sha256');
  let sent = 0;
  const outputs = open({ argv: ['/bin/cat'] }, async function* () {
    for (; sent < CHUNKS; sent++) {
      sentHash.update(chunk);
      yield { stdin: chunk };
    }
  });
  const hash = createHash('sha256');
  const first = await outputs.next();
  if (first.value?.stdout) hash.update(first.value.stdout);
  // The delay is intended: nothing is read, and without backpressure all input would be sent by
  // now.
  await pause(1_500);
  expect(sent).toBeLessThan(CHUNKS * 0.75);
  let exitCode: number | undefined;
  for await (const output of outputs) {
    if (output.stdout) hash.update(output.stdout);
    if (output.output === 'exitCode') exitCode = output.exitCode;
  }
  expect(exitCode).toBe(0);
  expect(hash.digest('hex')).toBe(sentHash.digest('hex'));
});

test('passes the terminal size, resizes and keystrokes to a command with a TTY', async () => {
  await startContainer('node2', 'web', SLEEP_SCRIPT, ['--volume', '/bin/stty:/bin/stty:ro']);
  const { open } = await startExecCluster();
  const typed = Promise.withResolvers<void>();
  const outputs = open(
    { argv: ['/bin/sh'], tty: true, size: { rows: 33, columns: 111 } },
    async function* () {
      yield stdin('stty size\n');
      await typed.promise;
      yield { resize: { rows: 44, columns: 122 } };
      yield stdin('stty size; exit 4\n');
      await new Promise(() => undefined);
    },
  );
  await readUntil(outputs, '33 111');
  typed.resolve();
  const { stdout, exitCode } = await collectOutput(outputs);
  expect(stdout).toContain('44 122\r\n');
  expect(exitCode).toBe(4);
});

const processes = async (name: string) =>
  (await runCommand('docker', ['top', name, '-o', 'pid,args'])).stdout;

describe('cancelling the call', () => {
  test.each([
    ['stops a command that reads stdin', { argv: ['/bin/cat'] }, '/bin/cat'],
    ['hangs up an interactive shell', { argv: ['/bin/sh', '-i'], tty: true }, '/bin/sh -i'],
    ['interrupts a command that runs on a terminal', { argv: ['/bin/sleep', '555'], tty: true }, 'sleep 555'],
  ])('%s', async (_, start, process) => {
    const name = await startContainer('node2', 'web', SLEEP_SCRIPT);
    const { open } = await startExecCluster();
    const controller = new AbortController();
    const running = collectOutput(open(start, openInputOf(), controller.signal));
    await vi.waitFor(async () => expect(await processes(name)).toContain(process), 20_000);
    controller.abort();
    await expect(running).rejects.toMatchObject({ code: 'cancelled' });
    await vi.waitFor(async () => expect(await processes(name)).not.toContain(process), 20_000);
  });
});
