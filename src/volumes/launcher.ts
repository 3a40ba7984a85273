// Node.js forks the whole peer to start a command, which blocks it and costs a round of replication more
// than the commands themselves. A small process therefore starts those of the transfers.
import { constants as fileFlags, openSync } from 'node:fs';
import { Socket } from 'node:net';
import { constants } from 'node:os';
import { fileURLToPath } from 'node:url';
import { abortError } from '../lib/errors.ts';
import { hasCode } from '../lib/files.ts';
import { createCoprocessSessions, NO_TIMEOUT_MS } from './coprocess.ts';

/** How a command has ended. It has either an exit code or the name of a signal. */
export interface CommandExit {
  exitCode: number | undefined;
  signal: string | undefined;
  stderr: string;
}

interface LaunchedCommand {
  /** The command's input or output. The output can still be read after the exit. */
  pipe: Socket;
  /** Settles when the command has exited. Errors: `failed` if the launcher has died. */
  exit: Promise<CommandExit>;
}

interface LaunchOptions {
  streams: 'stdin' | 'stdout';
  /** Added to the base environment. */
  env: Readonly<Record<string, string>>;
  label: string;
  /** Kills the command, and closes the pipe. The caller must abort it in the end. */
  signal: AbortSignal;
}

/** `node/priorities` recognizes the launcher by this name. */
const PROGRAM = fileURLToPath(new URL('./launcher.pl', import.meta.url));

const openSession = createCoprocessSessions('perl', [PROGRAM], { timeoutMs: NO_TIMEOUT_MS });

const toHex = (word: string) => Buffer.from(word).toString('hex');

/** Errors: `failed` if the launcher cannot start a process, and the signal's reason. */
export async function launchCommand(
  command: readonly string[],
  { streams, env, label, signal }: LaunchOptions,
): Promise<LaunchedCommand> {
  if (signal.aborted) throw abortError(signal, label);
  const session = openSession();
  const variables = Object.entries(env).map((entry) => toHex(entry.join('=')));
  const request = [streams, variables.join(','), ...command.map(toHex)].join(' ');
  const [pid = '', path = ''] = (await session.request(request, { label })).split(' ');
  const pipe = openPipe(path, streams, session.discard);
  let isRunning = true;
  const stop = () => {
    // The command must die before its input is closed, or it would take that for the end of the stream.
    if (isRunning) kill(Number(pid));
    pipe.destroy();
  };
  if (signal.aborted) stop();
  else signal.addEventListener('abort', stop, { once: true });
  const exit = session.request('', { label }).then((response) => {
    isRunning = false;
    session.release();
    return parseExit(response);
  });
  return { pipe, exit };
}

/** @param onFailure makes the launcher kill the command */
function openPipe(path: string, streams: LaunchOptions['streams'], onFailure: () => void): Socket {
  const isInput = streams === 'stdin';
  try {
    const fd = openSync(path, (isInput ? fileFlags.O_WRONLY : fileFlags.O_RDONLY) | fileFlags.O_NONBLOCK);
    const pipe = new Socket({ fd, readable: !isInput, writable: isInput });
    return pipe.on('error', () => undefined); // The exit that broke the pipe is reported instead.
  } catch (thrown) {
    onFailure();
    throw thrown;
  }
}

function kill(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL');
  } catch (thrown) {
    if (!hasCode(thrown, 'ESRCH')) throw thrown;
  }
}

function parseExit(response: string): CommandExit {
  const [status = '', output = ''] = response.split(' ');
  const signalNumber = Number(status) & 0x7f;
  return {
    exitCode: signalNumber === 0 ? Number(status) >> 8 : undefined,
    signal: Object.entries(constants.signals).find(([, each]) => each === signalNumber)?.[0],
    stderr: Buffer.from(output, 'hex').toString(),
  };
}
