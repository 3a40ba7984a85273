import type { IncomingMessage } from 'node:http';
import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import type { WebAssets } from './assets.ts';
import { readJsonBody } from './http.ts';
import { followUiOperation, streamLiveUpdates } from './live.ts';
import type { UiSession } from './session.ts';
import type { UiUploads } from './uploads.ts';

const operationSchema = z.object({ method: z.string(), request: z.record(z.string(), z.unknown()) });
const idSchema = z.object({ id: z.string() });
const followSchema = z.object({ app: z.string(), id: z.string() });

/** A UI session, held for the duration of one request. */
export interface OpenUiSession extends UiSession, Disposable {
  /** Aborts the streams of this session. */
  signal: AbortSignal;
  /** The only API paths that the user may request. If absent, the peer's access rules alone apply. */
  allowedPaths?: readonly string[];
  /** Signs the user out. */
  signOut?(signal: AbortSignal): Promise<void>;
}

interface UiApiCall {
  session: OpenUiSession;
  /** The key or token with which the browser authenticated. */
  key: string;
  /** The part of the URL path after `/api/`: an RPC, or one of the web UI's own endpoints. */
  path: string;
  query: URLSearchParams;
  body: IncomingMessage;
  signal: AbortSignal;
}

/** Yields the replies to an authenticated request. */
export async function* routeUiApiCall(
  { assets, uploads }: { assets: () => Promise<WebAssets>; uploads: UiUploads },
  { session, key, path, query, body, signal }: UiApiCall,
): AsyncGenerator<object, void, undefined> {
  if (session.allowedPaths?.includes(path) === false)
    throw new CoveyError('denied', 'Your role can only open protected sites.', {
      hint: 'Ask an admin for another role, or sign in as another user.',
    });
  if (path === 'upload-chunk') {
    await uploads.write(key, Object.fromEntries(query), body);
    return yield {};
  }
  const request = await readJsonBody(body);
  if (path === 'upload') return yield* uploads.open(key, await session.connection(), request, signal);
  const { operations, terminals, call } = session;
  if (path === 'live') {
    const { version } = await assets();
    for await (const update of streamLiveUpdates(session, signal)) yield { ...update, version };
    return;
  }
  if (path === 'follow') return yield* followUiOperation(call, followSchema.parse(request), signal);
  if (path === 'sign-out') {
    await session.signOut?.(signal);
    return yield {};
  }
  if (path === 'begin') {
    const { method, request: operationRequest } = operationSchema.parse(request);
    return yield { id: operations.start(method, operationRequest) };
  }
  if (path === 'cancel' || path === 'forget') {
    const { id } = idSchema.parse(request);
    operations[path](id);
    return yield { id };
  }
  if (path === 'terminal') return yield* terminals.open(request, signal);
  if (path === 'type') {
    await terminals.type(request, signal);
    return yield {};
  }
  for await (const reply of call(path, request, signal))
    yield path === 'Files' ? withBase64Data(reply) : reply;
}

/** Encodes a chunk of a file as base64, because it may be binary. */
const withBase64Data = (reply: { data?: unknown }) =>
  Buffer.isBuffer(reply.data) ? { data: reply.data.toString('base64') } : reply;
