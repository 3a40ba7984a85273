import { parseSiteAddress } from '../address.ts';
import { type Caddyfile, type CaddySite, type Directive, directive, type Word } from '../ast.ts';
import { caddyfileError } from '../lexer.ts';
import { expandImports } from '../snippets.ts';
import { convertBasicauth } from './basicauth.ts';
import { convertV1Errors } from './errors.ts';
import { convertFastcgi } from './fastcgi.ts';
import { buildV1FileServer, convertExt, convertRoot, V1_INDEX_FILES } from './files.ts';
import { convertGzip } from './gzip.ts';
import { convertMime, convertV1Headers } from './header.ts';
import { accelRedirectLines, convertInternal } from './internal.ts';
import { convertLimits } from './limits.ts';
import { stripPrefixDirective, v1PathPattern } from './matching.ts';
import { saveV1Variables } from './placeholders.ts';
import { convertV1Proxies } from './proxy.ts';
import { convertRedirs } from './redir.ts';
import { convertRequestId } from './request-id.ts';
import { convertRewrites } from './rewrite.ts';
import type { V1Converter, V1Site } from './site.ts';
import { convertV1Status } from './status.ts';
import { readV1ResponseTimeout } from './timeouts.ts';
import { convertTls } from './tls.ts';

/** Directives that configure the site, independently of the order in which a request is handled. */
const settings: Record<string, V1Converter> = { tls: convertTls, gzip: convertGzip, root: convertRoot };

/**
 * The next three tables list the handlers in Caddy 1's fixed order, which ignores the order in the
 * file. Those that modify the request come first, and those that respond come last.
 */
const modifying: Record<string, V1Converter> = {
  limits: convertLimits,
  rewrite: convertRewrites,
  ext: convertExt,
};
const beforeServing: Record<string, V1Converter> = {
  request_id: convertRequestId,
  // The header that is listed first is set last, so `mime` takes precedence over `header`.
  mime: convertMime,
  header: convertV1Headers,
  basicauth: convertBasicauth,
  redir: convertRedirs,
  status: convertV1Status,
  internal: convertInternal,
};
const serving: Record<string, V1Converter> = { proxy: convertV1Proxies, fastcgi: convertFastcgi };

/**
 * `readSite` and `convertV1Errors` handle these. `log` is ignored: covey gives every site an access
 * log.
 */
const handledElsewhere = ['timeouts', 'index', 'errors', 'log'];

const supported = new Set(
  [settings, modifying, beforeServing, serving].flatMap(Object.keys).concat(handledElsewhere),
);

/**
 * Converts a Caddy 1 file to a Caddy 2 file that serves the same responses. Snippets are expanded,
 * because directives are ordered across the entire site.
 * @throws CoveyError `invalid`, naming the line and directive that cannot be converted
 */
export function convertCaddy1File(file: Caddyfile): Caddyfile {
  const perHost = file.sites.some(({ addresses }) =>
    addresses.some((address) => parseSiteAddress(address).path !== undefined),
  );
  return {
    snippets: [],
    sites: file.sites.flatMap((site) => {
      const directives = expandImports(site.directives, file.snippets);
      for (const { name } of directives) {
        if (!supported.has(name.text)) throw unsupported(name);
      }
      checkTlsOff(site, directives);
      return byPath(site.addresses, perHost).map(({ path, addresses }) => ({
        addresses,
        directives: convertSite(addresses, path, directives),
      }));
    }),
  };
}

function unsupported({ text, position }: Word): Error {
  return caddyfileError(
    position,
    `the Caddy 1 directive "${text}" is not supported`,
    'Rewrite the CADDYFILE in Caddy 2 syntax, and put `# caddy v2` on its first line.',
  );
}

/**
 * In Caddy 1, `tls off` made a site use plain HTTP. The address must now specify that, because
 * covey derives routes from addresses.
 */
function checkTlsOff({ addresses }: CaddySite, directives: readonly Directive[]): void {
  const off = directives.find(({ name, args }) => name.text === 'tls' && args[0]?.text === 'off');
  const secure = addresses.find((address) => parseSiteAddress(address).scheme === 'https');
  if (off === undefined || secure === undefined) return;
  throw caddyfileError(off.name.position, `"tls off" needs http:// in front of "${secure.text}"`);
}

