import { createHash } from 'node:crypto';
import { mkdir, readdir, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { z } from 'zod';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import { CoveyError, type ErrorCode } from '../../lib/errors.ts';
import { ifExists, writeIfChanged } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { loadState, logStateLoss } from '../../lib/state-file.ts';

/** How many of this peer's latest operations are retained. */
const MAX_OPERATIONS = 100;

interface FinishedProgress {
  messages: readonly Progress[];
  error?: CoveyError | undefined;
}

/** Stores the progress of finished operations, so that it survives a restart and uses no memory. */
export interface ProgressFiles {
  /** Never rejects: a failure is logged, and only loses the details of this operation. */
  save(key: string, progress: FinishedProgress): Promise<void>;
  load(key: string): Promise<FinishedProgress | undefined>;
}

const schema = z.object({
  messages: z.array(z.looseObject({})),
  error: z.object({ code: z.string(), message: z.string(), hint: z.string().optional() }).optional(),
});

export function openProgressFiles(
  stateDir: string,
  logger: Pick<Logger, 'error'>,
  maxOperations = MAX_OPERATIONS,
): ProgressFiles {
  const directory = join(stateDir, 'progress');
  // The key comes from a request, so it must not become part of a path.
  const fileOf = (key: string) => join(directory, `${createHash('sha256').update(key).digest('hex')}.json`);
  const loss = logStateLoss(logger, 'the steps of one operation cannot be shown.');
  return {
    async save(key, { messages, error }) {
      const stored = {
        messages,
        error: error && { code: error.code, message: error.message, hint: error.hint },
      };
      try {
        // The output of an app's build is as private as its logs.
        await mkdir(directory, { recursive: true, mode: 0o700 });
        await writeIfChanged(fileOf(key), JSON.stringify(stored));
        await removeOldest(directory, maxOperations);
      } catch (thrown) {
        logger.error(`Cannot store the steps of an operation: ${String(thrown)}`);
      }
    },
    async load(key) {
      const stored = await loadState(fileOf(key), { schema, loss });
      if (!stored) return undefined;
      const { messages, error } = stored;
      if (!error) return { messages };
      return {
        messages,
        error: new CoveyError(error.code as ErrorCode, error.message, error.hint ? { hint: error.hint } : {}),
      };
    },
  };
}

async function removeOldest(directory: string, maxFiles: number): Promise<void> {
  const paths = (await readdir(directory)).map((name) => join(directory, name));
  if (paths.length <= maxFiles) return;
  const files = await Promise.all(
    paths.map(async (path) => ({ path, at: (await ifExists(stat(path)))?.mtimeMs ?? 0 })),
  );
  for (const { path } of files.toSorted((a, b) => b.at - a.at).slice(maxFiles))
    await rm(path, { force: true });
}
