// The text of the archive. An entry has two lines: a header with its time, and its content. A pattern can then
// be matched against the content alone.

import { z } from 'zod';
import { readJson } from '../../lib/json.ts';

export interface LogEntry {
  /** RFC 3339 in UTC with nine fractional digits, so it sorts as text. */
  time: string;
  /** `o` or `e` for the stream. It is in upper case if the next entry continues the line. */
  flag: string;
  text: string;
}

const TIME_CHARS = 30;

/** Returns the time in the form of an entry. */
export const entryTimeOf = (microseconds: number): string =>
  `${new Date(Math.floor(microseconds / 1_000)).toISOString().slice(0, -1)}${`${Math.floor(microseconds % 1_000)}`.padStart(3, '0')}000Z`;

export const formatEntries = (entries: readonly LogEntry[]): string =>
  entries.map(({ time, flag, text }) => `${time}${flag}\n${text.replaceAll('\n', ' ')}\n`).join('');

export const toEntry = (header: string, text: string): LogEntry => ({
  time: header.slice(0, TIME_CHARS),
  flag: header.slice(TIME_CHARS),
  text,
});

export function parseEntries(text: string): LogEntry[] {
  const lines = text.split('\n');
  return Array.from({ length: lines.length >> 1 }, (_, index) =>
    toEntry(lines[2 * index] ?? '', lines[2 * index + 1] ?? ''),
  );
}

export function flagOf(stream: string, isPartial: boolean): string {
  const flag = stream === 'stderr' ? 'e' : 'o';
  return isPartial ? flag.toUpperCase() : flag;
}

const dockerLineSchema = z.object({
  log: z.string(),
  stream: z.string(),
  time: z.string().regex(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z$/),
});

/** Parses lines of Docker's `json-file` driver. It skips the damaged ones. */
export function parseDockerLog(text: string): LogEntry[] {
  return text.split('\n').flatMap((line) => {
    const parsed =
      line === '' ? undefined : readJson(line.slice(line.lastIndexOf('\0') + 1), dockerLineSchema);
    if (parsed === undefined) return [];
    const { log, stream, time } = parsed;
    const isComplete = log.endsWith('\n');
    return {
      time: `${time.slice(0, 19)}.${time.slice(20, -1).padEnd(9, '0')}Z`,
      flag: flagOf(stream, !isComplete),
      text: isComplete ? log.replace(/\r?\n$/, '') : log,
    };
  });
}

const requestLineSchema = z.object({
  ts: z.number().min(0).max(1e11),
  logger: z.string(),
  request: z.object({ client_ip: z.string(), method: z.string(), host: z.string(), uri: z.string() }),
  status: z.number(),
  duration: z.number(),
});

const MAX_FIELD_CHARS = 300;

/** A client chooses these fields, so they must not shift the others. */
const asField = (text: string): string => text.slice(0, MAX_FIELD_CHARS).replace(/[\s\p{Cc}]/gu, '_') || '-';

/** Parses lines of Caddy's request log. The content of an entry is `CLIENT METHOD STATUS MS HOST PATH`. */
export function parseRequestLog(text: string): (LogEntry & { app: string })[] {
  return text.split('\n').flatMap((line) => {
    const parsed = line === '' ? undefined : readJson(line, requestLineSchema);
    if (parsed === undefined) return [];
    const { ts, logger, request, status, duration } = parsed;
    // Queries and path parameters often have a token or a session.
    const [path = ''] = request.uri.split(/[?;#]/, 1);
    const fields = [
      request.client_ip,
      request.method,
      `${status}`,
      `${Math.round(duration * 1_000)}`,
      request.host,
      path,
    ];
    // An app's additional logs are named `APP/NAME`.
    const [app = ''] = logger.slice('http.log.access.'.length).split('/', 1);
    return { app, time: entryTimeOf(ts * 1e6), flag: 'o', text: fields.map(asField).join(' ') };
  });
}
