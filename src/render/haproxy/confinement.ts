// The checks for the HAPROXY of a tenant or a preview.
import { parseHaproxy } from './definition.ts';
import { boundPortRanges } from './port-scope.ts';
import { isBuiltInFrontend } from './sections.ts';

/**
 * The allowed HAProxy lines. HAProxy can reach all containers, but none of these lines makes it
 * contact anything except the service's own container.
 */
const ALLOWED_LINES = [
  /^(?:no )?option (?:tcplog|httplog|tcpka|clitcpka|srvtcpka|dontlognull|redispatch|nolinger|forwardfor|abortonclose)$/,
  /^(?:maxconn|retries|timeout [a-z-]+) \w+$/,
  /^balance (?:roundrobin|leastconn|source|first)$/,
  /^acl [\w.-]+ src(?: [\d.:a-f/]+)+$/i,
  /^tcp-request (?:connection|content) (?:accept|reject)(?: (?:if|unless) [\w.! -]+)?$/,
  /^tcp-request inspect-delay \w+$/,
];
const ALLOWED_BIND = /^[\w.:*[\]-]+(?: accept-proxy)?$/;
const ALLOWED_SERVER_OPTIONS =
  /^(?:check|backup|send-proxy(?:-v2)?|(?:inter|rise|fall|maxconn|weight) \w+| )*$/;

/** Returns the lines of a HAPROXY that a tenant may not use. Throws like `parseHaproxy`. */
export function forbiddenTenantLines(source: string): string[] {
  const words = (text: string) => text.trim().replace(/\s+/g, ' ');
  return Object.values(parseHaproxy(source)).flatMap(({ frontend, backends }) => [
    ...(frontend?.bind ?? []).filter((text) => !ALLOWED_BIND.test(words(text))),
    ...[...(frontend?.options ?? []), ...backends.flatMap(({ options }) => options ?? [])].filter(
      (text) => !ALLOWED_LINES.some((line) => line.test(words(text))),
    ),
    ...backends.flatMap(({ server_option: text = '' }) =>
      ALLOWED_SERVER_OPTIONS.test(words(text)) ? [] : [text],
    ),
  ]);
}

/**
 * Returns the ranges of node ports that each entry binds or forwards to. It is undefined for one of covey's
 * own frontends. Throws like `parseHaproxy`.
 */
export function nodePortsByEntry(source: string) {
  return Object.entries(parseHaproxy(source)).map(([entry, { frontend, backends }]) => {
    const peers = backends.flatMap(({ peer_port: port }) =>
      port === undefined ? [] : [[port, port] as const],
    );
    return {
      entry,
      ranges: isBuiltInFrontend(entry) ? undefined : [...boundPortRanges({ frontend }), ...peers],
    };
  });
}

/** Returns the ports and ranges that follow a colon. A preview's HAPROXY is not used, so it may be invalid. */
export const mentionedPortsIn = (source: string): string[] =>
  [...source.matchAll(/:(\d+(?:-\d+)?)(?![\w.:])/g)].map(([, range = '']) => range);
