import { readdir, readFile, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import { load } from 'js-yaml';
import { z } from 'zod';
import { get, type HttpResponse } from '../http-client.ts';

const casesDir = join(import.meta.dirname, 'cases');

/** The directory that is served as /srv/site. */
export const siteDir = join(import.meta.dirname, 'site');

const responsesFile = join(import.meta.dirname, 'answers.jsonl');

/**
 * Maps the corpus's placeholders for upstreams and directories to their real values in this run.
 */
export type Placeholders = Readonly<Record<string, string>>;

/** The schema of a case file. There is one file for each version 1 directive. */
const caseFile = z.record(
  z.string(),
  z.strictObject({
    /**
     * The lines of a site, or a complete file in which SITE is the host. The upstreams are ONE, TWO
     * and PHP. Nothing listens at DOWN.
     */
    caddyfile: z.string(),
    /**
     * The requests, as `[METHOD ]PATH[ | Name: value]…`. `Body` is not a header but the number of
     * bytes to send.
     */
    visits: z.array(z.string()).default([]),
    /** The requests for which `docs/reference/proxy-rules.md` documents a different response. */
    differs: z.array(z.string()).default([]),
    /** The expected error, if covey cannot convert the file. */
    refused: z.string().optional(),
  }),
);

/** A version 1 CADDYFILE and the requests to send to it. */
export interface Case {
  /** `<directive>: <title>`. */
  readonly name: string;
  readonly host: string;
  readonly caddyfile: string;
  readonly visits: readonly string[];
  readonly differs: readonly string[];
  readonly refused?: string | undefined;
}

/**
 * A normalized response. It omits the headers that vary between runs. If the body is an upstream's
 * description of the request, it is parsed.
 */
export interface CorpusResponse {
  readonly status: number;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: unknown;
}

/** Responses by case name, then by request. */
export type CorpusResponses = Readonly<Record<string, Readonly<Record<string, CorpusResponse>>>>;

/** Reads the recorded responses of Caddy 1.0.5. Each line is `[case, request, response]`. */
export async function readResponses(): Promise<CorpusResponses> {
  const all: Record<string, Record<string, CorpusResponse>> = {};
  for (const line of (await readFile(responsesFile, 'utf8')).trimEnd().split('\n')) {
    const [name, visit, response] = JSON.parse(line) as [string, string, CorpusResponse];
    all[name] = { ...all[name], [visit]: response };
  }
  return all;
}

/** Writes the responses in the format that `readResponses` reads. */
export async function writeResponses(responses: CorpusResponses): Promise<void> {
  const lines = Object.entries(responses).flatMap(([name, visits]) =>
    Object.entries(visits).map((visit) => `${JSON.stringify([name, ...visit])}\n`),
  );
  await writeFile(responsesFile, lines.join(''));
}

/** Reads all cases. Upstreams and directories are still placeholders. */
export async function readCorpus(): Promise<Case[]> {
  const files = (await readdir(casesDir)).filter((file) => file.endsWith('.yaml')).sort();
  const read = files.map(async (file) => {
    const directive = basename(file, '.yaml');
    const cases = caseFile.parse(load(await readFile(join(casesDir, file), 'utf8')));
    return Object.entries(cases).map(([title, { caddyfile, ...rest }], index) => {
      const host = `${directive.replaceAll('_', '-')}-${index + 1}.example.com`;
      const complete = caddyfile.includes('SITE') ? caddyfile : `http://SITE {\n${caddyfile}}\n`;
      const text = complete.replaceAll('SITE', host);
      return { name: `${directive}: ${title}`, host, caddyfile: text, ...rest };
    });
  });
  return (await Promise.all(read)).flat();
}

/** Replaces the placeholders in a text with their real values. */
export function expandPlaceholders(text: string, names: Placeholders): string {
  return Object.entries(names).reduce(
    (all, [name, real]) => all.replaceAll(new RegExp(`(?<!\\w)${name}(?!\\w)`, 'g'), () => real),
    text,
  );
}

/** Replaces the real values in a text with their placeholders. */
function restorePlaceholders(text: string, names: Placeholders): string {
  return Object.entries(names).reduce((all, [name, real]) => all.replaceAll(real, name), text);
}

/** Sends the requests of a case one after the other, and returns the normalized responses. */
export async function visitAll(
  { host, visits }: Case,
  port: number,
  names: Placeholders,
): Promise<Record<string, CorpusResponse>> {
  const responses: Record<string, CorpusResponse> = {};
  for (const visit of visits) {
    const [, method = 'GET', url = '/', more = ''] = /^(?:([A-Z]+) )?(\S+)(.*)$/s.exec(visit) ?? [];
    const { Body: size = '0', ...headers } = Object.fromEntries(
      more
        .split(' | ')
        .slice(1)
        .map((line) => [line.slice(0, line.indexOf(':')), line.slice(line.indexOf(':') + 1).trim()]),
    );
    const response = await get({ port }, { host, url, method, headers, body: 'x'.repeat(Number(size)) });
    responses[visit] = normalize(response, `http://${host}${url}`, names);
  }
  return responses;
}

/** Headers that depend on the time or the connection, or that repeat the length of the body. */
const volatileHeaders = new Set([
  ...['date', 'last-modified', 'etag', 'status', 'accept-ranges'],
  ...['connection', 'keep-alive', 'transfer-encoding', 'content-length'],
]);

function normalize(
  { status, headers, body }: HttpResponse,
  url: string,
  names: Placeholders,
): CorpusResponse {
  const { location } = headers;
  // Compare the resolved URL, regardless of how it was written.
  if (location !== undefined) headers.location = new URL(String(location), url).href;
  const stableHeaders = Object.entries(headers)
    .filter(([name]) => !volatileHeaders.has(name))
    .map(([name, value]) => [name, restorePlaceholders(String(value), names)] as const);
  return {
    status,
    headers: Object.fromEntries(stableHeaders.sort()),
    body: normalizeBody(restorePlaceholders(body, names)),
  };
}

function normalizeBody(body: string): unknown {
  // The compressed bytes differ between servers.
  if (body.startsWith('\x1f')) return 'compressed';
  if (!body.startsWith('{"')) {
    const [, url] = /http-equiv="refresh" content="0; *URL='([^']*)'/i.exec(body) ?? [];
    return url === undefined ? body : { page: 'redirects', url };
  }
  const request = JSON.parse(body) as Record<string, unknown>;
  // Ports change with each run, and each Caddy version reports its own name.
  const stableFields = Object.entries(request).filter(
    ([name]) => !/^(SERVER_(SOFTWARE|PORT)|REMOTE_PORT)$/.test(name),
  );
  return Object.fromEntries(stableFields.sort());
}
