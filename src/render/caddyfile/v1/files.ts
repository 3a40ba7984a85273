import { type Directive, directive, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, escapeCaddyRegexp, matcherLine } from './matching.ts';
import { singleArgument, type V1Converter, type V1Site } from './site.ts';

/** Caddy 1's default index files. */
export const V1_INDEX_FILES = [
  'index.html',
  'index.htm',
  'index.txt',
  'default.html',
  'default.htm',
  'default.txt',
];

/**
 * Converts `root PATH`. A site with a root serves files for all requests that nothing else handles.
 */
export const convertRoot: V1Converter = (all) => {
  const last = all.map((from) => ({ from, path: singleArgument(from, 'one path') })).at(-1);
  return last === undefined ? [] : [directive(['root', '*', last.path], undefined, last.from.name.position)];
};

const NO_POSITION = word('').position;
const path = '{http.request.uri.path}';

/**
 * Returns Caddy 1's last handler. It serves the site's files, or 404 if there is no `root`, and
 * accepts only GET and HEAD.
 */
export function buildV1FileServer(site: V1Site): Directive[] {
  const otherMethod = buildMatcher(
    [matcherLine('not', 'method', 'GET', 'HEAD')],
    site,
    'method',
    NO_POSITION,
  );
  const rejectMethod = [...otherMethod.definition, directive(['error', ...otherMethod.matcher, '405'])];
  if (site.root === undefined) return [...rejectMethod, directive(['error', '404'])];
  const pages = site.index.map(escapeCaddyRegexp).join('|');
  const missing = buildMatcher(
    [directive(['not'], [fileMatcher(path, `${path}/`)])],
    site,
    'lost',
    NO_POSITION,
  );
  const server = [
    directive(['index', ...site.index]),
    // Caddy 2's canonical redirects differ, and it has none for a directory without an index file.
    directive(['disable_canonical_uris']),
    directive(['precompressed', 'zstd', 'br', 'gzip']),
  ];
  return [
    ...rejectMethod,
    ...canonicalRedirect([matcherLine('not', 'path', '*/'), fileMatcher(`${path}/`)], `${path}/`, site),
    ...canonicalRedirect(
      [matcherLine('path', '*/'), matcherLine('not', 'path', '/'), fileMatcher(path)],
      undefined,
      site,
    ),
    ...canonicalRedirect(
      [matcherLine('path_regexp', 'page', `^(.*/)(${pages})$`), fileMatcher(path)],
      '{http.regexp.page.1}',
      site,
    ),
    // Caddy 2 would return 400 for a path below a file.
    ...missing.definition,
    directive(['error', ...missing.matcher, '404']),
    directive(['file_server'], server),
  ];
}

/**
 * Returns a matcher line that tests for a file, or for a directory if the path ends with a slash.
 */
export function fileMatcher(...paths: string[]): Directive {
  return directive(['file'], [directive(['try_files', ...paths])]);
}

/**
 * Redirects to the canonical URL of a file, as Caddy 1 did. The rewrite turns the path into a URL.
 * @param to the new path, or undefined to remove the trailing slash
 */
function canonicalRedirect(tests: readonly Directive[], to: string | undefined, site: V1Site): Directive[] {
  const { matcher, definition } = buildMatcher(tests, site, 'moved', NO_POSITION);
  const change = to === undefined ? directive(['uri', 'strip_suffix', '/']) : directive(['rewrite', '*', to]);
  const redirect = directive(['redir', '*', `${site.path}{http.request.uri}`, '301']);
  // A location that starts with two slashes would refer to another host.
  const singleSlash = directive(['uri', 'path_regexp', '^/+', '/']);
  return [...definition, directive(['route', ...matcher], [change, singleSlash, redirect])];
}

/**
 * Converts `ext .html …`. A path without an extension is rewritten to the first existing file with
 * one of these extensions.
 */
export const convertExt: V1Converter = (all, site) => {
  const extensions = all.flatMap(({ name: { position }, args }) => {
    if (args.length === 0) throw caddyfileError(position, '"ext" needs an extension, as in `ext .html`');
    return args.map((arg) => arg.text);
  });
  const [first] = all;
  // A site without a root has no files, so nothing could match.
  if (first === undefined || site.root === undefined) return [];
  const tests = [
    matcherLine('path_regexp', '/[^./]+$'),
    fileMatcher(...extensions.map((extension) => `{http.request.uri.path}${extension}`)),
  ];
  const { matcher, definition } = buildMatcher(tests, site, 'ext', first.name.position);
  const rewrite = directive(['rewrite', ...matcher, '{http.matchers.file.relative}']);
  // The rewrite needs its own route, because sibling rewrites are mutually exclusive.
  return [directive(['route'], [...definition, rewrite])];
};
