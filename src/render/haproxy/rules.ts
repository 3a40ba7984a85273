import { textFile } from './files.ts';
import { condition, format, ownVariable, sample } from './samples.ts';
import { type Line, type Reader, refusal } from './words.ts';

export const none: Reader = () => undefined;
/** Reads a word that HAProxy does not interpret further, such as a number, a name or a pattern. */
export const word: Reader = (line) => void line.next();
export const rest: Reader = (line) => {
  while (line.peek() !== undefined) line.next();
};
export const inOrder =
  (...readers: readonly Reader[]): Reader =>
  (line) => {
    for (const read of readers) read(line);
  };
/** Reads the name of a table, frontend or backend, which must belong to the owner. */
export const own: Reader = (line) => line.refer(line.next());

/** Builds a map from keyword to reader. A key can list several keywords: `'one two': reader`. */
export const table = (entries: Readonly<Record<string, Reader>>): ReadonlyMap<string, Reader> =>
  new Map(Object.entries(entries).flatMap(([names, read]) => names.split(' ').map((name) => [name, read])));

/** Returns a reader for any number of these options, in any order. */
export const options = (entries: Readonly<Record<string, Reader>>): Reader => {
  const readers = table(entries);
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

export function unknown(keyword: string): Error {
  const [, alternative] = ALTERNATIVES.find(([names]) => names.test(keyword)) ?? [];
  return refusal(`"${keyword}" is unknown or not allowed${alternative ? ` (${alternative})` : ''}`);
}

/**
 * Returns a reader for exactly one of these keywords, which may have arguments in parentheses.
 * @param prefix the preceding word of the line, for the error message
 */
export function oneOf(entries: Readonly<Record<string, Reader>>, prefix = ''): Reader {
  const readers = table(entries);
  return (line) => {
    const token = line.next();
    const [name = ''] = token.split('(', 1);
    const read = readers.get(name);
    if (read === undefined) throw unknown(`${prefix}${name}`);
    if (/^(?:un)?set-var(?:-fmt)?$|^do-resolve$/.test(name)) ownVariable(/\(([^,)]*)/.exec(token)?.[1] ?? '');
    read(line);
  };
}

/** Reads the options of a response that HAProxy generates itself. */
export const reply = options({
  'status deny_status content-type string': word,
  'default-errorfiles': none,
  'errorfile file lf-file': (line) => textFile(line.next()),
  'lf-string': format,
  hdr: inOrder(word, format),
});

export const redirect = options({
  'location prefix scheme': format,
  'code set-cookie clear-cookie': word,
  'drop-query append-slash ignore-empty': none,
});

const stick = inOrder(sample, options({ table: own }));

/** The actions that exist for connections, requests and responses alike. */
const COMMON: Readonly<Record<string, Reader>> = {
  'accept allow reject close': none,
  'set-var set-src set-src-port set-dst set-dst-port set-priority-class set-priority-offset': sample,
  'set-var-fmt': format,
  'unset-var sc-inc-gpc sc-inc-gpc0 sc-inc-gpc1': none,
  'sc-add-gpc sc-set-gpt sc-set-gpt0': sampleOrNumber,
  'track-sc track-sc0 track-sc1 track-sc2 track-sc3 track-sc4 track-sc5': stick,
  'set-mark set-tos set-fc-mark set-fc-tos set-bc-mark set-bc-tos': sampleOrNumber,
  'set-log-level set-nice': word,
  'silent-drop': options({ 'rst-ttl': word }),
  'expect-proxy expect-netscaler-cip switch-mode': inOrder(word, options({ proto: word })),
  capture: inOrder(sample, options({ 'len id': word })),
  'do-resolve': sample,
  'set-bandwidth-limit': inOrder(word, options({ 'limit period': sample })),
};

const service = oneOf({ 'prometheus-exporter': none }, 'use-service ');

export const tcpRule = inOrder(oneOf({ ...COMMON, 'use-service': service }), condition);

export const httpRule = inOrder(
  oneOf({
    ...COMMON,
    'add-header set-header early-hint': inOrder(word, format),
    'del-header': inOrder(word, options({ '-m': word })),
    'replace-header replace-value': inOrder(word, word, format),
    'replace-path replace-pathq replace-uri': inOrder(word, format),
    'set-method set-path set-pathq set-query set-uri': format,
    'set-status': inOrder(word, options({ reason: word })),
    'deny tarpit return': reply,
    auth: options({ realm: word }),
    'disable-l7-retry': none,
    'strict-mode': word,
    redirect,
    'set-timeout': inOrder(word, sampleOrNumber),
    'wait-for-body': options({ 'time at-least': word }),
    'use-service': service,
  }),
  condition,
);

function sampleOrNumber(line: Line): void {
  if (/^\d/.test(line.peek() ?? '')) line.next();
  else sample(line);
}
