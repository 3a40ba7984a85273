import type { z } from 'zod';
import { asCoveyError, CoveyError } from './errors.ts';
import { readIfExists, writeIfChanged } from './files.ts';
import type { Logger } from './logger.ts';

/**
 * A small JSON file of peer state. It is cached in memory, and stored on disk to survive a restart.
 */
export interface StateFile<T> {
  value(): T;
  /**
   * Updates the value in memory immediately, then writes it. Writes run in order, and continue
   * after a failed one. Errors: `failed` if the value did not reach the disk.
   */
  set(value: T): Promise<void>;
}

/**
 * Is notified of an unreadable state file. The peer then starts with empty state, so that a damaged
 * file never keeps a node down.
 */
export interface StateLossHandler {
  unreadable(error: CoveyError): void;
}

/**
 * Returns a handler that logs the loss of a state file.
 * @param consequence completes the sentence "As a result, …"
 */
export const logStateLoss = (logger: Pick<Logger, 'error'>, consequence: string): StateLossHandler => ({
  unreadable: (error) => logger.error(`${error.message} As a result, ${consequence}`),
});

/**
 * Opens a state file. The value is `empty` if the file is missing or unreadable.
 * @param sync makes a value survive a power failure once `set` has resolved
 */
export async function openStateFile<T>(
  path: string,
  options: { schema: z.ZodType<T>; empty: T; loss: StateLossHandler; sync?: boolean },
): Promise<StateFile<T>> {
  let value = (await loadState(path, options)) ?? options.empty;
  let writing = Promise.resolve();
  return {
    value: () => value,
    set: (next) => {
      value = next;
      // Each write stores the latest value. Writes are serialized, so that the new content is never
      // compared with a file that is about to change.
      const write = async () => {
        await writeIfChanged(path, `${JSON.stringify(value, null, 2)}\n`, options);
      };
      writing = writing.then(write, write);
      return writing;
    },
  };
}

/** Returns the content of a state file, or undefined if it is missing or unreadable. */
export async function loadState<T>(
  path: string,
  { schema, loss }: { schema: z.ZodType<T>; loss: StateLossHandler },
): Promise<T | undefined> {
  try {
    const text = await readIfExists(path);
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

/**
 * Waits for a write and logs its failure. The value is still in memory, and only a restart loses
 * it.
 */
export async function logFailedWrite(logger: Pick<Logger, 'error'>, writing: Promise<void>): Promise<void> {
  await writing.catch((thrown) => logger.error(asCoveyError(thrown).message));
}
