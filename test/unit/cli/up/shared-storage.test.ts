import { expect, it } from 'vitest';
import type { CliSession } from '../../../../src/cli/session.ts';
import { askAboutSharedStorage } from '../../../../src/cli/up/questions.ts';
import { createWarning } from '../../../../src/lib/warnings.ts';

it.each([
  ['the default answer selects a separate volume', 'media', '', [], [{ path: 'media', use: 'data' }]],
  ['the second answer shares the storage', 'media', '2', ['media'], []],
  ['storage that the app may already use stays as it is', 'nfs://nas/media', '', [], []],
])('%s', async (_, subject, answer, share, paths) => {
  async function* stream() {
    const warningDetails = [createWarning('storage-shared', { subject, message: 'shop also writes there.' })];
    yield { plan: { warnings: [], warningDetails }, outcome: null };
  }
  const session = { connection: { stream } } as unknown as CliSession;
  const options = { candidates: ['media'], prompt: async () => answer };
  expect(await askAboutSharedStorage(session, { app: 'staging' }, options)).toMatchObject({ share, paths });
});
