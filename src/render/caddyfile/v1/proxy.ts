import { type Directive, directive, type Word, word } from '../ast.ts';
import { type CaddyfilePosition, caddyfileError } from '../lexer.ts';
import { convertV1HealthChecks, V1_HEALTH_OPTIONS, type V1HealthOptions } from './health.ts';
import {
  buildMatcher,
  escapeCaddyRegexp,
  matcherLine,
  sortByLongestPath,
  v1ExceptPatterns,
  v1PathPattern,
} from './matching.ts';
import { convertV1Word } from './placeholders.ts';
import { convertV1Duration, readV1Integer, singleArgument, type V1Converter, type V1Site } from './site.ts';

interface Parts {
  readonly upstreams: Word[];
  readonly lines: Directive[];
  readonly transport: Directive[];
  readonly health: V1HealthOptions;
  except: readonly Word[];
  without: Word | undefined;
  insecure: boolean;
}

type Read = (parts: Parts, item: Directive) => void;

/**
 * Creates the conversion for an option that has another name in `reverse_proxy` and one typed
 * value.
 */
const renamed =
  (to: string, value: (argument: Word) => string): Read =>
  ({ lines }, item) => {
    lines.push(directive([to, value(singleArgument(item, 'one value'))], undefined, item.name.position));
  };

/** The conversion for an option that Caddy 2 or covey's defaults already provide. */
const implied: Read = () => undefined;

/**
 * Headers that are sent with exactly these values anyway: X-Real-IP by covey, the others by Caddy
 * 2.
 */
const impliedHeaders = new Set([
  'host {host}',
  'x-real-ip {remote}',
  'x-forwarded-for {remote}',
  'x-forwarded-proto {scheme}',
  'x-forwarded-host {host}',
  // These two enabled WebSockets before Caddy 1 had the `websocket` preset.
  'connection {>connection}',
  'upgrade {>upgrade}',
]);

const header =
  (to: 'header_up' | 'header_down'): Read =>
  ({ lines }, item) => {
    const [name, value, replacement, more] = item.args;
    const { position } = item.name;
    if (name === undefined || more !== undefined || (value === undefined && !name.text.startsWith('-'))) {
      throw caddyfileError(position, `"${item.name.text}" needs a name and a value, or -NAME`);
    }
    if (to === 'header_up' && impliedHeaders.has(`${name.text} ${value?.text}`.toLowerCase())) return;
    if (name.text.startsWith('-')) {
      lines.push(directive([to, name], undefined, position));
      return;
    }
    if (replacement !== undefined && name.text.startsWith('+')) {
      throw caddyfileError(position, `"${name.text}" cannot have a replacement`);
    }
    // If there is a replacement, the value is a pattern.
    const values = replacement === undefined ? item.args.slice(1) : [replacement];
    const pattern = replacement === undefined || value === undefined ? [] : [value];
    const converted = values.map((argument) => convertV1Word(argument));
    lines.push(directive([to, name, ...pattern, ...converted], undefined, position));
  };

const policies = new Set(['random', 'least_conn', 'round_robin', 'first', 'ip_hash', 'uri_hash']);

const policy: Read = ({ lines }, { name, args: [chosen, field, more] }) => {
  if (chosen?.text === 'header' && field !== undefined && more === undefined) {
    const fallback = [directive(['fallback', 'round_robin'])];
    lines.push(directive(['lb_policy', chosen, field], fallback, name.position));
  } else if (chosen !== undefined && policies.has(chosen.text) && field === undefined) {
    lines.push(directive(['lb_policy', chosen], undefined, name.position));
  } else {
    const names = [...policies].join(', ');
    throw caddyfileError(name.position, `"policy" must be one of ${names}, header NAME`);
  }
};

const health: Read = (parts, item) => {
  parts.health.set(item.name.text, item);
};

const conversions: Record<string, Read> = {
  websocket: implied,
  transparent: ({ lines }) => {
    // The other headers of Caddy 1's preset are implied.
    lines.push(directive(['header_up', 'X-Forwarded-Port', '{http.request.local.port}']));
  },
  insecure_skip_verify: (parts) => {
    parts.insecure = true;
  },
  upstream: ({ upstreams }, item) => {
    upstreams.push(singleArgument(item, 'one address'));
  },
  header_upstream: header('header_up'),
  header_downstream: header('header_down'),
  except: (parts, { name, args }) => {
    if (args.length === 0) throw caddyfileError(name.position, '"except" needs a path');
    parts.except = args;
  },
  without: (parts, item) => {
    parts.without = singleArgument(item, 'one path');
  },
  policy,
  max_fails: renamed('max_fails', (argument) => readV1Integer(argument, 1)),
  fail_timeout: renamed('fail_duration', convertV1Duration),
  max_conns: renamed('unhealthy_request_count', (argument) => readV1Integer(argument, 0)),
  try_duration: renamed('lb_try_duration', convertV1Duration),
  try_interval: renamed('lb_try_interval', convertV1Duration),
  ...Object.fromEntries(V1_HEALTH_OPTIONS.map((name) => [name, health])),
  keepalive: ({ transport }, item) => {
    const count = readV1Integer(singleArgument(item, 'one number'), 0);
    transport.push(
      directive(count === '0' ? ['keepalive', 'off'] : ['keepalive_idle_conns_per_host', count]),
    );
  },
  timeout: ({ transport }, item) => {
    transport.push(directive(['dial_timeout', convertV1Duration(singleArgument(item, 'one duration'))]));
  },
  fallback_delay: ({ transport }, item) => {
    transport.push(
      directive(['dial_fallback_delay', convertV1Duration(singleArgument(item, 'one duration'))]),
    );
  },
};

/**
 * Converts `proxy FROM TO… { … }`. Several proxies are matched from the longest FROM to the
 * shortest.
 */
