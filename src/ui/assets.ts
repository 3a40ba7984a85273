import { createHash } from 'node:crypto';
import { readdir, readFile } from 'node:fs/promises';
import type { ServerResponse } from 'node:http';
import { extname } from 'node:path';
import { promisify } from 'node:util';
import { gunzip, gzip } from 'node:zlib';
import { CoveyError } from '../lib/errors.ts';
import { UI_HEADERS } from './http.ts';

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

/** Responds with the file at a URL path, or with 404. */
export async function serveWebAsset(
  assets: () => Promise<WebAssets>,
  pathname: string,
  response: ServerResponse,
): Promise<void> {
  const name = INDEX_PATHS.includes(pathname) ? 'index.html' : pathname.slice(1);
  const contentType = CONTENT_TYPES.get(extname(name));
  const file = contentType ? (await assets()).files.get(name) : undefined;
  if (file === undefined) return void response.writeHead(404, UI_HEADERS).end();
  const acceptsGzip = /\bgzip\b/.test(String(response.req.headers['accept-encoding']));
  const body = acceptsGzip ? file : await promisify(gunzip)(file);
  const contentHeaders = { 'content-type': contentType, 'content-length': body.length };
  const encodingHeader = acceptsGzip ? { 'content-encoding': 'gzip' } : {};
  response.writeHead(200, { ...UI_HEADERS, ...contentHeaders, ...encodingHeader }).end(body);
}
