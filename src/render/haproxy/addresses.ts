import { isIP } from 'node:net';
import { doorOf } from '../../lib/node-ports.ts';
import { isOwnHost, plainHost } from '../hosts.ts';
import { type Line, type Reader, refusal } from './words.ts';

const PUBLISHED =
  'run the server in a container on cluster_default and use its name, or make it listen on a network address';

/** Where something leads: a host, and the port if it has one. */
interface Target {
  host: string;
  port: string | undefined;
}

/** `host:port` as HAProxy divides it (`str2sa_range` of its `src/tools.c`), of TCP and UDP. */
function readTarget(text: string): Target {
  const rest = text.replace(/^(?:(?:tcp|udp)[46]?|ip(?:v[46])?)@/, '');
  if (!/^[\w.:[\]*+-]+$/.test(rest))
    throw refusal(
      `"${text}" is not an allowed target (use an IP address or a name with a port, not a socket)`,
    );
  const [, host = rest, port] = /^(.*):([^:\]]*)$/.exec(rest) ?? [];
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port };
}

/** A port that is named here, and is none of those behind which the node believes everybody. */
function openPort(text: string | undefined, to: string): void {
  const port = Number(/^\d{1,5}$/.exec(text ?? '')?.[0] ?? 0);
  if (port < 1 || port > 65_535) throw refusal(`"${to}" needs a valid port, such as :8080`);
  const owner = doorOf(port);
  if (owner !== undefined)
    throw refusal(
      `the target port ${port} is reserved on the node for ${owner}, so the server must use another port`,
    );
}

/**
 * An address, or a name for which the node's resolver is asked. Where that leads nobody knows
 * before, so the node's own ports are closed to all names.
 */
function assertOutside(text: string, { host, port }: Target, owner: Line['owner']): void {
  // Any address (where the visitor came to), and names that bring ports of their own: _http._tcp.…
  const name = /^[*_]/.test(host) ? undefined : plainHost(host);
  const isOwn = name === undefined || isOwnHost(name);
  const isPublished = owner === 'swarm' && /^127\./.test(host);
  if (isOwn && !isPublished) throw refusal(`"${text}" points to the node itself (${PUBLISHED})`);
  openPort(port, text);
}

/** Where log lines, checks and proxies go: HAProxy asks the node's resolver for their names. */
export const outside: Reader = (line) => {
  const text = line.next();
  assertOutside(text, readTarget(text), line.owner);
};

/** The address of a check, which may have its port elsewhere. */
export const checkedAddress: Reader = (line) => {
  const text = line.next();
  const { host, port = '80' } = readTarget(text);
  assertOutside(text, { host, port }, line.owner);
};

export const checkedPort: Reader = (line) => {
  const text = line.next();
  openPort(text, text);
};

/**
 * Where a server is. The peer alone answers for its name, and knows containers: any port of them is
 * theirs, 8500 too.
 * @param isResolved by somebody else, who may say anything
 */
export function serverAt(text: string, owner: Line['owner'], isResolved: boolean): void {
  const target = readTarget(text);
  if (isResolved || isIP(target.host) !== 0 || /^(?:\*|$)/.test(target.host))
    assertOutside(text, target, owner);
}

/** Syslog of the host: a port that only listens, and a socket that only takes lines. */
const SYSLOG = /^(?:(?:127\.0\.0\.1|localhost)(?::514)?|\/dev\/log)$/;

/** Where log lines go: to HAProxy's own output, to the host's log, or elsewhere. */
export const logTarget: Reader = (line) => {
  const to = line.peek() ?? '';
  if (['global', 'stdout', 'stderr'].includes(to) || SYSLOG.test(to)) line.next();
  else checkedAddress(line);
};

/** From where a connection comes. */
export const ownAddress: Reader = (line) => {
  readTarget(line.next());
};