export const convertV1Proxies: V1Converter = (all, site) =>
  sortByLongestPath(all, ({ args }) => args[0]?.text ?? '').flatMap((from) => convertProxy(from, site));

/**
 * Converts one `proxy` to a `reverse_proxy`, inside its own `handle` if it changes the path. The
 * client's Host header is passed on, as it was when `transparent` was added to every site.
 */
function convertProxy(from: Directive, site: V1Site): Directive[] {
  const [path, ...targets] = from.args;
  const { position } = from.name;
  const parts = readBlock(from, targets);
  if (path === undefined || parts.upstreams.length === 0) {
    throw caddyfileError(
      position,
      '"proxy" needs a path and at least one upstream, as in `proxy / http://host:80`',
    );
  }
  const { words, base, secure } = readV1Upstreams(parts.upstreams, position);
  const insecure = secure && parts.insecure ? [directive(['tls_insecure_skip_verify'])] : [];
  const responseTimeout =
    site.responseTimeout === undefined ? [] : [directive(['response_header_timeout', site.responseTimeout])];
  const transport = [...parts.transport, ...responseTimeout, ...insecure];
  const lines = [
    ...parts.lines,
    // Caddy 2.11 would send the upstream's own name as the host.
    ...(secure && !setsHost(parts.lines)
      ? [directive(['header_up', 'Host', '{http.request.hostport}'])]
      : []),
    ...convertV1HealthChecks(parts.health, base, site),
    ...(transport.length > 0 ? [directive(['transport', 'http'], transport)] : []),
    ...site.accel,
  ];
  const changes = [
    ...(parts.without === undefined
      ? []
      : [directive(['uri', 'path_regexp', `^${escapeCaddyRegexp(parts.without.text)}`, ''])]),
    ...prependBase(base, parts.without !== undefined),
  ];
  const except = v1ExceptPatterns(path, parts.except);
  const tests = [
    matcherLine('path', v1PathPattern(path)),
    ...(except.length === 0 ? [] : [matcherLine('not', 'path', ...except)]),
  ];
  const { matcher, definition } = buildMatcher(tests, site, 'proxy', path.position);
  if (changes.length === 0) {
    return [...definition, directive(['reverse_proxy', ...matcher, ...words], lines, position)];
  }
  const inner = [...changes, directive(['reverse_proxy', ...words], lines, position)];
  return [...definition, directive(['handle', ...matcher], [directive(['route'], inner)], position)];
}

/**
 * Prepends the path of the upstreams to the request path, with one slash between them.
 * @param isStripped whether `without` has removed a prefix, possibly including the leading slash
 */
function prependBase(base: string, isStripped: boolean): Directive[] {
  const replacePath = (find: string, text: string) =>
    directive(['uri', 'path_regexp', find, text.replaceAll('$', '$$$$')]);
  if (base === '/' && !isStripped) return [];
  if (base.endsWith('/')) return [replacePath('^/?', base)];
  return [
    ...(isStripped ? [directive(['uri', 'path_regexp', '^([^/])', '/$1'])] : []),
    ...(base === '' ? [] : [replacePath('^', base)]),
  ];
}

function readBlock({ block = [] }: Directive, targets: readonly Word[]): Parts {
  const parts: Parts = {
    upstreams: [...targets],
    lines: [],
    transport: [],
    health: new Map(),
    except: [],
    without: undefined,
    insecure: false,
  };
  for (const item of block) {
    const read = conversions[item.name.text];
    if (read === undefined) {
      throw caddyfileError(
        item.name.position,
        `"${item.name.text}" is not supported in a Caddy 1 "proxy" block`,
      );
    }
    read(parts, item);
  }
  return parts;
}

function setsHost(lines: readonly Directive[]): boolean {
  return lines.some(({ name, args }) => name.text === 'header_up' && args[0]?.text.toLowerCase() === 'host');
}

interface V1Upstreams {
  readonly words: readonly Word[];
  /** The path that all upstreams have in common. */
  readonly base: string;
  readonly secure: boolean;
}

/**
 * Converts the upstreams of a `proxy`.
 * @throws CoveyError `invalid` for an upstream that Caddy 2 cannot express
 */
function readV1Upstreams(targets: readonly Word[], position: CaddyfilePosition): V1Upstreams {
  const read = targets.map(readUpstream);
  const base = read[0]?.base ?? '';
  if (read.some((upstream) => upstream.base !== base)) {
    throw caddyfileError(position, 'all upstreams of a "proxy" must have the same path');
  }
  return {
    words: read.map((upstream) => word(upstream.text, upstream.position)),
    base,
    secure: read.some(({ text }) => text.startsWith('https://')),
  };
}

function readUpstream({ text, position }: Word): { text: string; base: string; position: CaddyfilePosition } {
  if (text.startsWith('unix:')) return { text: `unix/${text.slice('unix:'.length)}`, base: '', position };
  const match = /^((?:[a-z0-9+]+:\/\/)?[^/]+)(\/.*)?$/i.exec(text);
  const scheme = /^([a-z0-9+]+):\/\//i.exec(text)?.[1]?.toLowerCase();
  if (match === null || (scheme !== undefined && scheme !== 'http' && scheme !== 'https')) {
    throw caddyfileError(position, `the upstream "${text}" must be an http:// or https:// URL, or host:port`);
  }
  const host = match[1] ?? '';
  if (/[@?#]/.test(text)) {
    throw caddyfileError(position, 'an upstream with a user, a query or a fragment is not supported');
  }
  // In Caddy 1, an upstream without a scheme and a port used port 80.
  const authority = scheme === undefined && !/:\d+(-\d+)?$/.test(host) ? `${host}:80` : host;
  return { text: authority, base: match[2] ?? '', position };
}
