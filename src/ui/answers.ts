import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { text } from 'node:stream/consumers';
import { promisify, stripVTControlCharacters } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Desk } from './desk.ts';
import { followed, live } from './live.ts';

/** Longest request, in characters: a compose file is the longest that somebody types. */
const LONGEST = 1_000_000;

/**
 * So often a page hears of who answers it, in milliseconds, whether there is something to say or
 * not: a machine that is lost closes no connection.
 */
const BEAT = 5_000;

/** Longest answer to who has no key, in milliseconds. */
const GUESTS = 15_000;

/** All that the pages consist of, in `dist/web`. */
const FILES: Readonly<Record<string, string>> = {
  'index.html': 'text/html; charset=utf-8',
  'main.js': 'text/javascript; charset=utf-8',
  'screen.js': 'text/javascript; charset=utf-8',
  'look.css': 'text/css; charset=utf-8',
};

/** Where the page is; to the second a provider of logins leads. */
const PLACES = ['/', '/signed-in'];

export interface Pages {
  /** Another one where any of them is another one. A page that is open for weeks goes by it. */
  version: string;
  /** By name, compressed: a phone gets a quarter. */
  files: ReadonlyMap<string, Buffer>;
}

/** In `index.html`, which tells the page its version. */
const VERSION = 'VERSION_OF_PAGES';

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

/** What is answered to who has no key yet, by its path. */
export type Guests = Readonly<Record<string, (request: object, signal: AbortSignal) => Promise<object>>>;

/** A desk, as long as one request needs it. */
export interface OpenDesk extends Desk, Disposable {
  /** Ends what the page follows. */
  signal: AbortSignal;
  /** Ends the session of who signs out. */
  signOut?(signal: AbortSignal): Promise<void>;
}

/**
 * Answers browsers: with the pages, and for who has shown a key with what his desk says.
 * @param options.enter gives the desk for a key, and throws for one that is not good
 * @param options.refusal the status then: 401 where its user may sign in by another key, 403 where
 * he needs another page
 */
export function createAnswers(options: {
  pages: () => Promise<Pages>;
  enter: (key: string, request: IncomingMessage) => OpenDesk;
  refusal: 401 | 403;
  guests?: (request: IncomingMessage) => Guests;
}): (request: IncomingMessage, response: ServerResponse) => void {
  const { pages, enter, refusal, guests = (): Guests => ({}) } = options;

  async function answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname } = new URL(request.url ?? '/', 'http://localhost');
    if (pathname.startsWith('/api/')) {
      // Only a page of ours can send this header: for another one the browser would ask first.
      const key = request.headers['x-covey-key'];
      if (request.method !== 'POST') return void response.writeHead(405, HEADERS).end();
      return await answerApi(pathname.slice('/api/'.length), String(key ?? ''), request, response);
    }
    const name = PLACES.includes(pathname) ? 'index.html' : pathname.slice(1);
    const page = Object.hasOwn(FILES, name) ? (await pages()).files.get(name) : undefined;
    if (page === undefined) return void response.writeHead(404, HEADERS).end();
    const isPacked = /\bgzip\b/.test(String(request.headers['accept-encoding']));
    const body = isPacked ? page : await promisify(gunzip)(page);
    const about = { 'content-type': FILES[name], 'content-length': body.length };
    const packed = isPacked ? { 'content-encoding': 'gzip' } : {};
    response.writeHead(200, { ...HEADERS, ...about, ...packed }).end(body);
  }

  /** A line of JSON for each message, and one for an error. */
  async function answerApi(
    path: string,
    key: string,
    request: IncomingMessage,
    response: ServerResponse,
  ): Promise<void> {
    const line = (value: object) => response.write(`${JSON.stringify(value, withText)}\n`);
    const type = { 'content-type': 'application/x-ndjson' };
    const say = (thrown: unknown) => {
      const { code, message, hint = '' } = asCoveyError(thrown);
      line({ error: { code, message, hint } });
    };
    const guest = guests(request);
    const answerGuest = Object.hasOwn(guest, path) ? guest[path] : undefined;
    if (answerGuest !== undefined) {
      response.writeHead(200, { ...HEADERS, ...type });
      await bodyOf(request)
        .then((body) => answerGuest(body, AbortSignal.timeout(GUESTS)))
        .then((reply) => line({ reply }), say);
      return void response.end();
    }
    let opened: OpenDesk;
    try {
      opened = enter(key, request);
    } catch (thrown) {
      const { code } = asCoveyError(thrown);
      const status = code === 'unavailable' ? 503 : code === 'refused' ? 429 : refusal;
      response.writeHead(status, { ...HEADERS, ...type, connection: 'close' });
      say(thrown);
      return void response.end();
    }
    using desk = opened;
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    // Who signs out may not go on by that, and hears that it is done all the same.
    const signal = path === 'sign-out' ? gone.signal : AbortSignal.any([gone.signal, desk.signal]);
    response.writeHead(200, { ...HEADERS, ...type });
    const beats = setInterval(() => response.write('\n'), BEAT);
    try {
      const body = await bodyOf(request);
      const version = path === 'live' ? (await pages()).version : '';
      for await (const reply of api(desk, path, body, signal, version)) {
        if (gone.signal.aborted) return;
        // A page that is asleep takes nothing: what it has not seen must not pile up here.
        if (!line({ reply })) await once(response, 'drain', { signal }).catch(() => undefined); // it ends
      }
    } catch (thrown) {
      if (!signal.aborted) say(thrown);
    } finally {
      clearInterval(beats);
    }
    response.end();
  }

  return (request, response) => {
    answer(request, response).catch((thrown: unknown) => {
      // Nothing can be said any more where something has been.
      if (response.headersSent) response.destroy();
      else response.writeHead(500, HEADERS).end(asCoveyError(thrown).message);
    });
  };
}

