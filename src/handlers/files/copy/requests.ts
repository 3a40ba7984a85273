import { z } from 'zod';
import { CoveyError } from '../../../lib/errors.ts';
import { toByteString } from '../../../lib/file-copy/entries.ts';
import { isValidFileName } from '../../../lib/file-copy/entry-rules.ts';
import { parseCallRequest } from '../../containers/index.ts';

const locationFields = {
  app: z.string().min(1, 'is required'),
  service: z.string(),
  path: z
    .string()
    .min(1, 'is required')
    .max(4095)
    .regex(/^[^\0]*$/u, 'must not contain a NUL character'),
};

const uploadSchema = z
  .object({
    ...locationFields,
    sourceName: z.string().refine((name) => name === '' || isValidFileName(toByteString(name)), {
      message: 'must be a file name',
    }),
    sourceIsDirectory: z.boolean(),
    totalBytes: z.number().int().min(0),
    owner: z.string().regex(/^([\w.-]+(:[\w.-]+)?)?$/, 'must have the form USER or USER:GROUP'),
    preserveOwners: z.boolean(),
    keepLinks: z.boolean(),
    force: z.boolean(),
  })
  .refine(({ owner, preserveOwners }) => owner === '' || !preserveOwners, {
    path: ['owner'],
    message: 'cannot be used together with preserveOwners',
  })
  .refine(({ sourceName, sourceIsDirectory }) => sourceName !== '' || sourceIsDirectory, {
    path: ['sourceName'],
    message: 'is required for a file',
  });

const downloadSchema = z.object({ ...locationFields, followLink: z.boolean() });

export type UploadRequest = z.output<typeof uploadSchema>;
export type DownloadRequest = z.output<typeof downloadSchema>;

/** @throws CoveyError `invalid` */
export function parseUploadRequest(start: unknown): UploadRequest {
  if (start) return parseCallRequest(start, uploadSchema, 'copy');
  throw new CoveyError('invalid', 'The first message of a copy must contain the `start` field.');
}

/** @throws CoveyError `invalid` */
export const parseDownloadRequest = (request: unknown): DownloadRequest =>
  parseCallRequest(request ?? {}, downloadSchema, 'copy');

/** Reads the first message of a stream, and returns it with the remaining ones. */
export async function splitFirstMessage<T>(
  messages: AsyncIterable<T>,
): Promise<{ first: T | undefined; rest: AsyncIterable<T> }> {
  const iterator = messages[Symbol.asyncIterator]();
  const first = await iterator.next();
  return { first: first.done ? undefined : first.value, rest: { [Symbol.asyncIterator]: () => iterator } };
}
