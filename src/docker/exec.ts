import { addAbortSignal, type Duplex, type Readable } from 'node:stream';
import { finished } from 'node:stream/promises';
import type Docker from 'dockerode';
import { abortError, CoveyError } from '../lib/errors.ts';
import { pollWithoutTimeout } from '../lib/retry.ts';
import { sleep } from '../lib/sleep.ts';
import { unlessAborted } from '../lib/unless-aborted.ts';
import {
  abortableUntilStarted,
  callDocker,
  createItemStream,
  demuxFrames,
  type StreamName,
} from './docker-call.ts';
import { startWhenThawed } from './exec-gate.ts';

interface TerminalSize {
  rows: number;
  columns: number;
}

export interface ExecOptions {
  signal: AbortSignal;
  argv: readonly string[];
  tty: boolean;
  size?: TerminalSize | undefined;
  /** Entries of the form "NAME=value". */
  environment: readonly string[];
  /** If empty, the container's default user. */
  user: string;
  /** The container's name in error messages. */
  name: string;
}

export interface ExecSession {
  /** The command's output, read on demand. Ends with the command, and throws on an abort. */
  output: AsyncIterable<{ stream: StreamName; data: Buffer }>;
  /** Resolves once the connection can accept more input. */
  write(bytes: Uint8Array): Promise<void>;
  /** Closes the command's stdin. Has no effect on a terminal, where the user types Ctrl-D. */
  endInput(): void;
  /** Has no effect on a command that has just exited. */
  resize(size: TerminalSize): Promise<void>;
  /** Returns the exit code. Call it after the output has ended. */
  exitCode(): Promise<number>;
  /** Closes stdin, or sends Ctrl-C and Ctrl-D. Docker cannot kill a command that keeps running. */
  close(): void;
}

const START_TIMEOUT_MS = 30_000;
const CTRL_C = '\x03';
const CTRL_D = '\x04';
const INTERRUPT_DELAY_MS = 200;
/** The time allowed for the last input to reach Docker. */
const FLUSH_TIMEOUT_MS = 1_000;
/** A command that closes its output early is still running when Docker ends the stream. */
const EXIT_POLL_INTERVAL_MS = 100;

export async function openExec(
  docker: Docker,
  socket: string,
  id: string,
  { signal, argv, tty, size, environment, user, name }: ExecOptions,
): Promise<ExecSession> {
  const action = `run ${argv[0]} in container ${name}`;
  const call = <T>(work: (abortSignal: AbortSignal) => Promise<T>) =>
    callDocker(action, { socket, signal, timeoutMs: START_TIMEOUT_MS }, work);
  const { exec, stream } = await call(async (abortSignal) => {
    const created = await docker.getContainer(id).exec({
      Cmd: [...argv],
      Env: [...environment],
      ...(user === '' ? {} : { User: user }),
      Tty: tty,
      // Older engines ignore this option, and get the size from the resize call below.
      ...(tty && size ? { ConsoleSize: [size.rows, size.columns] } : {}),
      AttachStdin: true,
      AttachStdout: true,
      AttachStderr: true,
      abortSignal,
    });
    // Only a hijacked connection can close its input and still be read from.
    const start = (requestSignal: AbortSignal) =>
      created.start({ hijack: true, stdin: true, Tty: tty, abortSignal: requestSignal });
    return {
      exec: created,
      stream: await startWhenThawed(id, () => abortableUntilStarted(abortSignal, start)),
    };
  });
  return createExecSession(docker, stream, {
    signal,
    tty,
    size,
    description: `${argv[0]} in container ${name}`,
    resize: ({ rows, columns }) => call(() => exec.resize({ h: rows, w: columns })),
    inspect: () => call((abortSignal) => exec.inspect({ abortSignal })),
  });
}

/** A started process: an exec instance, or the main process of a container. */
interface AttachedProcess extends Pick<ExecOptions, 'signal' | 'tty' | 'size'> {
  /** Names the process in error messages. */
  description: string;
  resize(size: TerminalSize): Promise<unknown>;
  inspect(): Promise<{ Running: boolean; ExitCode: number | null }>;
}

