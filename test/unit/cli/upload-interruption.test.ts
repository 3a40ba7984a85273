import { expect, test } from 'vitest';
import { uploadFiles } from '../../../src/cli/copy/upload.ts';
import { CoveyError } from '../../../src/lib/errors.ts';

/** Uploads this file to a peer that fails with `error` before it reads anything. */
function uploadFailingWith(error: CoveyError) {
  const connection = {
    exchange: () => {
      throw error;
    },
  };
  const session = { connection, signal: new AbortController().signal };
  const paths = { local: import.meta.filename, remote: { app: 'shop', service: '', path: '/data' } };
  return uploadFiles(session as never, paths, {}, {} as never);
}

test('an interrupted upload reports that no file was changed', async () => {
  await expect(uploadFailingWith(new CoveyError('unavailable', 'The peer is gone.'))).rejects.toThrow(
    'The peer is gone. No file was changed.',
  );
});

test("the master's own report of an incomplete copy is passed on unchanged", async () => {
  const error = new CoveyError('unavailable', 'Any wording.', { reason: 'copy-incomplete' });
  await expect(uploadFailingWith(error)).rejects.toBe(error);
});
