import { once } from 'node:events';
import { Transform } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import type { ReadStream, WriteStream } from 'node:tty';
import { Command } from 'commander';
import type { ExecInput } from '../../generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../../generated/covey/v1/ExecOutput.ts';
import type { ExecStart } from '../../generated/covey/v1/ExecStart.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { APP, collect } from '../options.ts';
import { printJson } from '../output.ts';
import { withPeer } from '../session.ts';

const help = `
Standard input, output and error are passed through unchanged. If covey exits
before the command does, it closes the command's input. With \`--tty\`, it also
sends Ctrl-C and Ctrl-D. A command that ignores these keeps running.

Examples:
  covey exec shop --service db -- pg_dump -U shop shop > shop.sql
  covey exec shop --service web --tty -- sh`;

/** `covey exec`: input, output and exit status are those of the command. */
export function exec(): Command {
  return new Command('exec')
    .description("run a command in one of an app's containers")
    .argument('<app>', APP)
    .argument('<command...>', 'program and arguments, after `--`; no shell interprets them')
    .option('--service <name>', 'use a container of this service; optional if the app has only one service')
    .option('--container <name>', 'use this container')
    .option(
      '--node <node>',
      "use this node, for a service that runs on several nodes (default: the app's master)",
    )
    .option('-t, --tty', 'allocate a terminal for the command')
    .option('-e, --env <name=value>', 'set an environment variable (repeatable)', collect)
    .option('-u, --user <user>', 'run as this user or user:group')
    .addHelpText('after', help)
    .action(
      async (typed: string, argv: string[], options: ExecStart & { env?: string[] }, command: Command) => {
        const { tty = false, env = [] } = options;
        const { stdin, stdout } = process;
        if (tty && !stdin.isTTY) {
          throw new CoveyError('invalid', 'Cannot use `--tty`: standard input is not a terminal.', {
            hint: 'Run the command without `--tty`.',
          });
        }
        await withPeer(command, async (session) => {
          const { connection, signal, json } = session;
          const app = await resolveAppName(typed, session);
          const size = tty ? terminalSize(stdout) : undefined;
          const start: ExecStart = { ...options, app, argv, environment: env, ...(size && { size }) };
          const restore = tty ? rawTerminal(stdin) : () => undefined;
          try {
            const inputs = (ended: AbortSignal) => execInputs(start, stdin, tty ? stdout : undefined, ended);
            const show = json ? jsonWriter() : write;
            for await (const output of connection.exchange(clusterMethods.Exec, inputs, { signal })) {
              await show(output);
              if (output.output === 'exitCode') process.exitCode = output.exitCode ?? 0;
            }
          } finally {
            restore();
          }
        });
      },
    );
}

/** Resolves once there is room for more. */
async function write({ output, stdout, stderr }: ExecOutput): Promise<void> {
  if (output === 'exitCode') return;
  const [stream, data] = output === 'stderr' ? [process.stderr, stderr] : [process.stdout, stdout];
  if (data && !stream.write(data)) await once(stream, 'drain');
}

/** Text, of which no character is torn where a piece ends. */
function jsonWriter(): (output: ExecOutput) => Promise<void> {
  const decoders = { stdout: new StringDecoder('utf8'), stderr: new StringDecoder('utf8') };
  const show = (name: 'stdout' | 'stderr', text: string) => {
    if (text !== '') printJson({ [name]: text });
  };
  return async ({ output, stdout, stderr, exitCode }) => {
    if (stdout) show('stdout', decoders.stdout.write(stdout));
    if (stderr) show('stderr', decoders.stderr.write(stderr));
    if (output !== 'exitCode') return;
    for (const name of ['stdout', 'stderr'] as const) show(name, decoders[name].end());
    printJson({ exitCode });
  };
}

/** Keys go to the command as they are typed, Ctrl-C too, until the function given is called. */
function rawTerminal(stdin: ReadStream): () => void {
  const restore = () => {
    stdin.setRawMode(false);
    process.off('exit', restore);
  };
  stdin.setRawMode(true);
  // However this process ends.
  process.on('exit', restore);
  return restore;
}

/** Of a terminal whose size somebody knows. */
function terminalSize({ rows, columns }: WriteStream): { rows: number; columns: number } | undefined {
  return rows > 0 && columns > 0 ? { rows, columns } : undefined;
}

/** What to start, then the input no faster than it is taken, and the sizes of the terminal. */
async function* execInputs(
  start: ExecStart,
  stdin: NodeJS.ReadStream,
  terminal: WriteStream | undefined,
  ended: AbortSignal,
): AsyncGenerator<ExecInput, void> {
  yield { start };
  const inputs = new Transform({
    readableObjectMode: true,
    transform: (chunk: Buffer, _encoding, done) => done(null, { stdin: chunk }),
  });
  const resize = () => {
    const size = terminal && terminalSize(terminal);
    if (size && !inputs.writableEnded) inputs.push({ resize: size });
  };
  terminal?.on('resize', resize);
  stdin.pipe(inputs);
  const fail = (error: Error) => inputs.destroy(error);
  stdin.on('error', fail);
  const stop = () => inputs.destroy();
  ended.addEventListener('abort', stop, { once: true });
  if (ended.aborted) stop();
  try {
    yield* inputs;
  } finally {
    terminal?.off('resize', resize);
    stdin.off('error', fail);
    // This stops to read too, so that nobody waits for what else is typed.
    stdin.unpipe(inputs);
  }
}