/** Returns the session of a process whose input and output are the hijacked connection `stream`. */
export async function createExecSession(
  docker: Docker,
  stream: Duplex,
  attached: AttachedProcess,
): Promise<ExecSession> {
  const { signal, tty, size, description } = attached;
  let state: 'open' | 'ended' | 'broken' = 'open';
  const { items, push, end } = createItemStream<{ stream: StreamName; data: Buffer }>(stream);
  stream.on('end', () => {
    state = 'ended';
  });
  // Docker resets the connection if a command exits with unread input. The exit code is still
  // available.
  stream.on('error', () => {
    state = 'broken';
    end();
  });
  if (tty) stream.on('data', (data: Buffer) => push({ stream: 'stdout', data }));
  else demuxFrames(docker, stream, (streamName, data) => push({ stream: streamName, data }));
  addAbortSignal(signal, items);
  const resize: ExecSession['resize'] = async (newSize) => {
    // The size affects only the display, and the command may have exited.
    await attached.resize(newSize).catch(() => undefined);
  };
  if (tty && size) await resize(size);

  async function* output(): AsyncGenerator<{ stream: StreamName; data: Buffer }, void> {
    try {
      yield* items;
    } catch (thrown) {
      throw signal.aborted ? abortError(signal, `The Docker request to run ${description}`) : thrown;
    }
  }

  return {
    output: output(),
    write: (bytes) => writeInput(stream, bytes, signal),
    endInput: () => {
      if (!tty) stream.end();
    },
    resize,
    exitCode: () => {
      async function inspect(): Promise<number | undefined> {
        const { ExitCode, Running } = await attached.inspect();
        if (!Running && ExitCode !== null) return ExitCode;
        if (state === 'broken') {
          throw new CoveyError(
            'failed',
            `The connection to ${description} was lost. The command is still running.`,
            {
              hint: 'Check the effects of the command before you run it again.',
            },
          );
        }
        return undefined;
      }
      // Docker sends no notification of the exit.
      return pollWithoutTimeout(inspect, EXIT_POLL_INTERVAL_MS, signal);
    },
    close: () => {
      if (state === 'open') void hangUp(stream, tty);
      else stream.destroy();
    },
  };
}

/** Closes the command's input and then the connection, whether or not Docker reads the input. */
async function hangUp(stream: Duplex, tty: boolean): Promise<void> {
  if (tty) {
    stream.write(CTRL_C);
    // The delay is intended: a shell discards input while it handles the interrupt.
    await sleep(INTERRUPT_DELAY_MS);
  }
  // Ctrl-C may have terminated the command.
  if (!stream.writable) {
    stream.destroy();
    return;
  }
  stream.end(tty ? CTRL_D : undefined);
  const flushTimer = setTimeout(() => stream.destroy(), FLUSH_TIMEOUT_MS);
  stream.once('finish', () => {
    clearTimeout(flushTimer);
    stream.destroy();
  });
}

/** Writes input with backpressure. Discards the input if the command no longer reads it. */
function writeInput(stream: Duplex & Readable, bytes: Uint8Array, signal: AbortSignal): Promise<void> {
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

export async function execInContainer(
  docker: Docker,
  id: string,
  argv: readonly string[],
  { input, tailBytes, process: overrides }: ExecSettings,
  abortSignal: AbortSignal,
): Promise<{ exitCode: number; stdout: string; stderr: string }> {
  const description = `${argv[0]} in container ${id}`;
  const exec = await docker.getContainer(id).exec({
    ...overrides,
    Cmd: [...argv],
    AttachStdout: true,
    AttachStderr: true,
    AttachStdin: input !== undefined,
    abortSignal,
  });
  // Only a hijacked connection can close its input and still be read from.
  const stream = await startWhenThawed(id, () =>
    exec.start({ hijack: true, stdin: input !== undefined, abortSignal }),
  );
  const printed: Record<StreamName, Buffer[]> = { stdout: [], stderr: [] };
  const remainingBytes = { stdout: MAX_OUTPUT_BYTES, stderr: MAX_OUTPUT_BYTES };
  const abort = () => stream.destroy(abortSignal.reason);
  abortSignal.addEventListener('abort', abort, { once: true });
  try {
    demuxFrames(docker, stream, (name, frame) => {
      printed[name].push(frame);
      if (tailBytes !== undefined) {
        printed[name] = [Buffer.concat(printed[name]).subarray(-tailBytes)];
        return;
      }
      remainingBytes[name] -= frame.length;
      if (remainingBytes[name] < 0)
        stream.destroy(new CoveyError('failed', `The output of ${description} exceeds 16 MiB.`));
    });
    if (input !== undefined) stream.end(input);
    await finished(stream, { writable: false });
  } finally {
    abortSignal.removeEventListener('abort', abort);
    stream.destroy();
  }
  const { ExitCode } = await exec.inspect({ abortSignal });
  if (ExitCode === null)
    throw new CoveyError('failed', `The connection to ${description} was lost before the command exited.`);
  const text = (name: StreamName) => Buffer.concat(printed[name]).toString('utf8');
  return { exitCode: ExitCode, stdout: text('stdout'), stderr: text('stderr') };
}
