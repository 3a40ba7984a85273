import { spawn } from 'node:child_process';
import type { Socket } from 'node:net';
import { abortError, baseEnvironment, commandTimeout, lastLines } from '../lib/command.ts';
import { CoveyError } from '../lib/errors.ts';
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

/**
 * Wraps a program that responds to each line of input with one line, and exits at the end of its
 * input. The program starts with the first request, and again after it has exited or timed out.
 */
export function createCoprocess(file: string, args: readonly string[], timeoutMs = 300_000): Coprocess {
  let running: ReturnType<typeof startProgram> | undefined;
  return async (line, { label, signal }) => {
    if (signal?.aborted) throw abortError(signal, label);
    if (!running?.isAlive()) running = startProgram(file, args);
    const program = running;
    const { promise, resolve, reject } = Promise.withResolvers<string>();
    const onAbort = () => signal && reject(abortError(signal, label));
    signal?.addEventListener('abort', onAbort);
    // Only this timer keeps the event loop alive, so an idle program never prevents an exit.
    const timer = setTimeout(() => program.stop((each) => commandTimeout(each, timeoutMs)), timeoutMs);
    try {
      program.send(line, { label, resolve, reject });
      return await promise;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', onAbort);
    }
  };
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
    send(line: string, request: PendingRequest): void {
      pending.push(request);
      child.stdin.write(`${line}\n`);
    },
  };
}
