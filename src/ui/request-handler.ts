import { once } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { asCoveyError } from '../lib/errors.ts';
import { serveWebAsset, type WebAssets } from './assets.ts';
import { readJsonBody, UI_HEADERS, writeErrorLine, writeJsonLine } from './http.ts';
import { type OpenUiSession, routeUiApiCall } from './routes.ts';
import { createUiUploads } from './uploads.ts';

const API_HEADERS = { ...UI_HEADERS, 'content-type': 'application/x-ndjson' };

/**
 * A streaming response sends an empty line at this interval, because the browser would not
 * otherwise notice a dead machine.
 */
const HEARTBEAT_INTERVAL_MS = 5_000;

/** The timeout of a request that needs no key. */
const PUBLIC_REQUEST_TIMEOUT_MS = 15_000;

/** The handlers of API paths that need no key. */
export type PublicUiHandlers = Readonly<
  Record<string, (request: object, signal: AbortSignal) => Promise<object>>
>;

/**
 * Returns the HTTP handler of the web UI. It serves the static files to anyone, and the API to
 * clients with a valid key.
 * @param options.authenticate returns the session for a key, and throws if the key is invalid
 * @param options.deniedStatus the status for an invalid key: 401 if the user can sign in with
 * another key, 403 if they must open another URL
 */
export function createUiRequestHandler(options: {
  assets: () => Promise<WebAssets>;
  authenticate: (key: string, request: IncomingMessage) => OpenUiSession;
  deniedStatus: 401 | 403;
  publicHandlers?: (request: IncomingMessage) => PublicUiHandlers;
}): (request: IncomingMessage, response: ServerResponse) => void {
  const { assets, authenticate, deniedStatus, publicHandlers = (): PublicUiHandlers => ({}) } = options;
  const uploads = createUiUploads();

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname, searchParams: query } = new URL(request.url ?? '/', 'http://localhost');
    if (!pathname.startsWith('/api/')) return await serveWebAsset(assets, pathname, response);
    if (request.method !== 'POST') return void response.writeHead(405, UI_HEADERS).end();
    const path = pathname.slice('/api/'.length);
    const handlers = publicHandlers(request);
    const publicHandler = Object.hasOwn(handlers, path) ? handlers[path] : undefined;
    if (publicHandler) return await respondPublicly(response, publicHandler);

    // Only the web UI can send this header. Another origin would need a CORS preflight.
    const key = String(request.headers['x-covey-key'] ?? '');
    using session = authenticateOrReject(key, response);
    if (!session) return;
    const disconnected = new AbortController();
    response.on('close', () => disconnected.abort());
    // Signing out aborts the session's signal, but the response must still be delivered.
    const signal =
      path === 'sign-out' ? disconnected.signal : AbortSignal.any([disconnected.signal, session.signal]);
    const replies = routeUiApiCall({ assets, uploads }, { session, key, path, query, body: request, signal });
    await writeReplies(response, replies, { signal, keepsEscapes: query.has('ansi') });
  }

  function authenticateOrReject(key: string, response: ServerResponse): OpenUiSession | undefined {
    try {
      return authenticate(key, response.req);
    } catch (thrown) {
      const { code } = asCoveyError(thrown);
      const status = code === 'unavailable' ? 503 : code === 'refused' ? 429 : deniedStatus;
      response.writeHead(status, { ...API_HEADERS, connection: 'close' });
      writeErrorLine(response, thrown);
      return void response.end();
    }
  }

  return (request, response) => {
    handleRequest(request, response).catch((thrown: unknown) => {
      // The status cannot be changed after the headers have been sent.
      if (response.headersSent) response.destroy();
      else response.writeHead(500, UI_HEADERS).end(asCoveyError(thrown).message);
    });
  };
}

async function respondPublicly(response: ServerResponse, handler: PublicUiHandlers[string]): Promise<void> {
  response.writeHead(200, API_HEADERS);
  try {
    const request = await readJsonBody(response.req);
    writeJsonLine(response, {
      reply: await handler(request, AbortSignal.timeout(PUBLIC_REQUEST_TIMEOUT_MS)),
    });
  } catch (thrown) {
    writeErrorLine(response, thrown);
  }
  response.end();
}

/** Responds with one line of JSON for each reply, and one for an error. */
async function writeReplies(
  response: ServerResponse,
  replies: AsyncIterable<object>,
  { signal, keepsEscapes }: { signal: AbortSignal; keepsEscapes: boolean },
): Promise<void> {
  response.writeHead(200, API_HEADERS);
  const heartbeat = setInterval(() => response.write('\n'), HEARTBEAT_INTERVAL_MS);
  try {
    for await (const reply of replies) {
      if (response.destroyed) return;
      // A suspended tab reads nothing, so wait instead of buffering its messages.
      // The wait fails only if the response is closing.
      if (!writeJsonLine(response, { reply }, keepsEscapes))
        await once(response, 'drain', { signal }).catch(() => undefined);
    }
  } catch (thrown) {
    if (!signal.aborted) writeErrorLine(response, thrown);
  } finally {
    clearInterval(heartbeat);
  }
  response.end();
}
