import type { z } from 'zod';
import { asCoveyError, CoveyError } from './errors.ts';
import { readIfThere, writeIfChanged } from './files.ts';
import type { Logger } from './logger.ts';

/** A small JSON file of the peer's state: in memory, and on disk so that a restart knows it too. */
export interface StateFile<T> {
  value(): T;
  /**
   * Holds in memory at once. Several come to the disk in their order, also after one that failed.
   * Errors: `failed` says that it is not on disk.
   */
  set(value: T): Promise<void>;
}

/** Hears of a file that can't be read. The peer begins anew: that never keeps a node down. */
export interface Loss {
  unreadable(error: CoveyError): void;
}

/** Says what was lost. @param consequence what comes of it, as half a sentence */
export const mayBeLost = (logger: Pick<Logger, 'error'>, consequence: string): Loss => ({
  unreadable: (error) => logger.error(`${error.message} As a result, ${consequence}`),
});

/**
 * Reads a file of the peer's state; one that is not there is `empty`.
 * @param sync a power cut takes nothing back that `set` has ended for
 */
export async function openStateFile<T>(
  path: string,
  options: { schema: z.ZodType<T>; empty: T; loss: Loss; sync?: boolean },
): Promise<StateFile<T>> {
  let value = (await loadState(path, options)) ?? options.empty;
  let writing = Promise.resolve();
  return {
    value: () => value,
    set: (next) => {
      value = next;
      // With all that is known by then; a file is not compared with one that is about to change.
      const write = async () => {
        await writeIfChanged(path, `${JSON.stringify(value, null, 2)}\n`, options);
      };
      writing = writing.then(write, write);
      return writing;
    },
  };
}

/** The content of a state file; undefined without one, and for one that can't be read. */
export async function loadState<T>(
  path: string,
  { schema, loss }: { schema: z.ZodType<T>; loss: Loss },
): Promise<T | undefined> {
  try {
    const text = await readIfThere(path);
    return text === undefined ? undefined : parse(path, text, schema);
  } catch (thrown) {
    loss.unreadable(asCoveyError(thrown));
    return undefined;
  }
}

function parse<T>(path: string, text: string, schema: z.ZodType<T>): T {
  try {
    return schema.parse(JSON.parse(text));
  } catch (cause) {
    throw new CoveyError('invalid', `${path} is corrupt or has an unexpected format.`, { cause });
  }
}

/** Waits for a write. What failed is known in memory; only a restart would forget it. */
export async function written(logger: Pick<Logger, 'error'>, writing: Promise<void>): Promise<void> {
  await writing.catch((thrown) => logger.error(asCoveyError(thrown).message));
}
