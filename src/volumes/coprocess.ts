import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { baseEnvironment, commandTimeout, lastLines } from '../lib/command.ts';
import { abortError, CoveyError } from '../lib/errors.ts';
import { withOutput } from '../lib/output-block.ts';

/**
 * Sends a line to a program and returns its response. An abort stops only the wait. Errors:
 * `cancelled`, `timeout`, and `failed` if the program exits or cannot start.
 * @param label names the request in errors
 */
type Coprocess = (
  line: string,
  options: { label: string; signal?: AbortSignal | undefined },
) => Promise<string>;

interface PendingRequest {
  label: string;
  resolve(line: string): void;
  reject(error: CoveyError): void;
}

type Program = ReturnType<typeof startProgram>;

const TIMEOUT_MS = 300_000;

/** The longest delay of a timer, which is almost 25 days. */
export const NO_TIMEOUT_MS = 2 ** 31 - 1;

/** This is longer than the default interval of replication, which therefore starts no process. */
const IDLE_MS = 60_000;

/**
 * Wraps a program that responds to each line of input with one line, and exits at the end of its
 * input. The program starts with the first request, and again after it has exited or timed out.
 */
export function createCoprocess(file: string, args: readonly string[], timeoutMs = TIMEOUT_MS): Coprocess {
  let running: Program | undefined;
  return async (line, options) => {
    if (options.signal?.aborted) throw abortError(options.signal, options.label);
    if (!running?.isAlive()) running = startProgram(file, args);
    return await request(running, line, options, timeoutMs);
  };
}

/** The exclusive use of one process of a pool. A request that fails discards the process. */
interface CoprocessSession {
  request: Coprocess;
  /** Returns the process to the pool. */
  release(): void;
  /** Closes the input of the process. */
  discard(): void;
}

/** Returns a function that provides an idle process of the program, or a new one. Idle processes exit. */
export function createCoprocessSessions(
  file: string,
  args: readonly string[],
  { idleMs = IDLE_MS, timeoutMs = TIMEOUT_MS } = {},
): () => CoprocessSession {
  const idle: { program: Program; timer: NodeJS.Timeout }[] = [];
  return () => {
    const reused = idle.pop();
    clearTimeout(reused?.timer);
    const program = reused?.program.isAlive() ? reused.program : startProgram(file, args);
    return {
      request: (line, options) =>
        request(program, line, options, timeoutMs).catch((thrown: unknown) => {
          // After an abort, the program is still busy.
          program.close();
          throw thrown;
        }),
      release: () => void idle.push({ program, timer: setTimeout(program.close, idleMs).unref() }),
      discard: program.close,
    };
  };
}

/** Like `createCoprocess`, but each concurrent request has its own process. */
export function createCoprocessPool(file: string, args: readonly string[], idleMs = IDLE_MS): Coprocess {
  const openSession = createCoprocessSessions(file, args, { idleMs });
  return async (line, options) => {
    if (options.signal?.aborted) throw abortError(options.signal, options.label);
    const session = openSession();
    const response = await session.request(line, options);
    session.release();
    return response;
  };
}

async function request(
  program: Program,
  line: string,
  { label, signal }: Parameters<Coprocess>[1],
  timeoutMs: number,
): Promise<string> {
  const { promise, resolve, reject } = Promise.withResolvers<string>();
  const onAbort = () => signal && reject(abortError(signal, label));
  signal?.addEventListener('abort', onAbort);
  // Only this timer keeps the event loop alive, so an idle program never prevents an exit.
  const timer = setTimeout(() => program.stop((each) => commandTimeout(each, timeoutMs)), timeoutMs);
  try {
    if (!program.isAlive()) throw new CoveyError('failed', `${label} failed: its helper process has exited.`);
    program.send(line, { label, resolve, reject });
    return await promise;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener('abort', onAbort);
  }
}

function startProgram(file: string, args: readonly string[]) {
  const child = spawn(file, args, { env: baseEnvironment, cwd: '/' });
  const pending: PendingRequest[] = [];
  let isAlive = true;
  let partialLine = '';
  let stderr = '';

  function stop(errorFor: (label: string) => CoveyError): void {
    isAlive = false;
    if (child.pid !== undefined) child.kill('SIGKILL');
    for (const { label, reject } of pending.splice(0)) reject(errorFor(label));
  }
  const fail = (reason: string) =>
    stop((label) => new CoveyError('failed', withOutput(`${label} failed: ${reason}.`, stderr)));

  child.on('error', ({ message }) => fail(message));
  child.on('close', (status, signal) => fail(`${file} exited with ${status ?? signal}`));
  child.stdin.on('error', () => undefined); // The exit that broke the pipe is reported instead.
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => {
    stderr = lastLines(stderr + chunk);
  });
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    const [first = '', ...others] = chunk.split('\n');
    partialLine += first;
    for (const next of others) {
      pending.shift()?.resolve(partialLine);
      partialLine = next;
    }
  });
  child.unref();
  for (const pipe of [child.stdin, child.stdout, child.stderr]) (pipe as Socket).unref();

  return {
    isAlive: () => isAlive,
    stop,
    /** Lets the program exit once it has responded. */
    close(): void {
      isAlive = false;
      child.stdin.end();
    },
    send(line: string, waiting: PendingRequest): void {
      pending.push(waiting);
      child.stdin.write(`${line}\n`);
    },
  };
}
