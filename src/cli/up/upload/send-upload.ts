import { namedAppSource } from '../../../app/identity.ts';
import { callPush } from '../../../rpc/push-call.ts';
import { packMissingObjects } from '../../../workflows/git-objects.ts';
import type { CliSession } from '../../session.ts';
import type { PreparedUpload } from './prepare-upload.ts';

/**
 * Sends the objects that the cluster does not have. The running app does not change.
 * @param target `master` and `slave` are empty if they are not chosen yet
 */
export async function sendUpload(
  { commit, objects }: PreparedUpload,
  { app, master = '', slave = '' }: { app: string; master?: string | undefined; slave?: string | undefined },
  session: Pick<CliSession, 'connection' | 'signal'>,
): Promise<{ commit: string; sentBytes: number }> {
  const start = { ...namedAppSource(app), commit, master, slave, force: true };
  const { bytes } = await callPush(session, start, (_there, stored) =>
    packMissingObjects({ commit, objects }, stored),
  );
  return { commit, sentBytes: bytes };
}
