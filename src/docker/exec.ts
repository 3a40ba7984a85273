import { addAbortSignal, type Duplex, type Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Docker from 'dockerode';
import { abortError } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
import { sleep, sleepOrThrow } from '../lib/sleep.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import { callDocker, collected, type StreamName, takeFrames, untilBegun } from './docker-call.ts';

interface TerminalSize {
  rows: number;
  columns: number;
}

export interface ExecOptions {
  signal: AbortSignal;
  argv: readonly string[];
  tty: boolean;
  size?: TerminalSize | undefined;
  /** Each "NAME=value". */
  environment: readonly string[];
  /** As of the container where it is empty. */
  user: string;
  /** What the container is called in errors. */
  name: string;
}

export interface ExecSession {
  /** What it writes, asked for as it is taken. Ends with it, and with the signal as an error. */
  output: AsyncIterable<{ stream: StreamName; data: Buffer }>;
  /** Resolves once there is room for more. */
  write(bytes: Uint8Array): Promise<void>;
  /** What reads its input finds the end of it. On a terminal there is none: its user types that. */
  endInput(): void;
  /** Has no effect on a command that has just ended. */
  resize(size: TerminalSize): Promise<void>;
  /** Once its output has ended: how it ended. */
  exitCode(): Promise<number>;
  /** Ends its input, or types Ctrl-C and Ctrl-D. Docker can't end a command that goes on. */
  close(): void;
}

/** Interactive commands. Errors as of `Engine`; only their beginning has a deadline. */
export interface Execs {
  openExec(id: string, options: ExecOptions): Promise<ExecSession>;
}

const START_MS = 30_000;
const CTRL_C = '\x03';
const CTRL_D = '\x04';
const INTERRUPT_MS = 200;
/** For what was written last to reach Docker. */
const FLUSH_MS = 1_000;
/** Docker tells the end of the output before that of a command that closed it earlier. */
const LOOK_AGAIN_MS = 100;

export async function openExec(
  docker: Docker,
  socket: string,
  id: string,
  { signal, argv, tty, size, environment, user, name }: ExecOptions,
): Promise<ExecSession> {
  const what = `run ${argv[0]} in container ${name}`;
  const call = <T>(work: (abortSignal: AbortSignal) => Promise<T>) =>
    callDocker(what, { socket, signal, timeoutMs: START_MS }, work);
  const { exec, stream } = await call(async (abortSignal) => {
    const made = await docker.getContainer(id).exec({
      Cmd: [...argv],
      Env: [...environment],
      ...(user === '' ? {} : { User: user }),
      Tty: tty,
      // Older engines do not know it, and are told by the resize below.
      ...(tty && size ? { ConsoleSize: [size.rows, size.columns] } : {}),
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      abortSignal,
    });
    // Only a hijacked connection can say "no more input" and still be read from.
    const start = (begun: AbortSignal) =>
      made.start({ hijack: true, stdin: true, Tty: tty, abortSignal: begun });
    return { exec: made, stream: await untilBegun(abortSignal, start) };
  });
  let state: 'open' | 'ended' | 'broken' = 'open';
  const { items, push, end } = collected<{ stream: StreamName; data: Buffer }>(stream);
  stream.on('end', () => {
    state = 'ended';
  });
  // Docker breaks the connection if a command ends with unread input. It has an exit code then.
  stream.on('error', () => {
    state = 'broken';
    end();
  });
  if (tty) stream.on('data', (data: Buffer) => push({ stream: 'stdout', data }));
  else takeFrames(docker, stream, (of, data) => push({ stream: of, data }));
  addAbortSignal(signal, items);
  const resize: ExecSession['resize'] = async ({ rows, columns }) => {
    await call(() => exec.resize({ h: rows, w: columns })).catch(() => undefined); // only the look depends on it, and it may have ended
  };
  if (tty && size) await resize(size);

  async function* output(): AsyncGenerator<{ stream: StreamName; data: Buffer }, void> {
    try {
      yield* items;
    } catch (thrown) {
      throw signal.aborted ? abortError(signal, `The Docker request to ${what}`) : thrown;
    }
  }

  return {
    output: output(),
    write: (bytes) => written(stream, bytes, signal),
    endInput: () => {
      if (!tty) stream.end();
    },
    resize,
    exitCode: async () => {
      for (;;) {
        const { ExitCode, Running } = await call((abortSignal) => exec.inspect({ abortSignal }));
        if (!Running && ExitCode !== null) return ExitCode;
        if (state === 'broken') {
          throw new CoveyError(
            'failed',
            `The connection to ${argv[0]} in container ${name} was lost. The command is still running.`,
            {
              hint: 'Check the effects of the command before you run it again.',
            },
          );
        }
        // Nothing tells us when.
        await sleepOrThrow(LOOK_AGAIN_MS, signal);
      }
    },
    close: () => {
      if (state === 'open') void hangUp(stream, tty);
      else stream.destroy();
    },
  };
}

/** Ends its input, and lets go of it in the end, whether Docker took that or not. */
async function hangUp(stream: Duplex, tty: boolean): Promise<void> {
  if (tty) {
    stream.write(CTRL_C);
    // Time itself is meant: what is typed while a shell is being interrupted is dropped.
    await sleep(INTERRUPT_MS);
  }
  // It may have ended by that.
  if (!stream.writable) {
    stream.destroy();
    return;
  }
  stream.end(tty ? CTRL_D : undefined);
  const limit = setTimeout(() => stream.destroy(), FLUSH_MS);
  stream.once('finish', () => {
    clearTimeout(limit);
    stream.destroy();
  });
}

/** A command that reads no more has no use for the rest: it is dropped. */
function written(stream: Duplex & Readable, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  if (!stream.writable || stream.write(bytes)) return Promise.resolve();
  const done = () => resolve();
  stream.once('drain', done).once('close', done);
  return unlessAborted(promise, signal).finally(() => stream.off('drain', done).off('close', done));
}

const MAX_OUTPUT_BYTES = 16 * 1024 * 1024;

export interface ExecSettings {
  input?: string | Uint8Array | undefined;
  /** Returns only the last bytes of each stream, and accepts any amount of output. */
  tailBytes?: number | undefined;
  process?: Pick<Docker.ExecCreateOptions, 'User' | 'Privileged' | 'WorkingDir' | 'Env'>;
}

export async function execIn(
  docker: Docker,
  id: string,
  argv: readonly string[],
  { input, tailBytes, process: overrides }: ExecSettings,
  abortSignal: AbortSignal,
): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const what = `${argv[0]} in container ${id}`;
  const exec = await docker.getContainer(id).exec({
    ...overrides,
    Cmd: [...argv],
    AttachStdout: true,
    AttachStderr: true,
    AttachStdin: input !== undefined,
    abortSignal,
  });
  // Only a hijacked connection can say "no more input" and still be read from.
  const stream = await exec.start({ hijack: true, stdin: input !== undefined, abortSignal });
  const printed: Record<StreamName, Buffer[]> = { stdout: [], stderr: [] };
  const room = { stdout: MAX_OUTPUT_BYTES, stderr: MAX_OUTPUT_BYTES };
  const abort = () => stream.destroy(abortSignal.reason);
  abortSignal.addEventListener('abort', abort, { once: true });
  try {
    takeFrames(docker, stream, (name, frame) => {
      printed[name].push(frame);
      if (tailBytes !== undefined) {
        printed[name] = [Buffer.concat(printed[name]).subarray(-tailBytes)];
        return;
      }
      room[name] -= frame.length;
      if (room[name] < 0) stream.destroy(new CoveyError('failed', `The output of ${what} exceeds 16 MiB.`));
    });
    if (input !== undefined) stream.end(input);
    await finished(stream, { writable: false });
  } finally {
    abortSignal.removeEventListener('abort', abort);
    stream.destroy();
  }
  const { ExitCode } = await exec.inspect({ abortSignal });
  if (ExitCode === null)
    throw new CoveyError('failed', `The connection to ${what} was lost before the command exited.`);
  const text = (name: StreamName) => Buffer.concat(printed[name]).toString('utf8');
  return { exitCode: ExitCode, stdout: text('stdout'), stderr: text('stderr') };
}
