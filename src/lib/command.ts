import type { Readable } from 'node:stream';
import { finished, pipeline } from 'node:stream/promises';
import { execa, type Options, type Result } from 'execa';
import { abortError, CoveyError } from './errors.ts';
import { KILLED_WORK_HINT } from './out-of-memory.ts';
import { withOutput } from './output-block.ts';

export interface CommandOptions {
  cwd?: string;
  /**
   * Added to the base environment. The peer's own environment may contain tokens and is not passed
   * on.
   */
  env?: Readonly<Record<string, string>>;
  signal?: AbortSignal | undefined;
  /** After this time the command and its children are killed, and the call fails with `timeout`. */
  timeoutMs?: number;
  input?: string | Uint8Array | Readable;
  /** `latin1` preserves every byte, for `Buffer.from(stdout, 'latin1')`. The default is UTF-8. */
  encoding?: 'latin1';
  /** Receives each line of stdout and stderr as it arrives. The result's `stdout` is then empty. */
  onLine?: ((line: string) => void) | undefined;
  /** Exit codes that are not treated as failures. The default is 0 alone. */
  accept?: readonly number[];
  /** Applied to all output before it reaches an error or `onLine`. */
  redact?: (text: string) => string;
  /** The name of the command in errors. The default is its first two words. */
  label?: string;
}

export interface CommandResult {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/** The environment of child processes. It is enough to find programs, and has no peer settings. */
export const baseEnvironment: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
};

/**
 * Marks a command and its children as background work. `node/priorities` then gives them less CPU
 * time and I/O than the apps, and makes them the OOM killer's first choice.
 */
export const backgroundEnvironment: Readonly<Record<string, string>> = { IN_COVEY_BACKGROUND: '1' };

const TAIL_LINES = 20;

/** Errors are truncated to 4,000 characters on their way to the user, and the end matters most. */
const TAIL_CHARACTERS = 3_000;

/** A longer line is passed on in pieces, so that output without line breaks cannot fill memory. */
const MAX_LINE_CHARACTERS = 1024 * 1024;

/**
 * Runs `file` with an argument list, without a shell. An abort or a timeout kills its entire
 * process group.
 * Errors: `unavailable` (the program is not installed), `cancelled`, `timeout`, and `failed` with
 * the last lines of the output.
 */
export async function runCommand(
  file: string,
  args: readonly string[],
  options: CommandOptions = {},
): Promise<CommandResult> {
  const {
    cwd,
    env,
    signal,
    timeoutMs = 300_000,
    input,
    onLine,
    accept = [0],
    redact = (text) => text,
  } = options;
  const label = options.label ?? [file, args[0]].filter(Boolean).join(' ');
  if (signal?.aborted) throw abortError(signal, label);

  const settings = {
    env: { ...baseEnvironment, ...env },
    extendEnv: false,
    reject: false,
    killDescendants: true,
    forceKillAfterDelay: 5_000,
    timeout: timeoutMs,
    ...(cwd === undefined ? {} : { cwd }),
    ...(signal === undefined ? {} : { cancelSignal: signal }),
    ...(input === undefined ? { stdin: 'ignore' as const } : { input }),
    ...(options.encoding === undefined ? {} : { encoding: options.encoding }),
  } satisfies Options;

  if (onLine === undefined) {
    const result: Result<typeof settings> = await execa(file, args, settings);
    return toResult(result, redact(`${result.stderr}` || `${result.stdout}`));
  }

  const subprocess = execa(file, args, { ...settings, all: true, buffer: false });
  const tail: string[] = [];
  const reading = forEachLine(subprocess.all, (raw) => {
    const line = redact(raw.trimEnd());
    if (line === '') return;
    tail.push(line);
    if (tail.length > TAIL_LINES) tail.shift();
    onLine(line);
  });
  const [result] = await Promise.all([subprocess, reading]);
  return toResult(result, tail.join('\n'));

  function toResult(result: ExitInfo, output: string): CommandResult {
    if (result.timedOut) throw commandTimeout(label, timeoutMs);
    if (result.isCanceled && signal) throw abortError(signal, label);
    if (result.code === 'ENOENT')
      throw cwd === undefined ? notInstalled(file) : commandNotStarted(file, label, cwd);
    const { exitCode } = result;
    if (exitCode === undefined || !accept.includes(exitCode)) {
      throw commandFailure(result, label, output);
    }
    return { exitCode, stdout: text(result.stdout), stderr: text(result.stderr) };
  }
}

/** Calls `onLine` with each line of the stream. A carriage return also terminates a line. */
function forEachLine(stream: Readable, onLine: (line: string) => void): Promise<void> {
  let pending = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    const [first = '', ...others] = chunk.split(/[\r\n]/);
    pending += first;
    for (const next of others) {
      onLine(pending);
      pending = next;
    }
    if (pending.length < MAX_LINE_CHARACTERS) return;
    onLine(pending);
    pending = '';
  });
  // A stream error is ignored, because the command's own result reports the cause.
  return finished(stream)
    .catch(() => undefined)
    .then(() => onLine(pending));
}

interface ExitInfo {
  timedOut: boolean;
  isCanceled: boolean;
  code?: string | undefined;
  signal?: string | undefined;
  exitCode?: number | undefined;
  stdout?: unknown;
  stderr?: unknown;
}

/**
 * `execa` settings for streamed input or output. Check the result with `assertCommandSucceeded`.
 */