/**
 * Groups addresses by path. Caddy 1 stripped the path of an address from requests, so a block with
 * several paths becomes several sites. Caddy 2 prefers the site with the longest host, and only
 * then the longest path, so each host also gets its own site if the file has any paths.
 */
function byPath(
  addresses: readonly Word[],
  perHost: boolean,
): { path: string | undefined; addresses: Word[] }[] {
  const groups = new Map<string, { path: string | undefined; addresses: Word[] }>();
  for (const address of addresses) {
    const { path, host } = parseSiteAddress(address);
    if (path !== undefined) v1PathPattern({ text: path, position: address.position });
    const key = `${perHost ? host : ''}${path ?? ''}`;
    const group = groups.get(key) ?? { path, addresses: [] };
    group.addresses.push(path === undefined ? address : { ...address, text: `${address.text}*` });
    groups.set(key, group);
  }
  return [...groups.values()];
}

function convertSite(
  addresses: readonly Word[],
  path: string | undefined,
  directives: readonly Directive[],
): Directive[] {
  const all = (name: string) => directives.filter((item) => item.name.text === name);
  const run = (table: Record<string, V1Converter>, site: V1Site) =>
    Object.entries(table).flatMap(([name, convert]) => convert(all(name), site));
  const serve = (site: V1Site) => {
    const lines = run(serving, site);
    return lines.some(handlesAllRequests) ? lines : [...lines, ...buildV1FileServer(site)];
  };
  const plain = readSite(addresses, path, all);
  const site = all('internal').length === 0 ? plain : { ...plain, accel: accelRedirectLines(serve(plain)) };
  const siteSettings = run(settings, site);
  const first = run(beforeServing, site);
  const rest = first.some(handlesAllRequests) ? [] : serve(site);
  const changes = [...(path === undefined ? [] : [stripPrefixDirective(path)]), ...run(modifying, site)];
  const headers = convertV1Headers(all('header'), site);
  // Error handlers see the original path, but headers must be selected by the rewritten path.
  const isByPath = changes.length > 0 && headers.some(({ args }) => args[0]?.text.startsWith('/'));
  const restorePath = isByPath ? [directive(['rewrite', '*', '{http.vars.v1_path}'])] : [];
  const errors = convertV1Errors(all('errors'), site, [...restorePath, ...headers]);
  const lines = [
    ...saveV1Variables('first', [...first, ...rest, ...errors]),
    ...changes,
    ...(isByPath ? [directive(['vars', 'v1_path', '{http.request.uri.path}'])] : []),
    ...first,
    ...saveV1Variables('authenticated', rest),
    ...rest,
  ];
  const isHandler = ({ name }: Directive) => !name.text.startsWith('@');
  const ordered = lines.filter(isHandler).length > 1 ? [directive(['route'], lines)] : lines;
  // A site that only redirects cannot fail, so it needs no error handlers.
  const isRedirect = lines.length === 1 && lines.every(({ name }) => name.text === 'redir');
  return [...siteSettings, ...ordered, ...(isRedirect ? [] : errors)];
}

function readSite(
  addresses: readonly Word[],
  path: string | undefined,
  all: (name: string) => Directive[],
): V1Site {
  const counts = new Map<string, number>();
  const index = all('index').flatMap(({ args }) => args.map(({ text }) => text));
  const [address] = addresses;
  return {
    host: address === undefined ? '' : parseSiteAddress(address).host,
    root: all('root').at(-1)?.args[0],
    index: index.length === 0 ? V1_INDEX_FILES : index,
    path: path ?? '',
    responseTimeout: all('timeouts')
      .map(readV1ResponseTimeout)
      .findLast((time) => time !== undefined),
    accel: [],
    name(kind) {
      const count = (counts.get(kind) ?? 0) + 1;
      counts.set(kind, count);
      return `@${kind}-${count}`;
    },
  };
}

/**
 * Returns whether a directive responds to every request, which makes later handlers unnecessary.
 */
function handlesAllRequests({ name, args }: Directive): boolean {
  const first = args[0]?.text ?? '';
  if (name.text === 'redir') return first === '*';
  if (name.text === 'error' || name.text === 'respond') return args.length === 1;
  if (name.text === 'handle') return args.length === 0;
  return name.text === 'reverse_proxy' && !/^[@/]/.test(first);
}
