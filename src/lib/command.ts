import type { Readable } from 'node:stream';
import { finished, pipeline } from 'node:stream/promises';
import { execa, type Options, type Result } from 'execa';
import { CoveyError } from './errors.ts';
import { withOutput } from './output-block.ts';

export interface RunOptions {
  cwd?: string;
  /** Added to the base environment; the peer's own, which may hold tokens, is not passed on. */
  env?: Readonly<Record<string, string>>;
  signal?: AbortSignal | undefined;
  /** Milliseconds until the command and its children are ended with `timeout`. */
  timeoutMs?: number;
  input?: string | Uint8Array;
  /** `latin1` keeps every byte: see `Buffer.from(stdout, 'latin1')`. Default: UTF-8. */
  encoding?: 'latin1';
  /** Gets both outputs line by line as they come; then `stdout` of the outcome is empty. */
  onLine?: ((line: string) => void) | undefined;
  /** Exit codes that are answers rather than failures. */
  accept?: readonly number[];
  /** Applied to every text that reaches an error or `onLine`. */
  redact?: (text: string) => string;
  /** What the command is called in errors, when its first two words do not tell enough. */
  label?: string;
}

export interface RunOutcome {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/** What a child process sees: enough to find programs and nothing of the peer's own settings. */
export const baseEnvironment: Readonly<Record<string, string>> = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
  HOME: '/root',
  LANG: 'C.UTF-8',
};

