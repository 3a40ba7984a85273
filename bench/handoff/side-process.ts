import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { execa } from 'execa';
import { ALLOCATOR_ENV, PEER_NODE_OPTIONS } from '../peer-options.ts';

/** A running side of a transfer (side-main.ts). Disposing it closes its input and waits for its exit. */
interface SideProcess extends AsyncDisposable {
  /** Returns the next line of output, parsed as JSON. */
  read<T>(): Promise<T>;
  /** Writes a line, and returns the response. */
  call<T>(line: string): Promise<T>;
}

const PROGRAM = fileURLToPath(new URL('./side-main.ts', import.meta.url));
const TIMEOUT_MS = 30 * 60_000;

/** Starts a side with the Node.js options of a peer (see the Dockerfile), and those of this process. */
export function startSide(prefix: string[], args: string[], signal: AbortSignal): SideProcess {
  const node = [process.execPath, ...PEER_NODE_OPTIONS, ...process.execArgv];
  const [file = '', ...rest] = [...prefix, ...node, PROGRAM, ...args];
  const child = execa(file, rest, {
    env: ALLOCATOR_ENV,
    stderr: 'inherit',
    buffer: false,
    reject: false,
    cancelSignal: signal,
    killDescendants: true,
    timeout: TIMEOUT_MS,
  });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  async function read<T>(): Promise<T> {
    const { done, value } = await lines.next();
    signal.throwIfAborted();
    if (done) throw new Error(`The side "${args[0]}" exited without a result.`);
    return JSON.parse(value);
  }
  return {
    read,
    call(line) {
      child.stdin.write(`${line}\n`);
      return read();
    },
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await child;
    },
  };
}
