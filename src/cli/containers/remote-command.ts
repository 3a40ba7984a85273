import { once } from 'node:events';
import { Transform } from 'node:stream';
import { StringDecoder } from 'node:string_decoder';
import type { ReadStream, WriteStream } from 'node:tty';
import type { Command } from 'commander';
import type { ExecInput } from '../../generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../../generated/covey/v1/ExecOutput.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcMethod } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { collectRepeatedOption } from '../options.ts';
import { printJson } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

/** The options that `covey exec` and `covey run` share. */
export interface RemoteCommandOptions {
  tty?: boolean;
  env?: string[];
  user?: string;
}

type CommandInput<Start> = Pick<ExecInput, 'stdin' | 'resize'> & { start?: Start | null };

export function addRemoteCommandOptions(command: Command): Command {
  return command
    .option('-t, --tty', 'allocate a terminal for the command')
    .option('-e, --env <name=value>', 'set an environment variable (repeatable)', collectRepeatedOption)
    .option('-u, --user <user>', 'run as this user or user:group');
}

/**
 * Runs a command in a container, and passes through its input, output and exit status.
 * @param request the start message with the app's name as typed, and without the shared options
 * @param complete returns the start message to send
 */
export async function runRemoteCommand<Start extends { app?: string }>(
  command: Command,
  method: RpcMethod<CommandInput<Start>, ExecOutput>,
  request: NoInfer<Start> & { app: string },
  complete: (start: Start, session: CliSession) => Promise<Start> = async (start) => start,
): Promise<void> {
  const { tty = false, env: environment = [], user = '' } = command.opts<RemoteCommandOptions>();
  const { stdin, stdout } = process;
  if (tty && !stdin.isTTY) {
    throw new CoveyError('invalid', 'Cannot use `--tty`: standard input is not a terminal.', {
      hint: 'Run the command without `--tty`.',
    });
  }
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const app = await resolveAppName(request.app, session);
    const size = tty ? terminalSize(stdout) : undefined;
    const start = await complete({ ...request, app, tty, environment, user, ...(size && { size }) }, session);
    const restore = tty ? rawTerminal(stdin) : () => undefined;
    try {
      const inputs = (callEnded: AbortSignal) =>
        commandInputs(start, stdin, tty ? stdout : undefined, callEnded);
      const show = json ? jsonWriter() : write;
      for await (const output of connection.exchange(method, inputs, { signal })) {
        await show(output);
        if (output.output === 'exitCode') process.exitCode = output.exitCode ?? 0;
      }
    } finally {
      restore();
    }
  });
}

/** Resolves once the stream can accept more data. */
async function write({ output, stdout, stderr }: ExecOutput): Promise<void> {
  if (output === 'exitCode') return;
  const [stream, data] = output === 'stderr' ? [process.stderr, stderr] : [process.stdout, stdout];
  if (data && !stream.write(data)) await once(stream, 'drain');
}

/** Prints the output as JSON strings, without splitting a character that spans two chunks. */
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

/** Passes every key to the command, including Ctrl-C, until the returned function is called. */
function rawTerminal(stdin: ReadStream): () => void {
  const restore = () => {
    stdin.setRawMode(false);
    process.off('exit', restore);
  };
  stdin.setRawMode(true);
  // Restore the terminal however this process exits.
  process.on('exit', restore);
  return restore;
}

/** Returns undefined if the terminal does not report its size. */
function terminalSize({ rows, columns }: WriteStream): { rows: number; columns: number } | undefined {
  return rows > 0 && columns > 0 ? { rows, columns } : undefined;
}

/** Yields the start message, then standard input (with backpressure) and terminal size changes. */
async function* commandInputs<Start>(
  start: Start,
  stdin: NodeJS.ReadStream,
  terminal: WriteStream | undefined,
  callEnded: AbortSignal,
): AsyncGenerator<CommandInput<Start>, void> {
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
  callEnded.addEventListener('abort', stop, { once: true });
  if (callEnded.aborted) stop();
  try {
    yield* inputs;
  } finally {
    terminal?.off('resize', resize);
    stdin.off('error', fail);
    // This also stops reading, so that the process does not wait for more input.
    stdin.unpipe(inputs);
  }
}
