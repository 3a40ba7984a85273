// The text of the archive. An entry has two lines: a header with its time, and its content. A pattern can then
// be matched against the content alone.

import { z } from 'zod';
import { readJson } from '../../lib/json.ts';
import { parseAccessLine } from '../../proxy/caddy/access-log.ts';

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

export const isPartial = (flag: string): boolean => flag !== flag.toLowerCase();

export function flagOf(stream: string, isContinued: boolean): string {
  const flag = stream === 'stderr' ? 'e' : 'o';
  return isContinued ? flag.toUpperCase() : flag;
}

const dockerLineSchema = z.object({
  log: z.string(),
  stream: z.string(),
  time: z.string().regex(/^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d{1,9})?Z$/),
});

/**
 * Parses lines of Docker's `json-file` driver. It skips the damaged ones. An entry that its consumer
 * drops at once costs the garbage collector much less than one in a list.
 */
export function* parseDockerLog(text: string): Generator<LogEntry> {
  for (const line of text.split('\n')) {
    const parsed =
      line === ''
        ? undefined
        : readJson(line.includes('\0') ? line.slice(line.lastIndexOf('\0') + 1) : line, dockerLineSchema);
    if (parsed === undefined) continue;
    const { log, stream, time } = parsed;
    const isComplete = log.endsWith('\n');
    yield {
      time: `${time.slice(0, 19)}.${time.slice(20, -1).padEnd(9, '0')}Z`,
      flag: flagOf(stream, !isComplete),
      text: isComplete ? log.slice(0, log.endsWith('\r\n') ? -2 : -1) : log,
    };
  }
}

const MAX_FIELD_CHARS = 300;

/** A client chooses these fields, so they must not shift the others. */
const asField = (text: string): string => text.slice(0, MAX_FIELD_CHARS).replace(/[\s\p{Cc}]/gu, '_') || '-';

/**
 * Returns a function that finds the requests in consecutive parts of Caddy's output. The content of each is
 * `CLIENT METHOD STATUS MS HOST PATH`.
 */
export function createRequestFinder(): (output: Iterable<LogEntry>) => (LogEntry & { app: string })[] {
  // Docker splits long lines, and a client must not be able to hide behind large headers.
  let start = '';
  return (output) => {
    const requests: (LogEntry & { app: string })[] = [];
    for (const { time, flag, text } of output) {
      const line = `${start}${text}`;
      start = isPartial(flag) ? line : '';
      const request = isPartial(flag) ? undefined : parseAccessLine(line);
      if (request === undefined) continue;
      const { app, client, method, status, ms, host, uri } = request;
      // Queries and path parameters often have a token or a session.
      const [path = ''] = uri.split(/[?;#]/, 1);
      const fields = [client, method, `${status}`, `${Math.round(ms)}`, host, path];
      requests.push({ app, time, flag: 'o', text: fields.map(asField).join(' ') });
    }
    return requests;
  };
}
