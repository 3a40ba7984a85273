// Decides which parts of the cluster's responses a report contains. Only the fields that are listed
// here are copied, so the text of a field that is added later is filtered.
import { z } from 'zod';
import type { CollectedReport, MissingPart } from './collect.ts';
import { createTextFilter, OMITTED, type Phrases } from './text-filter.ts';

/** The fields of the API that contain names and codes, as `field` or `parent.field`. */
const NAME_FIELDS = new Set(
  `name app node service services volume master slave address zone source coordinator endedBy
   fromMaster fromSlave toMaster toSlave replicatedTo restartOn newest diverged kept restored unchangedSince
   id deployId commit version architecture operation outcome errorCode state health role cordon fault part
   check kind kinds severity failover capacity troubleReason durability details.reason problem.reason
   findings.reason`.split(/\s+/),
);

/** A `subject` is usually a name or a host. It can also list images, whose tags may be variables. */
const NAME_SUBJECT = /^[\w*.-]+$/;

/** The output of cron jobs and health checks, the command lines of `covey run`, and users' names. */
const OMITTED_FIELDS = new Set(['output', 'complaint', 'by', 'owners', 'tenant']);

/** The checks whose result, if it is `ok`, is the version or the driver of a program. */
const VERSION_CHECKS = new Set(['docker', 'docker compose', 'docker storage', 'caddy version']);

const LOG_NAME_FIELDS = `level time node app service container project volume snapshot host operation request
  coordinator master outcome code`.split(/\s+/);
const LOG_TEXT_FIELDS = [
  'msg',
  'hint',
  'reason',
  'why',
  'error',
  'from',
  'to',
  'on',
  'target',
  'state',
  'part',
];
const LOG_NUMBER_FIELDS = ['elapsedMs', 'frozenMs', 'took', 'bytes', 'count', 'tries'];

const loggedError = z.object({ message: z.string(), stack: z.string().default('') });

/** Matches a position in the peer's bundle, in a stack trace. */
const STACK_FRAME = /(?<=file:\/\/\/app\/dist\/)[\w.-]+\.js:\d+:\d+/g;

type TextFilter = (text: string) => string;
type LogEntry = Readonly<Record<string, unknown>>;

export const describeMissingPart = ({ part, node, error: { code, message, hint = '' } }: MissingPart) => ({
  part,
  node,
  code,
  message,
  hint,
});

/**
 * Returns the text of each file of the archive, by its path.
 * @param about facts about the CLI, which `report.json` contains unchanged
 */
export function reportFiles(report: CollectedReport, phrases: Phrases, about: object): Map<string, string> {
  const { nodes, status, history, findings, localLog, missing } = report;
  const logs = new Map(
    report.logs.map(({ node, lines }) => [
      node === '' ? 'responding-peer.jsonl' : `logs/${encodeURIComponent(node)}.jsonl`,
      lines.map(parseLogLine),
    ]),
  );
  if (localLog) logs.set('local-peer.jsonl', localLog.map(parseLogLine));

  const names = [
    ...namesIn({ nodes, status, history, findings }),
    ...[...logs.values()].flat().flatMap((entry) => Object.values(pick(entry, LOG_NAME_FIELDS, 'string'))),
  ];
  const filter = createTextFilter(phrases, names.map(String));
  const filtered = (value: unknown) => mapStrings(value, (text, isName) => (isName ? text : filter(text)));

  const documents = {
    'report.json': {
      ...about,
      missing: missing
        .map(describeMissingPart)
        .map((each) => ({ ...each, message: filter(each.message), hint: filter(each.hint) })),
    },
    'nodes.json': filtered(nodes),
    'status.json': filtered(status),
    'doctor.json':
      findings.length === 0
        ? undefined
        : {
            findings: findings.map((finding) =>
              finding.state === 'ok' && VERSION_CHECKS.has(finding.check) ? finding : filtered(finding),
            ),
          },
    'history.json': filtered(history),
  };
  const files = new Map<string, string>();
  for (const [path, document] of Object.entries(documents))
    if (document !== undefined) files.set(path, `${JSON.stringify(document, null, 2)}\n`);
  for (const [path, entries] of logs)
    files.set(path, entries.map((entry) => `${JSON.stringify(filterLogEntry(entry, filter))}\n`).join(''));
  return files;
}

/** Copies a message of the API without `OMITTED_FIELDS`, and converts each of its strings. */
function mapStrings(
  value: unknown,
  convert: (text: string, isName: boolean) => string,
  field = '',
  parent = '',
): unknown {
  if (typeof value === 'string') {
    const isListed = NAME_FIELDS.has(field) || NAME_FIELDS.has(`${parent}.${field}`);
    return convert(value, isListed || (field === 'subject' && NAME_SUBJECT.test(value)));
  }
  if (Array.isArray(value)) return value.map((item) => mapStrings(item, convert, field, parent));
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(
    Object.entries(value)
      .filter(([key]) => !OMITTED_FIELDS.has(key))
      .map(([key, item]) => [key, mapStrings(item, convert, key, field)]),
  );
}

function namesIn(messages: object): string[] {
  const names: string[] = [];
  mapStrings(messages, (text, isName) => {
    if (isName) names.push(text);
    return text;
  });
  return names;
}

/** A line that the logger did not write, such as the output of a crash, becomes a message. */
function parseLogLine(line: string): LogEntry {
  try {
    if (line.startsWith('{"level":')) return z.record(z.string(), z.unknown()).parse(JSON.parse(line));
  } catch {
    // The line was cut. Its fields cannot be parsed, so all of them are omitted.
    return { msg: OMITTED };
  }
  // An indented line may be the quoted output of a program, within the message of an error.
  return { msg: line.startsWith('    ') ? OMITTED : line, stack: line };
}

function filterLogEntry(entry: LogEntry, filter: TextFilter): object {
  const { data: error } = loggedError.safeParse(entry.err ?? entry.error);
  const texts = { ...pick(entry, LOG_TEXT_FIELDS, 'string'), ...(error && { error: error.message }) };
  const stack = String(error?.stack ?? entry.stack ?? '').match(STACK_FRAME);
  return {
    ...pick(entry, LOG_NAME_FIELDS, 'string'),
    ...pick(entry, LOG_NUMBER_FIELDS, 'number'),
    ...Object.fromEntries(Object.entries(texts).map(([field, text]) => [field, filter(String(text))])),
    ...(stack && { stack }),
  };
}

function pick(entry: LogEntry, fields: readonly string[], type: 'string' | 'number'): LogEntry {
  return Object.fromEntries(
    fields.filter((field) => typeof entry[field] === type).map((field) => [field, entry[field]]),
  );
}
