import { rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { readIfExists, writeNewFile } from '../../lib/files.ts';
import { localClusterDir } from '../clusters.ts';

/** A JSON file in `~/.covey/machines/CLUSTER`. */
export interface LocalState<T> {
  path: string;
  /** Returns undefined if the file does not exist. Errors: `invalid` if it is damaged. */
  read(): Promise<T | undefined>;
  write(value: T): Promise<void>;
  remove(): Promise<void>;
}

export function localState<T>(cluster: string, name: string, schema: z.ZodType<T>): LocalState<T> {
  const path = join(localClusterDir('machines', cluster), name);
  return {
    path,
    async read() {
      const text = await readIfExists(path);
      try {
        return text === undefined ? undefined : schema.parse(JSON.parse(text));
      } catch (thrown) {
        throw new CoveyError('invalid', `The file ${path} is damaged.`, {
          cause: thrown,
          hint: 'Repair or delete the file.',
        });
      }
    },
    write: (value) =>
      writeNewFile(path, `${JSON.stringify(value, undefined, 2)}\n`, { mode: 0o600, overwrite: true }),
    remove: () => rm(path, { force: true }),
  };
}