export const streamSettings = {
  env: baseEnvironment,
  extendEnv: false,
  reject: false,
  forceKillAfterDelay: 5_000,
} as const;

/**
 * Throws unless a command that ran with `streamSettings` exited with 0. The errors are those of
 * `runCommand`, but a timeout can only come from the signal.
 */
export function assertCommandSucceeded(
  result: Pick<Result, 'exitCode' | 'code' | 'signal' | 'stderr' | 'isCanceled'>,
  { file, label, signal }: { file: string; label: string; signal: AbortSignal },
): void {
  if (result.exitCode === 0) return;
  if (result.isCanceled) throw abortError(signal, label);
  if (result.code === 'ENOENT') throw notInstalled(file);
  throw commandFailure(result, label, text(result.stderr));
}

/** Options for a command whose input or output is a stream. */
interface PipeOptions {
  signal: AbortSignal;
  /** The name of the command in errors. */
  label: string;
  cwd?: string;
  /** Added to the base environment. */
  env?: Readonly<Record<string, string>>;
}

const pipedSettings = ({ signal, cwd, env }: PipeOptions) => ({
  ...streamSettings,
  cancelSignal: signal,
  env: { ...baseEnvironment, ...env },
  ...(cwd === undefined ? {} : { cwd }),
});

/**
 * Yields a command's stdout, with backpressure. The output is complete only if the iteration
 * finishes without an error. Errors: those of `assertCommandSucceeded`.
 */
export async function* streamCommandOutput(
  file: string,
  args: readonly string[],
  { input, ...piped }: PipeOptions & { input?: string },
): AsyncGenerator<Uint8Array, void, undefined> {
  const child = execa(file, args, {
    ...pipedSettings(piped),
    ...(input === undefined ? { stdin: 'ignore' as const } : { input }),
    buffer: { stdout: false, stderr: true },
  });
  const command = { ...piped, file };
  try {
    try {
      for await (const chunk of child.stdout) yield chunk as Uint8Array;
    } catch (thrown) {
      assertCommandSucceeded(await child, command); // The command's own error is more informative than a broken pipe.
      throw thrown;
    }
    assertCommandSucceeded(await child, command);
  } finally {
    child.kill();
    await child;
  }
}

/** The error codes of a write to a pipe whose reader has exited. */
const CLOSED_PIPE_CODES = ['EPIPE', 'ERR_STREAM_PREMATURE_CLOSE'];

/**
 * Streams `chunks` to a command's stdin, with backpressure, and waits for the command to exit. The
 * command is spawned synchronously. Errors: those of `chunks` and of `assertCommandSucceeded`.
 */
export async function feedCommand(
  file: string,
  args: readonly string[],
  chunks: AsyncIterable<Uint8Array>,
  {
    isSelfDelimiting = false,
    ...piped
  }: PipeOptions & {
    /** The input marks its own end, so the command may exit before the pipe is closed. */
    isSelfDelimiting?: boolean;
  },
): Promise<void> {
  const { signal, label } = piped;
  const settings = { stdin: 'pipe', stdout: 'ignore', buffer: { stderr: true } } as const;
  const child = execa(file, args, { ...pipedSettings(piped), ...settings });
  const command = { ...piped, file };
  try {
    await pipeline(chunks, child.stdin, { signal });
    assertCommandSucceeded(await child, command);
  } catch (thrown) {
    // If the command closed the pipe, its own result explains why.
    if (CLOSED_PIPE_CODES.includes(`${(thrown as NodeJS.ErrnoException).code}`)) {
      assertCommandSucceeded(await child, command);
      if (isSelfDelimiting) return;
    }
    if (signal.aborted) throw abortError(signal, label);
    throw thrown;
  } finally {
    child.kill();
    await child; // Otherwise it could still write while its directory is being removed.
  }
}

export function commandFailure(
  { exitCode, signal, code }: Pick<ExitInfo, 'exitCode' | 'signal' | 'code'>,
  label: string,
  output: string,
): CoveyError {
  const exit =
    exitCode === undefined ? `was ended by ${signal ?? code ?? 'a signal'}` : `exited with ${exitCode}`;
  return new CoveyError(
    'failed',
    withOutput(`${label} ${exit}.`, lastLines(output)),
    signal === 'SIGKILL' ? { hint: KILLED_WORK_HINT } : {},
  );
}

/**
 * Calls `start` with umask 022, so that a command that it spawns creates files with the modes 644
 * and 755. A child process inherits the umask at the moment when it is spawned.
 */
export function withDefaultUmask<T>(start: () => T): T {
  const previous = process.umask(0o022);
  try {
    return start();
  } finally {
    process.umask(previous);
  }
}

function notInstalled(file: string): CoveyError {
  return new CoveyError('unavailable', `${file} is not installed on this node.`);
}

export const commandNotStarted = (file: string, label: string, cwd: string): CoveyError =>
  new CoveyError(
    'unavailable',
    `Cannot run ${label}: either ${file} is not installed or the directory ${cwd} does not exist.`,
  );

export const commandTimeout = (label: string, timeoutMs: number): CoveyError =>
  new CoveyError('timeout', `${label} timed out after ${timeoutMs / 1000} s.`);

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** Returns the end of a command's output, which usually explains why it failed. */
export function lastLines(output: string, characters = TAIL_CHARACTERS): string {
  const tail = output.trim().split('\n').slice(-TAIL_LINES).join('\n');
  return tail.length > characters ? `…${tail.slice(-characters)}` : tail;
}
