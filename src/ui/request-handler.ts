import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readdir, readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { extname } from 'node:path';
import { text } from 'node:stream/consumers';
import { promisify, stripVTControlCharacters } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { followUiOperation, streamLiveUpdates } from './live.ts';
import type { UiSession } from './session.ts';

/** The largest input that a user enters is a compose file. */
const MAX_BODY_CHARACTERS = 1_000_000;

/**
 * A streaming response sends an empty line at this interval, because the browser would not
 * otherwise notice a dead machine.
 */
const HEARTBEAT_INTERVAL_MS = 5_000;

/** The timeout of a request that needs no key. */
const PUBLIC_REQUEST_TIMEOUT_MS = 15_000;

/** The content types of the files in `dist/web` that are served, by extension. */
const CONTENT_TYPES = new Map([
  ['.html', 'text/html; charset=utf-8'],
  ['.js', 'text/javascript; charset=utf-8'],
  ['.css', 'text/css; charset=utf-8'],
]);

/** The paths that serve `index.html`. A single sign-on provider redirects to the second. */
const INDEX_PATHS = ['/', '/signed-in'];

export interface WebAssets {
  /** A hash of all files. A tab that stays open for weeks uses it to detect an upgrade. */
  version: string;
  /** The gzipped files by name. Compression reduces the download to about a quarter. */
  files: ReadonlyMap<string, Buffer>;
}

/** This text in `index.html` is replaced by the version. */
const VERSION_PLACEHOLDER = 'VERSION_OF_PAGES';

const HEADERS = {
  'content-security-policy':
    "default-src 'none'; script-src 'self'; style-src 'self'; connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'",
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-resource-policy': 'same-origin',
  'cache-control': 'no-store',
};

const operationSchema = z.object({ method: z.string(), request: z.record(z.string(), z.unknown()) });
const idSchema = z.object({ id: z.string() });
const followSchema = z.object({ app: z.string(), id: z.string() });

/** The handlers of API paths that need no key. */
export type PublicUiHandlers = Readonly<
  Record<string, (request: object, signal: AbortSignal) => Promise<object>>
>;

