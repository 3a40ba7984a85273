import { argTexts, type Directive, directive, NESTING_DIRECTIVES } from './ast.ts';

/** The settings that a site gets unless it specifies its own. */
export interface SiteDefaults {
  /** The name of the access log. */
  readonly logger: string;
  /** Whether certificates come from Caddy's internal CA. */
  readonly internalCa: boolean;
  readonly scheme: 'http' | 'https';
}

/**
 * Adds each default that the site does not set itself at any nesting level. No request timeouts are
 * added, so Caddy's own apply.
 * @param directives with imports already expanded (`withoutSnippets`)
 */
export function withSiteDefaults(
  directives: readonly Directive[],
  { logger, internalCa, scheme }: SiteDefaults,
): Directive[] {
  const has = (name: string) => directives.some((item) => item.name.text === name);
  return [
    ...(internalCa && scheme === 'https' && !has('tls') ? [directive(['tls', 'internal'])] : []),
    // Caddy would number the log, and that number changes whenever other sites change.
    ...(has('log') ? [] : [directive(['log', logger])]),
    ...(hasWithin(directives, ({ name }) => name.text === 'encode')
      ? []
      : [directive(['encode', 'zstd', 'gzip'])]),
    ...withProxyDefaults(directives, hasWithin(directives, setsAddress)),
  ];
}

const hasWithin = (directives: readonly Directive[], matches: (item: Directive) => boolean): boolean =>
  directives.some((item) => matches(item) || hasWithin(item.block ?? [], matches));

/** Matches the client address header in directives that set, add, remove or rename a header. */
const REAL_IP_HEADER = /^(?:.*>|[+?-])?x-real-ip:?$/i;

/** Returns whether a directive changes `X-Real-IP` before the request reaches a proxy. */
function setsAddress({ name, args, block = [] }: Directive): boolean {
  if (name.text !== 'request_header' && name.text !== 'copy_headers') return false;
  const words = [...args, ...block.flatMap((line) => [line.name, ...line.args])];
  return words.some(({ text }) => REAL_IP_HEADER.test(text));
}

/**
 * Adds the defaults to each `reverse_proxy`.
 * @param hasAddress whether the site itself sets the client address that its upstreams receive
 */
function withProxyDefaults(directives: readonly Directive[], hasAddress: boolean): Directive[] {
  return directives.map((item) => {
    const isProxy = item.name.text === 'reverse_proxy';
    if (!isProxy && (item.block === undefined || !NESTING_DIRECTIVES.has(item.name.text))) return item;
    const inside = { ...item, block: withProxyDefaults(item.block ?? [], hasAddress) };
    return isProxy ? completeProxy(inside, hasAddress) : inside;
  });
}

function completeProxy(item: Directive & { block: readonly Directive[] }, hasAddress: boolean): Directive {
  const { block } = item;
  const has = (name: string) => block.some((line) => line.name.text === name);
  const setsRealIp = block.some(
    ({ name, args }) => name.text === 'header_up' && REAL_IP_HEADER.test(args[0]?.text ?? ''),
  );
  const isSecure = upstreams(item).some((to) => to.startsWith('https://'));
  return {
    ...item,
    block: [
      ...block.map((line) => (line.name.text === 'transport' ? completeTransport(line, isSecure) : line)),
      ...(hasAddress || setsRealIp ? [] : [directive(['header_up', 'X-Real-IP', '{http.vars.client_ip}'])]),
      // A reload for one app must not close the WebSockets of all apps.
      ...(has('stream_close_delay') ? [] : [directive(['stream_close_delay', '30m'])]),
      ...(isSecure && !has('transport')
        ? [completeTransport(directive(['transport', 'http'], []), isSecure)]
        : []),
    ],
  };
}

/**
 * Makes a `transport http` with TLS accept an unverified certificate, unless it has `tls_` options.
 */
function completeTransport(item: Directive, isSecure: boolean): Directive {
  const block = item.block ?? [];
  const names = block.map(({ name }) => name.text);
  if (item.args[0]?.text !== 'http' || !(isSecure || names.includes('tls'))) return item;
  if (names.some((name) => name.startsWith('tls_'))) return item;
  return { ...item, block: [...block, directive(['tls_insecure_skip_verify'])] };
}

function upstreams(item: Directive): string[] {
  const to = (item.block ?? []).filter(({ name }) => name.text === 'to').flatMap(argTexts);
  return [...argTexts(item), ...to];
}
