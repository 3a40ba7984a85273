import { createInterface } from 'node:readline';
import { execa } from 'execa';
import { CoveyError } from '../src/lib/errors.ts';

/** Receives one line of progress per call. */
export type Log = (line: string) => void;

export interface RunOptions {
  /** Text or bytes for standard input, which is empty by default. */
  input?: string | Uint8Array;
  signal?: AbortSignal;
  /** The time in milliseconds after which the command is killed. */
  timeout?: number;
  cwd?: string;
  /** Receives each line of standard output and standard error while the command runs. */
  onLine?: (line: string) => void;
  /** Environment variables to add to the current ones. */
  env?: Record<string, string>;
}

export interface RunResult {
  stdout: string;
  stderr: string;
  exitCode: number;
}

/**
 * Runs a command and returns its output and exit code, whatever the code is. Throws if the command
 * cannot be started, is killed or times out.
 */
export async function capture(argv: readonly string[], options: RunOptions = {}): Promise<RunResult> {
  const [command, ...args] = argv;
  if (command === undefined) throw new CoveyError('invalid', 'No command was specified.');
  const subprocess = execa(command, args, {
    all: true,
    reject: false,
    stripFinalNewline: false,
    maxBuffer: 256 * 1024 * 1024,
    ...(options.input === undefined ? { stdin: 'ignore' } : { input: options.input }),
    ...(options.signal && { cancelSignal: options.signal }),
    ...(options.timeout && { timeout: options.timeout }),
    ...(options.cwd && { cwd: options.cwd }),
    ...(options.env && { env: options.env }),
  });
  if (options.onLine) {
    const { onLine } = options;
    createInterface({ input: subprocess.all }).on('line', onLine);
  }
  const result = await subprocess;
  if (result.timedOut)
    throw new CoveyError(
      'timeout',
      `\`${argv.slice(0, 2).join(' ')}\` timed out after ${options.timeout} ms.`,
    );
  if (result.isCanceled)
    throw new CoveyError('cancelled', `\`${argv.slice(0, 2).join(' ')}\` was cancelled.`);
  if (result.exitCode === undefined) {
    throw new CoveyError('failed', `Cannot run \`${command}\`: ${result.shortMessage ?? 'unknown error'}`, {
      cause: result,
    });
  }
  return { stdout: result.stdout, stderr: result.stderr, exitCode: result.exitCode };
}

/**
 * Like `capture`, but a non-zero exit throws an error with the last lines of the output. Returns
 * standard output without its final newline.
 */
export async function run(argv: readonly string[], options: RunOptions = {}): Promise<string> {
  const result = await capture(argv, options);
  if (result.exitCode !== 0) {
    const outputTail = `${result.stdout}\n${result.stderr}`.trim().split('\n').slice(-25).join('\n');
    throw new CoveyError(
      'failed',
      `\`${argv.slice(0, 4).join(' ')} …\` exited with status ${result.exitCode}:\n${outputTail}`,
    );
  }
  return result.stdout.replace(/\n$/, '');
}

/** Runs one step and logs its name and duration. Logs a failure before rethrowing it. */
export async function step<T>(log: Log, name: string, work: () => Promise<T>): Promise<T> {
  const startedAt = performance.now();
  const seconds = (): string => `${((performance.now() - startedAt) / 1000).toFixed(1)} s`;
  try {
    const value = await work();
    log(`${name} (${seconds()})`);
    return value;
  } catch (error) {
    log(`${name}: failed (${seconds()})`);
    throw error;
  }
}

/**
 * Polls until the result is not undefined, and returns it. After `timeout` milliseconds, throws
 * `timeout` with the message from `describe`.
 */
export async function until<T>(
  poll: () => Promise<T | undefined>,
  options: { timeout: number; every?: number; signal?: AbortSignal; describe: () => string },
): Promise<T> {
  const deadline = performance.now() + options.timeout;
  for (;;) {
    options.signal?.throwIfAborted();
    const result = await poll();
    if (result !== undefined) return result;
    if (performance.now() > deadline) throw new CoveyError('timeout', options.describe());
    await new Promise((resolve) => setTimeout(resolve, options.every ?? 200));
  }
}

/**
 * Runs the jobs, at most `limit` at a time. After a failure, waits for the running jobs and throws
 * the first error.
 */
export async function limited<T>(limit: number, jobs: (() => Promise<T>)[]): Promise<T[]> {
  const results: T[] = [];
  const failures: unknown[] = [];
  let next = 0;
  const worker = async (): Promise<void> => {
    while (next < jobs.length && failures.length === 0) {
      const index = next++;
      const job = jobs[index];
      if (!job) return;
      try {
        results[index] = await job();
      } catch (error) {
        failures.push(error);
      }
    }
  };
  await Promise.all(Array.from({ length: Math.min(limit, jobs.length) }, worker));
  if (failures.length > 0) throw failures[0];
  return results;
}

/**
 * Pipes the output of one command into another, and returns the second one's output. Throws if
 * either fails.
 */
export async function pipe(
  from: readonly string[],
  to: readonly string[],
  signal?: AbortSignal,
): Promise<string> {
  const [command = '', ...args] = from;
  const [next = '', ...nextArgs] = to;
  const cancel = signal && { cancelSignal: signal };
  try {
    const result = await execa(command, args, { buffer: { stdout: false }, ...cancel }).pipe(next, nextArgs, {
      ...cancel,
    });
    return result.stdout;
  } catch (error) {
    throw new CoveyError('failed', error instanceof Error ? error.message : String(error), { cause: error });
  }
}
