import { type Directive, directive, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { quoted, test, when } from './matching.ts';
import { type Convert, only, type V1Site } from './site.ts';

/** Names of v1 for the page of a folder. */
export const indexPages = [
  'index.html',
  'index.htm',
  'index.txt',
  'default.html',
  'default.htm',
  'default.txt',
];

/** v1's `root PATH`: sites are file servers wherever nothing else answers. */
export const convertRoot: Convert = (all) => {
  const last = all.map((from) => ({ from, path: only(from, 'one path') })).at(-1);
  return last === undefined ? [] : [directive(['root', '*', last.path], undefined, last.from.name.position)];
};

const nowhere = word('').position;
const path = '{http.request.uri.path}';

/**
 * What v1 did where nothing else answered: the site's files, and 404 without `root`. Only GET and
 * HEAD got so far.
 */
export function serveFiles(site: V1Site): Directive[] {
  const other = when([test('not', 'method', 'GET', 'HEAD')], site, 'method', nowhere);
  const refusal = [...other.definition, directive(['error', ...other.matcher, '405'])];
  if (site.root === undefined) return [...refusal, directive(['error', '404'])];
  const pages = site.index.map(quoted).join('|');
  const lost = when([directive(['not'], [file(path, `${path}/`)])], site, 'lost', nowhere);
  const server = [
    directive(['index', ...site.index]),
    // Caddy 2 has other ones, and none for a folder without a page
    directive(['disable_canonical_uris']),
    directive(['precompressed', 'zstd', 'br', 'gzip']),
  ];
  return [
    ...refusal,
    ...moved([test('not', 'path', '*/'), file(`${path}/`)], `${path}/`, site),
    ...moved([test('path', '*/'), test('not', 'path', '/'), file(path)], undefined, site),
    ...moved([test('path_regexp', 'page', `^(.*/)(${pages})$`), file(path)], '{http.regexp.page.1}', site),
    // a path below a file is 400 to Caddy 2
    ...lost.definition,
    directive(['error', ...lost.matcher, '404']),
    directive(['file_server'], server),
  ];
}

/** A test for a file, or for a folder if the path ends in a slash. */
export function file(...paths: string[]): Directive {
  return directive(['file'], [directive(['try_files', ...paths])]);
}

/**
 * One address for each file, as v1 had it. The rewrite makes a URL of the path. @param to absent:
 * without its slash
 */
function moved(tests: readonly Directive[], to: string | undefined, site: V1Site): Directive[] {
  const { matcher, definition } = when(tests, site, 'moved', nowhere);
  const change = to === undefined ? directive(['uri', 'strip_suffix', '/']) : directive(['rewrite', '*', to]);
  const answer = directive(['redir', '*', `${site.path}{http.request.uri}`, '301']);
  // with two slashes in front it would be the address of another host
  const own = directive(['uri', 'path_regexp', '^/+', '/']);
  return [...definition, directive(['route', ...matcher], [change, own, answer])];
}

/** v1's `ext .html …`: a path without an extension is the first of these files that is there. */
export const convertExt: Convert = (all, site) => {
  const endings = all.flatMap(({ name: { position }, args }) => {
    if (args.length === 0) throw caddyfileError(position, '"ext" needs an extension, as in `ext .html`');
    return args.map((arg) => arg.text);
  });
  const [first] = all;
  // without a folder of its own a site has no files, so that none is found
  if (first === undefined || site.root === undefined) return [];
  const tests = [
    test('path_regexp', '/[^./]+$'),
    file(...endings.map((ending) => `{http.request.uri.path}${ending}`)),
  ];
  const { matcher, definition } = when(tests, site, 'ext', first.name.position);
  const rewrite = directive(['rewrite', ...matcher, '{http.matchers.file.relative}']);
  // in a route of its own, since rewrites that stand side by side exclude each other
  return [directive(['route'], [...definition, rewrite])];
};
