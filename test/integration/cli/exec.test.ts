import { once } from 'node:events';
import { execa } from 'execa';
import { expect, test } from 'vitest';
import type { ExecInput__Output as ExecInput } from '../../../src/generated/covey/v1/ExecInput.ts';
import type { ExecOutput } from '../../../src/generated/covey/v1/ExecOutput.ts';
import { cliPath } from '../../support/built-package.ts';
import { certificates, covey, peerArgs, startFakePeer, useCertificates } from './run-cli.ts';

useCertificates();

const bytes = (text: string) => Buffer.from(text);

/** Starts a peer whose command sends `first`, echoes its input and exits with 7. */
async function startEchoPeer(first: ExecOutput[] = []) {
  const inputs: ExecInput[] = [];
  const served = await startFakePeer({
    async *Exec(requests) {
      yield* first;
      for await (const input of requests) {
        inputs.push(input);
        if (input.stdin) yield { stdout: input.stdin };
        if (`${input.stdin}`.includes('q')) break;
      }
      yield { exitCode: 7 };
    },
  });
  return { inputs, peer: peerArgs(served) };
}

const execaOptions = (overrides: object) => ({
  env: { PATH: '/usr/bin:/bin', COVEY_TLS_DIR: certificates.dir('alice'), TERM: 'xterm' },
  extendEnv: false,
  reject: false as const,
  timeout: 20_000,
  ...overrides,
});

test('passes through the input, output, error output and exit status of the command', async () => {
  const { peer, inputs } = await startEchoPeer([{ stderr: bytes('oh') }]);
  const options = ['--container', 'c', '--node', 'n2', '-e', 'A=b', '-e', 'C=', '-u', '1:2'];
  const input = Buffer.from([...bytes('one\n'), 0xff, 0x00]);
  const done = await execa(
    process.execPath,
    [cliPath, 'exec', 'shop', ...options, ...peer, '--', 'ls', '-l', '--json'],
    { ...execaOptions({ input }), encoding: 'buffer' },
  );
  expect(done.exitCode).toBe(7);
  expect(Buffer.from(done.stdout)).toEqual(input);
  expect(Buffer.from(done.stderr).toString()).toBe('oh');
  expect(inputs[0]?.start).toEqual({
    app: 'shop',
    service: '',
    container: 'c',
    argv: ['ls', '-l', '--json'],
    tty: false,
    environment: ['A=b', 'C='],
    user: '1:2',
    size: null,
    node: 'n2',
  });
});

test('exits when the command does, even if standard input is still open', async () => {
  const served = await startFakePeer({
    async *Exec() {
      yield { exitCode: 0 };
    },
  });
  const running = execa(process.execPath, [cliPath, 'exec', 'shop', ...peerArgs(served), '--', 'true'], {
    ...execaOptions({}),
    stdin: 'pipe',
  });
  expect(await running).toMatchObject({ exitCode: 0, stdout: '' });
});

test('--json does not split a character across lines, and prints the exit code last', async () => {
  const [head, tail] = [bytes('é').subarray(0, 1), bytes('é').subarray(1)];
  const { peer } = await startEchoPeer([
    { stdout: head },
    { stderr: Buffer.from([...bytes('x'), 0xc3]) },
    { stdout: tail },
  ]);
  const { stdout, exitCode } = await covey(['exec', 'shop', '--json', ...peer, '--', 'ls']);
  expect(exitCode).toBe(7);
  expect(stdout.split('\n').map((line) => JSON.parse(line))).toEqual([
    { stderr: 'x' },
    { stdout: 'é' },
    { stderr: '\ufffd' },
    { exitCode: 7 },
  ]);
});

test('--tty fails if standard input is not a terminal', async () => {
  const { peer } = await startEchoPeer();
  expect(await covey(['exec', 'shop', '--tty', ...peer, '--', 'sh'])).toMatchObject({
    exitCode: 65,
    stderr: 'covey: Cannot use `--tty`: standard input is not a terminal.\nRun the command without `--tty`.',
  });
});

