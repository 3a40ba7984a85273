import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';

/** The kind of call, for error messages. */
export type StreamCallName = 'export' | 'exec' | 'run' | 'port forward' | 'copy';

export const serviceNameSchema = z.string().regex(/^[A-Za-z0-9._-]{1,128}$/, 'must be the name of a service');

const requestOf = (call: StreamCallName): string => `${call.startsWith('e') ? 'an' : 'a'} ${call} request`;

/**
 * Reads and validates the `start` field in the first message of a request stream. The caller reads
 * either `rest`, the remaining messages, or `all`, which starts with the first one again.
 * @throws CoveyError `invalid`
 */
export async function readStartMessage<Message extends { start?: unknown }, Start>(
  inputs: AsyncIterable<Message>,
  schema: z.ZodType<Start>,
  call: StreamCallName,
): Promise<{ start: Start; rest: AsyncIterable<Message>; all: AsyncIterable<Message> }> {
  const iterator = inputs[Symbol.asyncIterator]();
  const { value: first, done } = await iterator.next();
  if (done || !first.start)
    throw new CoveyError(
      'invalid',
      `The first message of ${requestOf(call)} must contain the \`start\` field.`,
    );
  const rest = { [Symbol.asyncIterator]: () => iterator };
  return { start: parseCallRequest(first.start, schema, call), rest, all: prepend(first, rest) };
}

/** @throws CoveyError `invalid` */
export function parseCallRequest<Request>(
  request: unknown,
  schema: z.ZodType<Request>,
  call: StreamCallName,
): Request {
  const { success, data, error } = schema.safeParse(request);
  if (success) return data;
  const problems = error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  throw new CoveyError('invalid', `Invalid ${call} request: ${problems}.`);
}

export const repeatedStartError = (call: StreamCallName): CoveyError =>
  new CoveyError('invalid', `Only the first message of ${requestOf(call)} may contain the \`start\` field.`);

async function* prepend<Message>(
  first: Message,
  rest: AsyncIterable<Message>,
): AsyncGenerator<Message, void> {
  yield first;
  yield* rest;
}
