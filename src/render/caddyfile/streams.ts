import { type Caddyfile, type Directive, NESTING_DIRECTIVES, type Word, word } from './ast.ts';
import { withoutHostSuffix } from './host-upstreams.ts';

/**
 * The Caddy variable that is a dot for a stream and unset for other requests.
 * `proxy/caddy/config.ts` sets it.
 */
export const STREAM_DOT_VARIABLE = 'covey_stream';

/** Like `STREAM_DOT_VARIABLE`, but also a dot for a long poll. Apps with settings use this one. */
export const POLL_DOT_VARIABLE = 'covey_poll';

export const STREAM_VARIABLES: readonly string[] = [STREAM_DOT_VARIABLE, POLL_DOT_VARIABLE];

/** Matches either variable after the host of an upstream, before Caddy has resolved it. */
export const STREAM_PLACEHOLDER = new RegExp(`\\{http\\.vars\\.(?:${STREAM_VARIABLES.join('|')})\\}`);

/** Matches a plain HTTP upstream. The `http://` prefix is optional because it is the default. */
const PLAIN_UPSTREAM = /^(?:http:\/\/)?([a-z0-9][\w.-]*)(?::(\d+))?$/i;

/** Placeholders that reveal the upstream's name to the app, which must see the name unchanged. */
const NAME_PLACEHOLDERS = /\bupstream_hostport\b|\b(?:rp|reverse_proxy)\.upstream\.(?:address|host)/;

/**
 * Options that depend on the name: active checks accept no variables, and a policy may select by
 * name.
 */
const NAME_DEPENDENT_OPTIONS = /^(?:health_.*|dynamic|lb_policy)$/;

/**
 * Transport options that also depend on the name. HTTP/2 carries many streams on one connection.
 */
const NAME_DEPENDENT_TRANSPORT =
  /^(?:tls.*|versions|resolvers|forward_proxy_url|network_proxy|max_conns_per_host)$/;

/**
 * Makes Caddy dial these containers with a trailing dot for streams (`covey_stream`). DNS resolves
 * both spellings to the same host, but Caddy counts in-flight requests by the dialed name, so a
 * drain can distinguish streams from other requests. There is still only one proxy, so its other
 * behavior is unchanged. A proxy that depends on the name in any other way is not modified.
 * @param containers the names of the app's containers
 */
export function markStreams(
  file: Caddyfile,
  containers: readonly string[],
  variable: string = STREAM_DOT_VARIABLE,
): Caddyfile {
  const names = new Set(containers.map((name) => name.toLowerCase()));
  if (names.size === 0 || file.sites.some(({ directives }) => revealsUpstreamName(directives))) return file;
  const markAll = (directives: readonly Directive[]): Directive[] =>
    directives.map((item) => {
      const isProxy = item.name.text === 'reverse_proxy';
      if (item.block === undefined || !(isProxy || NESTING_DIRECTIVES.has(item.name.text)))
        return isProxy ? mark(item, names, variable) : item;
      const inside = { ...item, block: markAll(item.block) };
      return isProxy ? mark(inside, names, variable) : inside;
    });
  return {
    ...file,
    sites: file.sites.map((each) => ({ ...each, directives: markAll(each.directives) })),
  };
}

function revealsUpstreamName(directives: readonly Directive[]): boolean {
  return directives.some(
    ({ name, args, block = [] }) =>
      [name, ...args].some(({ text }) => NAME_PLACEHOLDERS.test(text)) || revealsUpstreamName(block),
  );
}

function mark(item: Directive, names: ReadonlySet<string>, variable: string): Directive {
  const block = item.block ?? [];
  const to = block.filter(({ name }) => name.text === 'to');
  // A scheme applies to all upstreams and cannot be combined with a variable, so it must be
  // removable.
  const needsNoScheme = [item, ...to].every(({ args }) =>
    args.every(({ text }) => !text.includes('://') || PLAIN_UPSTREAM.test(text)),
  );
  if (!needsNoScheme || block.some(dependsOnName)) return item;
  const hosts = ({ args }: Directive) => args.map((each) => markHost(each, names, variable));
  return {
    ...item,
    args: hosts(item),
    ...(item.block && {
      block: block.map((line) => (line.name.text === 'to' ? { ...line, args: hosts(line) } : line)),
    }),
  };
}

function dependsOnName({ name, args, block = [] }: Directive): boolean {
  if (name.text !== 'transport') return NAME_DEPENDENT_OPTIONS.test(name.text);
  return args[0]?.text !== 'http' || block.some((line) => NAME_DEPENDENT_TRANSPORT.test(line.name.text));
}

function markHost(upstream: Word, names: ReadonlySet<string>, variable: string): Word {
  const [text, host = '', port = '80'] = PLAIN_UPSTREAM.exec(upstream.text) ?? [];
  const isOwnContainer = names.has(withoutHostSuffix(host.toLowerCase()));
  if (text === undefined || !(isOwnContainer || text.includes('://'))) return upstream;
  return word(`${host}${isOwnContainer ? `{http.vars.${variable}}` : ''}:${port}`, upstream.position);
}
