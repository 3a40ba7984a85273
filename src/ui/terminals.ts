import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { z } from 'zod';
import type { ExecInput } from '../generated/covey/v1/ExecInput.ts';
import type { ExecOutput__Output as ExecOutput } from '../generated/covey/v1/ExecOutput.ts';
import { CoveyError } from '../lib/errors.ts';

/** The best shell that the container has. */
const SHELL = ['sh', '-c', 'exec "$(command -v bash || command -v sh)"'];

const size = z.object({ rows: z.int(), columns: z.int() });
const startSchema = z.object({ app: z.string(), container: z.string(), node: z.string(), size });
const inputSchema = z.object({ id: z.string(), typed: z.string().optional(), size: size.optional() });

/** What a page is told: first by which name it may type, then what comes, and how it has ended. */
type Told = { id: string } | { bytes: string } | { exitCode: number };

/** Shells in containers, each for as long as its page listens. */
export interface Terminals {
  /** `bytes` are in base64: any part of a character may be the last. */
  open(request: object, signal: AbortSignal): AsyncGenerator<Told, void, undefined>;
  /** What is typed, or another size. Resolves once there is room for more. */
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
      const keys = new PassThrough({ objectMode: true });
      keys.write({ start });
      open.set(id, keys);
      const inputs = (ended: AbortSignal) => {
        ended.addEventListener('abort', () => keys.destroy(), { once: true });
        return keys as AsyncIterable<ExecInput>;
      };
      try {
        yield { id };
        for await (const { stdout, exitCode } of run(inputs, signal)) {
          if (stdout) yield { bytes: stdout.toString('base64') };
          if (typeof exitCode === 'number') yield { exitCode };
        }
      } finally {
        open.delete(id);
        keys.destroy();
      }
    },
    type: async (request, signal) => {
      const { id, typed, size: resize } = inputSchema.parse(request);
      const keys = open.get(id);
      if (keys === undefined) {
        throw new CoveyError('not-found', 'This terminal is closed.', { hint: 'Open a new terminal.' });
      }
      const input = resize ? { resize } : { stdin: Buffer.from(typed ?? '') };
      // Where it ends meanwhile nobody reads the rest.
      if (!keys.write(input))
        await Promise.race([once(keys, 'drain', { signal }), once(keys, 'close', { signal })]);
    },
  };
}
