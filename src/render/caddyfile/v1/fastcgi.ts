import { type Directive, directive, type Word, word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { buildMatcher, escapeCaddyRegexp, matcherLine, v1ExceptPatterns, v1PathPattern } from './matching.ts';
import { convertV1Word } from './placeholders.ts';
import { convertV1Duration, singleArgument, type V1Converter, type V1Site } from './site.ts';

interface Parts {
  readonly upstreams: Word[];
  readonly env: Directive[];
  readonly limits: Map<string, string>;
  ext: string;
  split: string;
  index: readonly string[];
  root: Word | undefined;
  except: readonly Word[];
}

/** Maps the names of Caddy 1's timeouts to those of Caddy 2. */
const timeoutNames: Record<string, string> = {
  connect_timeout: 'dial_timeout',
  read_timeout: 'read_timeout',
  send_timeout: 'write_timeout',
};

/**
 * Converts `fastcgi PATH ADDRESS [php] { … }`. The first matching one in the file handles a
 * request.
 */
export const convertFastcgi: V1Converter = (all, site) => all.flatMap((from) => convertOne(from, site));

function convertOne(from: Directive, site: V1Site): Directive[] {
  const { position } = from.name;
  const [path, address, preset, more] = from.args;
  if (path === undefined || address === undefined || more !== undefined) {
    throw caddyfileError(position, '"fastcgi" needs a path and an address, as in `fastcgi / php:9000 php`');
  }
  if (preset !== undefined && preset.text !== 'php') {
    throw caddyfileError(preset.position, `"${preset.text}" is not a preset of "fastcgi" (expected php)`);
  }
  const parts = readBlock(from, address, preset !== undefined);
  const except = v1ExceptPatterns(path, parts.except);
  const base = [
    matcherLine('path', v1PathPattern(path)),
    ...(except.length === 0 ? [] : [matcherLine('not', 'path', ...except)]),
  ];
  const script = site.name('script').slice(1);
  const splits =
    parts.split === ''
      ? []
      : [matcherLine('path_regexp', script, `(?i)^(.*?${escapeCaddyRegexp(parts.split)})`)];
  const { matcher, definition } = buildMatcher(
    [...base, ...splits, ...notStatic(parts, site)],
    site,
    'fastcgi',
    position,
  );
  const upstreams = parts.upstreams.map((upstream) => word(dialAddress(upstream), upstream.position));
  const lines = [
    // Caddy 1 used round robin.
    ...(upstreams.length > 1 ? [directive(['lb_policy', 'round_robin'])] : []),
    directive(['transport', 'fastcgi'], transport(parts, site, script)),
    ...site.accel,
  ];
  return [
    ...rewriteToIndex(parts, base, site, from),
    ...definition,
    directive(['reverse_proxy', ...matcher, ...upstreams], lines, position),
  ];
}

function readBlock(from: Directive, address: Word, php: boolean): Parts {
  const parts: Parts = {
    upstreams: [address],
    env: [],
    limits: new Map(),
    ext: php ? '.php' : '',
    split: php ? '.php' : '',
    index: php ? ['index.php'] : [],
    root: undefined,
    except: [],
  };
  for (const item of from.block ?? []) readLine(parts, item);
  const mismatched = parts.index.find((name) => !name.toLowerCase().includes(parts.split.toLowerCase()));
  if (mismatched !== undefined) {
    throw caddyfileError(
      from.name.position,
      `the index file "${mismatched}" does not contain the split string "${parts.split}"`,
    );
  }
  return parts;
}

function readLine(parts: Parts, item: Directive): void {
  const { text, position } = item.name;
  const limit = timeoutNames[text];
  if (limit !== undefined) parts.limits.set(limit, convertV1Duration(singleArgument(item, 'one duration')));
  else if (text === 'upstream') parts.upstreams.push(singleArgument(item, 'one address'));
  else if (text === 'ext') parts.ext = singleArgument(item, 'one extension').text;
  else if (text === 'split') parts.split = singleArgument(item, 'one string').text;
  else if (text === 'root') parts.root = singleArgument(item, 'one path');
  else if (text === 'index' && item.args.length > 0) parts.index = item.args.map((arg) => arg.text);
  else if (text === 'except' && item.args.length > 0) parts.except = item.args;
  else if (text === 'env' && item.args.length === 2) {
    const values = item.args.map((arg, index) => (index === 1 ? convertV1Word(arg) : arg));
    parts.env.push(directive(['env', ...values], undefined, position));
  } else {
    throw caddyfileError(
      position,
      `"${text}" with ${item.args.length} ${item.args.length === 1 ? 'argument' : 'arguments'} is not supported in a Caddy 1 "fastcgi" block`,
    );
  }
}

function dialAddress({ text, position }: Word): string {
  if (/^(srv|https?):\/\//.test(text)) {
    throw caddyfileError(position, `the address "${text}" of "fastcgi" must be host:port or unix:/path`);
  }
  if (text.startsWith('unix:')) return `unix/${text.slice('unix:'.length)}`;
  if (text.startsWith('/')) return `unix/${text}`;
  return text.replace(/^(tcp|fastcgi):\/\//, '');
}

function transport(
  { root, split, env, limits: configured }: Parts,
  site: V1Site,
  script: string,
): Directive[] {
  const limit = (name: string, fallback: string) => directive([name, configured.get(name) ?? fallback]);
  return [
    ...(root === undefined ? [] : [directive(['root', root])]),
    ...(split === '' ? [] : [directive(['split', split])]),
    // Caddy 1 included the path of the site address in SCRIPT_NAME.
    ...(site.path === '' || split === ''
      ? []
      : [directive(['env', 'SCRIPT_NAME', `${site.path}{http.regexp.${script}.1}`])]),
    ...env,
    limit('dial_timeout', '60s'),
    limit('read_timeout', site.responseTimeout ?? '300s'),
    limit('write_timeout', '300s'),
  ];
}

/**
 * Excludes existing files that are not scripts. The file server handles them, so that the images of
 * a PHP site are not executed.
 */
function notStatic({ ext }: Parts, site: V1Site): Directive[] {
  if (site.root === undefined || ext === '') return [];
  const script = matcherLine('path_regexp', `(/|${escapeCaddyRegexp(ext)})$`);
  return [directive(['not'], [matcherLine('file'), directive(['not'], [script])])];
}

/**
 * Rewrites a directory to its first existing index file. Like Caddy 1, searches in the site's root.
 */
function rewriteToIndex(
  parts: Parts,
  base: readonly Directive[],
  site: V1Site,
  from: Directive,
): Directive[] {
  if (site.root === undefined || parts.index.length === 0) return [];
  const files = parts.index.map((name) => `{http.request.uri.path}${name}`);
  const tests = [
    ...base,
    matcherLine('path_regexp', '/$'),
    directive(['file'], [directive(['try_files', ...files])]),
  ];
  const { matcher, definition } = buildMatcher(tests, site, 'index', from.name.position);
  const rewrite = directive(['rewrite', ...matcher, '{http.matchers.file.relative}']);
  // The rewrite needs its own route, because sibling rewrites are mutually exclusive.
  return [directive(['route'], [...definition, rewrite])];
}
