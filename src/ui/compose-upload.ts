import { isJsonObject } from '../lib/json.ts';
import type { PeerConnection } from '../rpc/connection.ts';
import { callPush } from '../rpc/push-call.ts';
import { packMissingObjects } from '../workflows/git-objects.ts';

/** Imported on demand, so that the CLI starts without the YAML parser. */
export const loadComposeSource = () => import('../workflows/compose-source.ts');

/**
 * Uploads the file that a browser has put in `source.compose` of an `Up` request, and returns the
 * request with that upload as its source. Any other request is returned unchanged.
 */
export async function withUploadedCompose(
  peers: { connection(): Promise<PeerConnection> },
  request: { app?: unknown; source?: unknown },
  signal: AbortSignal,
): Promise<object> {
  if (!isJsonObject(request.source) || !('compose' in request.source)) return request;
  const { prepareComposeUpload } = await loadComposeSource();
  const upload = prepareComposeUpload(String(request.app ?? ''), request.source);
  const { repo, branch, commit } = upload;
  const connection = await peers.connection();
  await callPush({ connection, signal }, { repo, branch, commit, force: true }, (_there, stored) =>
    packMissingObjects(upload, stored),
  );
  return { ...request, source: { upload: commit } };
}
