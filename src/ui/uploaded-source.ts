// The sources of `Up` that a browser describes, and that this process uploads for it.

import { z } from 'zod';
import type { UpRequest } from '../generated/covey/v1/UpRequest.ts';
import { CATALOG_TIMEOUT_MS } from '../lib/catalog.ts';
import { isJsonObject } from '../lib/json.ts';
import type { PeerConnection } from '../rpc/connection.ts';
import { clusterMethods } from '../rpc/proto.ts';
import { uploadObjects } from '../rpc/push-call.ts';
import { packMissingObjects } from '../workflows/git-objects.ts';

interface UploadSession {
  connection: PeerConnection;
  signal: AbortSignal;
}

/** Imported on demand, so that the CLI starts without the YAML parser. */
export const loadComposeSource = () => import('../workflows/compose-source.ts');

/** `catalog` is `CATALOG/NAME`. `hostAccess` has the sentences that the user has accepted. */
const catalogSourceSchema = z.object({ catalog: z.string(), hostAccess: z.array(z.string()) });

/**
 * Uploads the compose file in `source.compose` of a request, or the template in `source.catalog`, and
 * returns the request with that upload as its source. Any other request is returned unchanged.
 */
export async function withUploadedSource(
  peers: { connection(): Promise<PeerConnection> },
  request: UpRequest,
  signal: AbortSignal,
): Promise<UpRequest> {
  const { app = '' } = request;
  const source: unknown = request.source;
  if (!isJsonObject(source) || !('compose' in source || 'catalog' in source)) return request;
  const session = { connection: await peers.connection(), signal };
  if ('catalog' in source) return withTemplate(session, request, catalogSourceSchema.parse(source));
  const upload = (await loadComposeSource()).prepareComposeUpload(app, source);
  await uploadObjects(session, upload, (stored) => packMissingObjects(upload, stored));
  return { ...request, source: { upload: upload.commit } };
}

/** The values are generated here, so that they never reach the browser. */
async function withTemplate(
  session: UploadSession,
  request: UpRequest,
  { catalog: name, hostAccess }: z.output<typeof catalogSourceSchema>,
): Promise<UpRequest> {
  const { connection, signal } = session;
  const { assertHostAccessAccepted, prepareTemplateUpload } = await import(
    '../workflows/template-install.ts'
  );
  const app = request.createOnly ? '' : (request.app ?? '');
  const options = { signal, deadline: CATALOG_TIMEOUT_MS };
  const template = await connection.call(clusterMethods.Template, { name, app }, options);
  assertHostAccessAccepted(template, hostAccess);
  const stored = app === '' ? undefined : await connection.call(clusterMethods.Settings, { app }, options);
  const { upload, request: completed } = prepareTemplateUpload(template, request, stored);
  await uploadObjects(session, upload, (known) => packMissingObjects(upload, known));
  return completed;
}
