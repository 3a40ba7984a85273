import { assertHaproxyTextFile } from './files.ts';
import { assertLocalVariable, readAclCondition, readFormatString, readSampleExpression } from './samples.ts';
import { type HaproxyLine, type HaproxyLineReader, haproxyRuleError } from './words.ts';

export const noArguments: HaproxyLineReader = () => undefined;
/** Reads a word that HAProxy does not interpret further, such as a number, a name or a pattern. */
export const anyWord: HaproxyLineReader = (line) => void line.next();
export const anyWords: HaproxyLineReader = (line) => {
  while (line.peek() !== undefined) line.next();
};
export const readInOrder =
  (...readers: readonly HaproxyLineReader[]): HaproxyLineReader =>
  (line) => {
    for (const read of readers) read(line);
  };
/** Reads the name of a table, frontend or backend, which must belong to the owner. */
export const ownSectionName: HaproxyLineReader = (line) => line.refer(line.next());

/** Builds a map from keyword to reader. A key can list several keywords: `'one two': reader`. */
export const keywordTable = (
  entries: Readonly<Record<string, HaproxyLineReader>>,
): ReadonlyMap<string, HaproxyLineReader> =>
  new Map(Object.entries(entries).flatMap(([names, read]) => names.split(' ').map((name) => [name, read])));

/** Returns a reader for any number of these options, in any order. */
export const anyOptionsOf = (entries: Readonly<Record<string, HaproxyLineReader>>): HaproxyLineReader => {
  const readers = keywordTable(entries);
  return (line) => {
    for (let read = readers.get(line.peek() ?? ''); read; read = readers.get(line.peek() ?? '')) {
      line.next();
      read(line);
    }
  };
};

/** The alternatives that errors suggest for rejected keywords. */
const ALTERNATIVES: readonly (readonly [names: RegExp, what: string])[] = [
  [/^lua\b/, 'run the program in a container instead'],
  [/^(?:add|del|set)-(?:map|acl)$/, 'store changing data in your own stick-table with `sc-set-gpt0`'],
  [/^(?:option )?(?:transparent|http_proxy|dispatch)$/, 'list the servers in `server` lines'],
  [/^(?:option )?external-check$/, 'use `option httpchk` or `option tcp-check`'],
  [/^stats admin$/, 'an operator can control HAProxy through /run/covey/haproxy.sock on the node'],
  [/^peers$/, 'each node has its own stick-table'],
  [/^errorfiles$/, 'specify each page with `errorfile`'],
];

export function unknownKeywordError(keyword: string): Error {
  const [, alternative] = ALTERNATIVES.find(([names]) => names.test(keyword)) ?? [];
  return haproxyRuleError(`"${keyword}" is unknown or not allowed${alternative ? ` (${alternative})` : ''}`);
}

/**
 * Returns a reader for exactly one of these keywords, which may have arguments in parentheses.
 * @param prefix the preceding word of the line, for the error message
 */
export function oneKeywordOf(
  entries: Readonly<Record<string, HaproxyLineReader>>,
  prefix = '',
): HaproxyLineReader {
  const readers = keywordTable(entries);
  return (line) => {
    const token = line.next();
    const [name = ''] = token.split('(', 1);
    const read = readers.get(name);
    if (read === undefined) throw unknownKeywordError(`${prefix}${name}`);
    if (/^(?:un)?set-var(?:-fmt)?$|^do-resolve$/.test(name))
      assertLocalVariable(/\(([^,)]*)/.exec(token)?.[1] ?? '');
    read(line);
  };
}

/** Reads the options of a response that HAProxy generates itself. */
export const replyOptions = anyOptionsOf({
  'status deny_status content-type string': anyWord,
  'default-errorfiles': noArguments,
  'errorfile file lf-file': (line) => assertHaproxyTextFile(line.next()),
  'lf-string': readFormatString,
  hdr: readInOrder(anyWord, readFormatString),
});

export const redirectOptions = anyOptionsOf({
  'location prefix scheme': readFormatString,
  'code set-cookie clear-cookie': anyWord,
  'drop-query append-slash ignore-empty': noArguments,
});

const stick = readInOrder(readSampleExpression, anyOptionsOf({ table: ownSectionName }));

/** The actions that exist for connections, requests and responses alike. */
const COMMON: Readonly<Record<string, HaproxyLineReader>> = {
  'accept allow reject close': noArguments,
  'set-var set-src set-src-port set-dst set-dst-port set-priority-class set-priority-offset':
    readSampleExpression,
  'set-var-fmt': readFormatString,
  'unset-var sc-inc-gpc sc-inc-gpc0 sc-inc-gpc1': noArguments,
  'sc-add-gpc sc-set-gpt sc-set-gpt0': sampleOrNumber,
  'track-sc track-sc0 track-sc1 track-sc2': stick,
  'set-mark set-tos set-fc-mark set-fc-tos set-bc-mark set-bc-tos': sampleOrNumber,
  'set-log-level set-nice': anyWord,
  'silent-drop': anyOptionsOf({ 'rst-ttl': anyWord }),
  'expect-proxy expect-netscaler-cip switch-mode': readInOrder(anyWord, anyOptionsOf({ proto: anyWord })),
  capture: readInOrder(readSampleExpression, anyOptionsOf({ 'len id': anyWord })),
  'do-resolve': readSampleExpression,
  'set-bandwidth-limit': readInOrder(anyWord, anyOptionsOf({ 'limit period': readSampleExpression })),
};

const service = oneKeywordOf({ 'prometheus-exporter': noArguments }, 'use-service ');

export const readTcpRule = readInOrder(oneKeywordOf({ ...COMMON, 'use-service': service }), readAclCondition);

export const readHttpRule = readInOrder(
  oneKeywordOf({
    ...COMMON,
    'add-header set-header early-hint': readInOrder(anyWord, readFormatString),
    'del-header': readInOrder(anyWord, anyOptionsOf({ '-m': anyWord })),
    'replace-header replace-value': readInOrder(anyWord, anyWord, readFormatString),
    'replace-path replace-pathq replace-uri': readInOrder(anyWord, readFormatString),
    'set-method set-path set-pathq set-query set-uri': readFormatString,
    'set-status': readInOrder(anyWord, anyOptionsOf({ reason: anyWord })),
    'deny tarpit return': replyOptions,
    auth: anyOptionsOf({ realm: anyWord }),
    'disable-l7-retry': noArguments,
    'strict-mode': anyWord,
    redirect: redirectOptions,
    'set-timeout': readInOrder(anyWord, sampleOrNumber),
    'wait-for-body': anyOptionsOf({ 'time at-least': anyWord }),
    'use-service': service,
  }),
  readAclCondition,
);

function sampleOrNumber(line: HaproxyLine): void {
  if (/^\d/.test(line.peek() ?? '')) line.next();
  else readSampleExpression(line);
}
