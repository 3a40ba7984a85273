import { argTexts, type Directive } from './ast.ts';

export const PROXY_DIRECTIVES: readonly string[] = ['reverse_proxy', 'php_fastcgi'];

/** A host and a port to which a proxy directive sends requests. */
export interface CaddyUpstream {
  /** In lower case. */
  readonly host: string;
  readonly port: number;
  /** `other`: FastCGI, or another transport. */
  readonly protocol: 'http' | 'https' | 'h2c' | 'other';
  /** The name that Caddy uses in its TLS handshake, if it is fixed. */
  readonly serverName?: string;
  /** True if it gets a request only after certain responses of another upstream. */
  readonly isFallback?: boolean;
}

/** Returns the upstreams of each proxy directive, at any depth. */
export function proxiesIn(directives: readonly Directive[], isFallback = false): CaddyUpstream[][] {
  return directives.flatMap((item) => {
    if (!PROXY_DIRECTIVES.includes(item.name.text)) return proxiesIn(item.block ?? [], isFallback);
    const upstreams = upstreamsOfProxy(item).map((each) => (isFallback ? { ...each, isFallback } : each));
    return [upstreams, ...proxiesIn(item.block ?? [], true)];
  });
}

/**
 * Returns the upstreams of a proxy directive. Matchers, placeholders and sockets are skipped,
 * because they do not name a container.
 */
function upstreamsOfProxy(proxy: Directive): CaddyUpstream[] {
  const to = (proxy.block ?? []).filter((line) => line.name.text === 'to').flatMap(argTexts);
  return [...argTexts(proxy), ...to].flatMap((text) => {
    const [, scheme = 'http', host, first] =
      /^(?:([a-z0-9+]+):\/\/)?([^/:{}@*]+)(?::(\d+)(?:-\d+)?)?\/?$/.exec(text.toLowerCase()) ?? [];
    const port = Number(first ?? (scheme === 'https' ? 443 : 80));
    return host === undefined ? [] : [{ host, port, ...protocolOf(proxy, scheme) }];
  });
}

function protocolOf({ name, block = [] }: Directive, scheme: string): Omit<CaddyUpstream, 'host' | 'port'> {
  const transport = block.find((line) => line.name.text === 'transport');
  if (name.text === 'php_fastcgi' || (transport && transport.args[0]?.text !== 'http'))
    return { protocol: 'other' };
  const options = transport?.block ?? [];
  if (scheme === 'https' || options.some((line) => line.name.text.startsWith('tls'))) {
    const serverName = options.find((line) => line.name.text === 'tls_server_name')?.args[0]?.text ?? '';
    return { protocol: 'https', ...(/^[\w.-]+$/.test(serverName) && { serverName }) };
  }
  if (scheme === 'h2c' || options.some((line) => argTexts(line).includes('h2c'))) return { protocol: 'h2c' };
  return { protocol: scheme === 'http' ? 'http' : 'other' };
}
