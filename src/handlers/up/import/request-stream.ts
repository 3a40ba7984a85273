import { CoveyError } from '../../../lib/errors.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';

/** The requests of a bidirectional call, which several parts of a handler read in turn. */
export interface RequestReader<T> {
  /** Returns the next message, or undefined if the caller has closed its stream. */
  next(signal: AbortSignal): Promise<T | undefined>;
}

export function createRequestReader<T>(requests: AsyncIterable<T>): RequestReader<T> {
  const iterator = requests[Symbol.asyncIterator]();
  return {
    async next(signal) {
      const { done, value } = await unlessAborted(iterator.next(), signal);
      return done ? undefined : value;
    },
  };
}

/** Yields the `data` of all remaining messages. Errors: `invalid` for any other message. */
export async function* readDataMessages(
  reader: RequestReader<{ data?: Buffer }>,
  signal: AbortSignal,
): AsyncGenerator<Buffer> {
  for (let message = await reader.next(signal); message; message = await reader.next(signal)) {
    if (!message.data) throw unexpectedMessageError('data');
    yield message.data;
  }
}

export const unexpectedMessageError = (field: string): CoveyError =>
  new CoveyError('invalid', `The next message of the import request must contain the \`${field}\` field.`);
