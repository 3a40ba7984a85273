import { isIP } from 'node:net';
import { reservedPortOwner } from '../../lib/node-ports.ts';
import { canonicalHost, isLocalOrMetadataHost } from '../hosts.ts';
import { type HaproxyLine, type HaproxyLineReader, haproxyRuleError } from './words.ts';

const SERVER_HINT =
  'run the server in a container on cluster_default and use its name, or make it listen on a network address';

/** A destination: a host and an optional port. */
interface Target {
  host: string;
  port: string | undefined;
}

/** Splits a TCP or UDP `host:port` as HAProxy does (`str2sa_range` in its `src/tools.c`). */
function readTarget(text: string): Target {
  const rest = text.replace(/^(?:(?:tcp|udp)[46]?|ip(?:v[46])?)@/, '');
  if (!/^[\w.:[\]*+-]+$/.test(rest))
    throw haproxyRuleError(
      `"${text}" is not an allowed target (use an IP address or a name with a port, not a socket)`,
    );
  const [, host = rest, port] = /^(.*):([^:\]]*)$/.exec(rest) ?? [];
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port };
}

/** Requires an explicit port that is not one of the node's ports that trust every connection. */
function assertAllowedPort(text: string | undefined, to: string): void {
  const port = Number(/^\d{1,5}$/.exec(text ?? '')?.[0] ?? 0);
  if (port < 1 || port > 65_535) throw haproxyRuleError(`"${to}" needs a valid port, such as :8080`);
  const owner = reservedPortOwner(port);
  if (owner !== undefined)
    throw haproxyRuleError(
      `the target port ${port} is reserved on the node for ${owner}, so the server must use another port`,
    );
}

/**
 * Checks an IP address, or a name that the node's resolver looks up. A name can resolve to any
 * address, so the node's own ports are blocked for all names.
 */
function assertOutside(text: string, { host, port }: Target, owner: HaproxyLine['owner']): void {
  // Excludes `*` (the address that the client connected to) and SRV names such as _http._tcp.…,
  // which supply their own ports.
  const name = /^[*_]/.test(host) ? undefined : canonicalHost(host);
  const isOwn = name === undefined || isLocalOrMetadataHost(name);
  const isPublished = owner === 'swarm' && /^127\./.test(host);
  if (isOwn && !isPublished) throw haproxyRuleError(`"${text}" points to the node itself (${SERVER_HINT})`);
  assertAllowedPort(port, text);
}

/**
 * Reads the target of a log, check or proxy. HAProxy looks up such names with the node's resolver.
 */
export const readExternalAddress: HaproxyLineReader = (line) => {
  const text = line.next();
  assertOutside(text, readTarget(text), line.owner);
};

/** Reads the address of a health check, whose port can be specified separately. */
export const readCheckAddress: HaproxyLineReader = (line) => {
  const text = line.next();
  const { host, port = '80' } = readTarget(text);
  assertOutside(text, { host, port }, line.owner);
};

export const readCheckPort: HaproxyLineReader = (line) => {
  const text = line.next();
  assertAllowedPort(text, text);
};

/**
 * Checks the address of a server. By default only the peer resolves its name, and only to
 * containers, so every port is allowed, even 8500.
 * @param hasOtherResolver whether another resolver, which could return any address, looks up the
 * name
 */
export function assertServerAddress(
  text: string,
  owner: HaproxyLine['owner'],
  hasOtherResolver: boolean,
): void {
  const target = readTarget(text);
  if (hasOtherResolver || isIP(target.host) !== 0 || /^(?:\*|$)/.test(target.host))
    assertOutside(text, target, owner);
}

/** The host's syslog, which is safe because its port and its socket only receive log lines. */
const SYSLOG = /^(?:(?:127\.0\.0\.1|localhost)(?::514)?|\/dev\/log)$/;

/**
 * Reads the target of a `log` line: HAProxy's own output, the host's syslog or an external address.
 */
export const readLogTarget: HaproxyLineReader = (line) => {
  const to = line.peek() ?? '';
  if (['global', 'stdout', 'stderr'].includes(to) || SYSLOG.test(to)) line.next();
  else readCheckAddress(line);
};

/** Reads the source address of outgoing connections. */
export const readSourceAddress: HaproxyLineReader = (line) => {
  readTarget(line.next());
};