/** A word of a command that a shell is to read: somebody pastes it there, or ssh sends it. */
export const quoted = (word: string): string =>
  /^[\w./:=@,+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

const TAIL_LINES = 20;

/** Errors are cut at 4,000 characters on their way to the user, and the end matters most. */
const TAIL_CHARACTERS = 3_000;

/** A longer line is passed on in pieces, so that output without line breaks cannot fill memory. */
const MAX_LINE_CHARACTERS = 1024 * 1024;

/**
 * Runs `file` with an argument list, without a shell. On abort or deadline its whole process group
 * ends. Errors: `unavailable` (no such program), `cancelled`, `timeout`, `failed` with what it said
 * last.
 */
export async function run(
  file: string,
  args: readonly string[],
  options: RunOptions = {},
): Promise<RunOutcome> {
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
    return outcome(result, redact(`${result.stderr}` || `${result.stdout}`));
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
  return outcome(result, tail.join('\n'));

  function outcome(result: Ended, said: string): RunOutcome {
    if (result.timedOut) throw commandTimeout(label, timeoutMs);
    if (result.isCanceled && signal) throw abortError(signal, label);
    if (result.code === 'ENOENT')
      throw cwd === undefined ? notInstalled(file) : commandNotStarted(file, label, cwd);
    const { exitCode } = result;
    if (exitCode === undefined || !accept.includes(exitCode)) {
      throw commandFailure(result, label, said);
    }
    return { exitCode, stdout: text(result.stdout), stderr: text(result.stderr) };
  }
}

/** Calls `take` with each line of the stream. A carriage return ends a line too. */
function forEachLine(stream: Readable, take: (line: string) => void): Promise<void> {
  let pending = '';
  stream.setEncoding('utf8').on('data', (chunk: string) => {
    const [first = '', ...others] = chunk.split(/[\r\n]/);
    pending += first;
    for (const next of others) {
      take(pending);
      pending = next;
    }
    if (pending.length < MAX_LINE_CHARACTERS) return;
    take(pending);
    pending = '';
  });
  // The command's own result reports why its output broke off.
  return finished(stream)
    .catch(() => undefined)
    .then(() => take(pending));
}

interface Ended {
  timedOut: boolean;
  isCanceled: boolean;
  code?: string | undefined;
  signal?: string | undefined;
  exitCode?: number | undefined;
  stdout?: unknown;
  stderr?: unknown;
}

/** For `execa`, where output or input is a stream; `assertEndedWell` judges the end. */
export const streamSettings = {
  env: baseEnvironment,
  extendEnv: false,
  reject: false,
  forceKillAfterDelay: 5_000,
} as const;

/** How a command of `streamSettings` ended. Errors: as of `run`; a timeout is the signal's. */
export function assertEndedWell(
  result: Pick<Result, 'exitCode' | 'code' | 'signal' | 'stderr' | 'isCanceled'>,
  { file, label, signal }: { file: string; label: string; signal: AbortSignal },
): void {
  if (result.exitCode === 0) return;
  if (result.isCanceled) throw abortError(signal, label);
  if (result.code === 'ENOENT') throw notInstalled(file);
  throw commandFailure(result, label, text(result.stderr));
}

/** A command of which one side is a stream. */
interface Piped {
  signal: AbortSignal;
  /** What it is called in errors. */
  label: string;
  cwd?: string;
  /** Added to the base environment. */
  env?: Readonly<Record<string, string>>;
}

const pipedSettings = ({ signal, cwd, env }: Piped) => ({
  ...streamSettings,
  cancelSignal: signal,
  env: { ...baseEnvironment, ...env },
  ...(cwd === undefined ? {} : { cwd }),
});

/**
 * What a command writes, as fast as it is taken. It is whole only if the iteration ends without an
 * error. Errors: as of `assertEndedWell`.
 */
export async function* outputOf(
  file: string,
  args: readonly string[],
  { input, ...piped }: Piped & { input?: string },
): AsyncGenerator<Uint8Array, void, undefined> {
  const child = execa(file, args, {
    ...pipedSettings(piped),
    ...(input === undefined ? { stdin: 'ignore' as const } : { input }),
    buffer: { stdout: false, stderr: true },
  });
  const about = { ...piped, file };
  try {
    try {
      for await (const chunk of child.stdout) yield chunk as Uint8Array;
    } catch (thrown) {
      assertEndedWell(await child, about); // what it says tells more than a broken pipe
      throw thrown;
    }
    assertEndedWell(await child, about);
  } finally {
    child.kill();
    await child;
  }
}

/** What writing to a pipe fails with whose reader has ended. */
const CLOSED = ['EPIPE', 'ERR_STREAM_PREMATURE_CLOSE'];

/**
 * Gives a command its input, as fast as it takes that, and waits for its end. It is started before
 * this returns. Errors: those of `chunks`, and of `assertEndedWell`.
 */
export async function feed(
  file: string,
  args: readonly string[],
  chunks: AsyncIterable<Uint8Array>,
  {
    knowsEnd = false,
    ...piped
  }: Piped & {
    /** The input says where it ends, and the command may end there before the pipe does. */
    knowsEnd?: boolean;
  },
): Promise<void> {
  const { signal, label } = piped;
  const settings = { stdin: 'pipe', stdout: 'ignore', buffer: { stderr: true } } as const;
  const child = execa(file, args, { ...pipedSettings(piped), ...settings });
  const about = { ...piped, file };
  try {
    await pipeline(chunks, child.stdin, { signal });
    assertEndedWell(await child, about);
  } catch (thrown) {
    // Of a pipe that the command has closed, it knows itself why.
    if (CLOSED.includes(`${(thrown as NodeJS.ErrnoException).code}`)) {
      assertEndedWell(await child, about);
      if (knowsEnd) return;
    }
    if (signal.aborted) throw abortError(signal, label);
    throw thrown;
  } finally {
    child.kill();
    await child; // or it would write while its folder is removed
  }
}

export function commandFailure(
  { exitCode, signal, code }: Pick<Ended, 'exitCode' | 'signal' | 'code'>,
  label: string,
  said: string,
): CoveyError {
  const end =
    exitCode === undefined ? `was ended by ${signal ?? code ?? 'a signal'}` : `exited with ${exitCode}`;
  return new CoveyError('failed', withOutput(`${label} ${end}.`, lastLines(said)));
}

/**
 * Begins a command whose files are to have the usual modes (644 and 755): a child has the umask of
 * the moment in which it is started.
 */
export function withUsualModes<T>(start: () => T): T {
  const own = process.umask(0o022);
  try {
    return start();
  } finally {
    process.umask(own);
  }
}

/** The error of a call of a program that is not there. */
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

/** The error of a call that its caller gave up: the caller's own reason if it is one of ours. */
export function abortError(signal: AbortSignal, what: string): CoveyError {
  const reason: unknown = signal.reason;
  if (reason instanceof CoveyError) return reason;
  const timedOut = reason instanceof Error && reason.name === 'TimeoutError';
  return timedOut
    ? new CoveyError('timeout', `${what} timed out.`)
    : new CoveyError('cancelled', `${what} was cancelled.`);
}

function text(value: unknown): string {
  return typeof value === 'string' ? value : '';
}

/** The end of what a command said, which tells why it failed. */
export function lastLines(said: string, characters = TAIL_CHARACTERS): string {
  const tail = said.trim().split('\n').slice(-TAIL_LINES).join('\n');
  return tail.length > characters ? `…${tail.slice(-characters)}` : tail;
}
