import { namedAppSource } from '../../../app/identity.ts';
import { callPush } from '../../apps/push-call.ts';
import type { CliSession } from '../../session.ts';
import { packObjects } from './git-objects.ts';
import type { PreparedUpload } from './prepare-upload.ts';

/**
 * Sends the objects that the cluster does not have. The running app does not change.
 * @param target `master` and `slave` are empty if they are not chosen yet
 */
export async function sendUpload(
  { root, commit, objects }: PreparedUpload,
  { app, master = '', slave = '' }: { app: string; master?: string | undefined; slave?: string | undefined },
  session: Pick<CliSession, 'connection' | 'signal'>,
): Promise<{ commit: string; sentBytes: number }> {
  const start = { ...namedAppSource(app), commit, master, slave, force: true };
  const { bytes } = await callPush(session, start, async function* (_there, stored) {
    if (stored.has(commit)) return;
    const missing = objects.filter(({ id }) => !stored.has(id));
    yield* packObjects(root, missing);
  });
  return { commit, sentBytes: bytes };
}