test('--tty puts the terminal in raw mode while the command runs, and restores it afterwards', async () => {
  const { peer, inputs } = await startEchoPeer([{ stdout: bytes('begun') }]);
  const command = [process.execPath, cliPath, 'exec', 'shop', '--tty', ...peer, '--', 'sh'].join(' ');
  const script = `stty rows 33 cols 111; stty -g; ${command}; echo "ended $?"; stty -g`;
  const running = execa('script', ['-qec', script, '/dev/null'], { ...execaOptions({}), stdin: 'pipe' });
  let output = '';
  running.stdout.on('data', (data: Buffer) => {
    output += data;
    if (output.includes('begun') && !running.stdin.writableEnded) running.stdin.end('\u0003q');
  });
  const { stdout } = await running;
  const [before = '', ...rest] = stdout.replaceAll('\r', '').split('\n');
  // Ctrl-C reaches the command as a key, not covey as a signal.
  expect(inputs.flatMap(({ stdin }) => (stdin ? [`${stdin}`] : [])).join('')).toBe('\u0003q');
  expect(inputs[0]?.start?.size).toEqual({ rows: 33, columns: 111 });
  expect(rest.join('\n')).toContain('ended 7');
  expect(rest.at(-1) || rest.at(-2)).toBe(before);
});

test('without --tty, Ctrl-C cancels the command on the peer and covey exits with 130', async () => {
  const cancelled = Promise.withResolvers<void>();
  const served = await startFakePeer({
    async *Exec(_, { signal }) {
      yield { stdout: bytes('begun') };
      await new Promise((resolve) => signal.addEventListener('abort', resolve));
      cancelled.resolve();
    },
  });
  const running = execa(process.execPath, [cliPath, 'exec', 'shop', ...peerArgs(served), '--', 'sh'], {
    ...execaOptions({}),
    stdin: 'pipe',
  });
  await once(running.stdout, 'data');
  running.kill('SIGINT');
  expect(await running).toMatchObject({ exitCode: 130, stderr: 'covey: Interrupted.' });
  await cancelled.promise;
});

/** The first words are programs of this machine, which runs the CLI's probe in place of a container. */
test.each([
  ['db web', 'db -- psql -l', 'db', 'psql -l'],
  ['db web', 'db psql shop', 'db', 'psql shop'],
  ['db web', 'bd -- psql', 'bd', 'psql'],
  ['db web', '-- db psql', '', 'db psql'],
  ['db web', '--container c db -- psql', '', 'db psql'],
  ['no-program', 'no-program -- psql', 'no-program', 'psql'],
  ['web', 'cat -- file', '', 'cat file'],
  ['cat', 'cat -- -n file', '', 'cat -n file'],
  ['cat', 'cat -- file.txt', '', 'cat file.txt'],
  ['cat', 'cat -- /bin/ls', '', 'cat /bin/ls'],
  ['cat', 'cat ls', '', 'cat ls'],
  ['cat', 'cat -- ls', 'cat', 'ls'],
])(
  'with the services "%s", `exec shop %s` selects "%s" and runs `%s`',
  async (services, words, service, argv) => {
    const starts: ExecInput['start'][] = [];
    const served = await startFakePeer({
      Apps: async () => ({ apps: [{ name: 'shop', services: services.split(' ') }] }),
      async *Exec(requests) {
        for await (const { start } of requests) starts.push(start);
        const [program, ...args] = starts.at(-1)?.argv ?? [];
        yield {
          exitCode: program === 'sh' ? ((await execa('sh', args, execaOptions({}))).exitCode ?? 1) : 0,
        };
      },
    });
    const args = [cliPath, 'exec', 'shop', ...peerArgs(served), ...words.split(' ')];
    expect(await execa(process.execPath, args, execaOptions({ input: '' }))).toMatchObject({ exitCode: 0 });
    expect(starts.at(-1)).toMatchObject({ service, argv: argv.split(' ') });
  },
);