async function* api(
  desk: OpenDesk,
  path: string,
  request: object,
  signal: AbortSignal,
  version: string,
): AsyncGenerator<object, void, undefined> {
  const { operations, terminals, ask } = desk;
  if (path === 'live') {
    for await (const news of live(desk, signal)) yield { ...news, version };
    return;
  }
  if (path === 'follow') return yield* followed(ask, followSchema.parse(request), signal);
  if (path === 'sign-out') {
    await desk.signOut?.(signal);
    return yield {};
  }
  if (path === 'begin') {
    const { method, request: wanted } = operationSchema.parse(request);
    return yield { id: operations.begin(method, wanted) };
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
  for await (const reply of ask(path, request, signal)) yield path === 'Files' ? withBytes(reply) : reply;
}

/** Parts of files are no text: in base64 they stay as they are. */
const withBytes = (reply: { data?: unknown }) =>
  Buffer.isBuffer(reply.data) ? { data: reply.data.toString('base64') } : reply;

/**
 * What a browser needs, from the folder in which it was made.
 * @throws CoveyError `not-found` where it is not there
 */
export async function readPages(folder: URL): Promise<Pages> {
  const pack = promisify(gzip);
  try {
    const names = Object.keys(FILES);
    const files = await Promise.all(names.map((name) => readFile(new URL(name, folder), 'utf8')));
    const version = createHash('sha256').update(files.join()).digest('hex').slice(0, 12);
    const packed = await Promise.all(files.map((text) => pack(text.replace(VERSION, version))));
    return { version, files: new Map(packed.map((file, at) => [names[at] ?? '', file])) };
  } catch (cause) {
    throw new CoveyError('not-found', `Cannot read the files of the web UI: ${String(cause)}.`, {
      cause,
      hint: 'In a checkout, run `npm run build` to create them.',
    });
  }
}

async function bodyOf(request: IncomingMessage): Promise<object> {
  if (Number(request.headers['content-length'] ?? Number.NaN) <= LONGEST) {
    const body: unknown = JSON.parse(await text(request));
    if (typeof body === 'object' && body !== null) return body;
  }
  throw new CoveyError('invalid', `The request body must be a JSON object of at most ${LONGEST} characters.`);
}

/** Bytes are text here: lines of logs. Of a terminal's colours nothing is left. */
function withText(this: Record<string, unknown>, key: string, value: unknown): unknown {
  const original = this[key];
  const text = Buffer.isBuffer(original) ? original.toString('utf8') : value;
  return typeof text === 'string' && text.includes('\u001b') ? stripVTControlCharacters(text) : text;
}