/** A UI session, held for the duration of one request. */
export interface OpenUiSession extends UiSession, Disposable {
  /** Aborts the streams of this session. */
  signal: AbortSignal;
  /** Signs the user out. */
  signOut?(signal: AbortSignal): Promise<void>;
}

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

  async function handleRequest(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname } = new URL(request.url ?? '/', 'http://localhost');
    if (pathname.startsWith('/api/')) {
      // Only the web UI can send this header. Another origin would need a CORS preflight.
      const key = request.headers['x-covey-key'];
      if (request.method !== 'POST') return void response.writeHead(405, HEADERS).end();
      return await handleApi(pathname.slice('/api/'.length), String(key ?? ''), request, response);
    }
    const name = INDEX_PATHS.includes(pathname) ? 'index.html' : pathname.slice(1);
    const contentType = CONTENT_TYPES.get(extname(name));
    const file = contentType ? (await assets()).files.get(name) : undefined;
    if (file === undefined) return void response.writeHead(404, HEADERS).end();
    const acceptsGzip = /\bgzip\b/.test(String(request.headers['accept-encoding']));
    const body = acceptsGzip ? file : await promisify(gunzip)(file);
    const contentHeaders = { 'content-type': contentType, 'content-length': body.length };
    const encodingHeader = acceptsGzip ? { 'content-encoding': 'gzip' } : {};
    response.writeHead(200, { ...HEADERS, ...contentHeaders, ...encodingHeader }).end(body);
  }

  /** Responds with one line of JSON for each message, and one for an error. */
  async function handleApi(
    path: string,
    key: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const writeLine = (value: object) => response.write(`${JSON.stringify(value, plainTextReplacer)}\n`);
    const type = { 'content-type': 'application/x-ndjson' };
    const writeError = (thrown: unknown) => {
      const { code, message, hint = '' } = asCoveyError(thrown);
      writeLine({ error: { code, message, hint } });
    };
    const handlers = publicHandlers(request);
    const publicHandler = Object.hasOwn(handlers, path) ? handlers[path] : undefined;
    if (publicHandler !== undefined) {
      response.writeHead(200, { ...HEADERS, ...type });
      await bodyOf(request)
        .then((body) => publicHandler(body, AbortSignal.timeout(PUBLIC_REQUEST_TIMEOUT_MS)))
        .then((reply) => writeLine({ reply }), writeError);
      return void response.end();
    }
    let opened: OpenUiSession;
    try {
      opened = authenticate(key, request);
    } catch (thrown) {
      const { code } = asCoveyError(thrown);
      const status = code === 'unavailable' ? 503 : code === 'refused' ? 429 : deniedStatus;
      response.writeHead(status, { ...HEADERS, ...type, connection: 'close' });
      writeError(thrown);
      return void response.end();
    }
    using session = opened;
    const disconnected = new AbortController();
    response.on('close', () => disconnected.abort());
    // Signing out aborts the session's signal, but the response must still be delivered.
    const signal =
      path === 'sign-out' ? disconnected.signal : AbortSignal.any([disconnected.signal, session.signal]);
    response.writeHead(200, { ...HEADERS, ...type });
    const heartbeat = setInterval(() => response.write('\n'), HEARTBEAT_INTERVAL_MS);
    try {
      const body = await bodyOf(request);
      const version = path === 'live' ? (await assets()).version : '';
      for await (const reply of apiReplies(session, path, body, signal, version)) {
        if (disconnected.signal.aborted) return;
        // A suspended tab reads nothing, so wait instead of buffering its messages.
        // The wait fails only if the response is closing.
        if (!writeLine({ reply })) await once(response, 'drain', { signal }).catch(() => undefined);
      }
    } catch (thrown) {
      if (!signal.aborted) writeError(thrown);
    } finally {
      clearInterval(heartbeat);
    }
    response.end();
  }

  return (request, response) => {
    handleRequest(request, response).catch((thrown: unknown) => {
      // The status cannot be changed after the headers have been sent.
      if (response.headersSent) response.destroy();
      else response.writeHead(500, HEADERS).end(asCoveyError(thrown).message);
    });
  };
}

async function* apiReplies(
  session: OpenUiSession,
  path: string,
  request: object,
  signal: AbortSignal,
  version: string,
): AsyncGenerator<object, void, undefined> {
  const { operations, terminals, call } = session;
  if (path === 'live') {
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

/**
 * Reads and compresses the built files of the web UI.
 * @throws CoveyError `not-found` if they cannot be read
 */
export async function readWebAssets(directory: URL): Promise<WebAssets> {
  const compress = promisify(gzip);
  try {
    const names = (await readdir(directory)).filter((name) => CONTENT_TYPES.has(extname(name))).sort();
    const files = await Promise.all(names.map((name) => readFile(new URL(name, directory), 'utf8')));
    const version = createHash('sha256').update(files.join()).digest('hex').slice(0, 12);
    const compressed = await Promise.all(
      files.map((text) => compress(text.replace(VERSION_PLACEHOLDER, version))),
    );
    return { version, files: new Map(compressed.map((file, index) => [names[index] ?? '', file])) };
  } catch (cause) {
    throw new CoveyError('not-found', `Cannot read the files of the web UI: ${String(cause)}.`, {
      cause,
      hint: 'In a checkout, run `npm run build` to create them.',
    });
  }
}

async function bodyOf(request: IncomingMessage): Promise<object> {
  if (Number(request.headers['content-length'] ?? Number.NaN) <= MAX_BODY_CHARACTERS) {
    const body: unknown = JSON.parse(await text(request));
    if (typeof body === 'object' && body !== null) return body;
  }
  throw new CoveyError(
    'invalid',
    `The request body must be a JSON object of at most ${MAX_BODY_CHARACTERS} characters.`,
  );
}

/**
 * A JSON replacer that decodes buffers, such as log lines, as UTF-8, and strips terminal colors.
 */
function plainTextReplacer(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  const text = Buffer.isBuffer(original) ? original.toString('utf8') : value;
  return typeof text === 'string' && text.includes('\u001b') ? stripVTControlCharacters(text) : text;
}
