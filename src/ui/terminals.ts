import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { z } from 'zod';
import type { ExecInput } from '../generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../generated/covey/v1/ExecOutput.ts';
import { CoveyError } from '../lib/errors.ts';

/** Runs bash if the container has it, and sh otherwise. */
const SHELL = ['sh', '-c', 'exec "$(command -v bash || command -v sh)"'];

const size = z.object({ rows: z.int(), columns: z.int() });
const startSchema = z.object({ app: z.string(), container: z.string(), node: z.string(), size });
const inputSchema = z.object({ id: z.string(), typed: z.string().optional(), size: size.optional() });

/** The messages to the browser: first the terminal's ID, then its output, then the exit code. */
export type TerminalMessage = { id: string } | { bytes: string } | { exitCode: number };

/** Interactive shells in containers. Each runs for as long as its browser stays connected. */
export interface Terminals {
  /**
   * Starts a shell. `bytes` is in base64, because a chunk may stop in the middle of a character.
   */
  open(request: object, signal: AbortSignal): AsyncGenerator<TerminalMessage, void, undefined>;
  /** Sends input or a new size. Resolves once the terminal can accept more. */
  type(request: object, signal: AbortSignal): Promise<void>;
}

export function createTerminals(
  run: (
    inputs: (ended: AbortSignal) => AsyncIterable<ExecInput>,
    signal: AbortSignal,
  ) => AsyncIterable<ExecOutput>,
): Terminals {
  const open = new Map<string, PassThrough>();

  return {
    open: async function* (request, signal) {
      const start = {
        ...startSchema.parse(request),
        argv: SHELL,
        tty: true,
        environment: ['TERM=xterm-256color'],
      };
      const id = randomUUID();
      const inputQueue = new PassThrough({ objectMode: true });
      inputQueue.write({ start });
      open.set(id, inputQueue);
      const inputs = (ended: AbortSignal) => {
        ended.addEventListener('abort', () => inputQueue.destroy(), { once: true });
        return inputQueue as AsyncIterable<ExecInput>;
      };
      try {
        yield { id };
        for await (const { stdout, exitCode } of run(inputs, signal)) {
          if (stdout) yield { bytes: stdout.toString('base64') };
          if (typeof exitCode === 'number') yield { exitCode };
        }
      } finally {
        open.delete(id);
        inputQueue.destroy();
      }
    },
    type: async (request, signal) => {
      const { id, typed, size: resize } = inputSchema.parse(request);
      const inputQueue = open.get(id);
      if (inputQueue === undefined) {
        throw new CoveyError('not-found', 'This terminal is closed.', { hint: 'Open a new terminal.' });
      }
      const input = resize ? { resize } : { stdin: Buffer.from(typed ?? '') };
      // If the terminal closes in the meantime, it never drains.
      if (!inputQueue.write(input))
        await Promise.race([once(inputQueue, 'drain', { signal }), once(inputQueue, 'close', { signal })]);
    },
  };
}
