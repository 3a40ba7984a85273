import { createSocket } from 'node:dgram';
import { isIPv4 } from 'node:net';
import { type DecodedPacket, decode, encode, RECURSION_DESIRED, type StringAnswer } from 'dns-packet';
import { upstreamName } from '../../app/upstream-name.ts';
import type { ClusterView } from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import { memoizeByObject } from '../../lib/memoize.ts';

/** HAProxy decides when to query again by its own `hold` settings. */
const TTL_SECONDS = 1;

const SERVFAIL = 2;
const NXDOMAIN = 3;

/**
 * Returns the addresses for a name, `none` if no container has it, or `unknown` until the
 * containers are listed.
 */
export type DnsLookup = (name: string) => readonly string[] | 'none' | 'unknown';

/**
 * Serves DNS for container names to HAProxy, over UDP on the loopback interface. HAProxy runs in
 * the host network and cannot use Docker's resolver. `unknown` results in SERVFAIL, which makes
 * HAProxy keep its previous addresses.
 * @param reachableAddress may select another address of the same container
 * @throws CoveyError `unavailable` if the port is in use
 */
export async function serveContainerDns(
  listen: { host: string; port: number },
  lookup: DnsLookup,
  reachableAddress: (address: string) => string = (address) => address,
): Promise<{ port: number; close(): Promise<void> }> {
  const socket = createSocket('udp4');
  socket.on('message', (message, from) => {
    const reply = buildReply(message, (name) => {
      const found = lookup(name);
      return typeof found === 'object' ? found.map(reachableAddress) : found;
    });
    // HAProxy retries after an unsent reply as after a lost one. Without a callback, a send error
    // would crash the peer.
    if (reply) socket.send(reply, from.port, from.address, () => undefined);
  });
  await new Promise<void>((resolve, reject) => {
    socket.once('error', (cause) =>
      reject(
        new CoveyError(
          'unavailable',
          `Cannot listen on ${listen.host}:${listen.port}/udp, where the peer resolves container names for HAProxy.`,
          {
            cause,
            hint: 'Stop the program that is using this port.',
          },
        ),
      ),
    );
    socket.bind(listen.port, listen.host, resolve);
  });
  return {
    port: socket.address().port,
    close: () => new Promise((resolve) => socket.close(() => resolve())),
  };
}

/** Returns the reply to a datagram, or undefined if it is not a query. */
function buildReply(message: Buffer, lookup: DnsLookup): Buffer | undefined {
  const query = parse(message);
  const question = query?.questions?.[0];
  if (query?.type !== 'query' || !question) return undefined;
  const found = lookup(question.name.toLowerCase());
  const code = { unknown: SERVFAIL, none: NXDOMAIN };
  const addresses = typeof found === 'object' && question.type === 'A' ? found.filter(isIPv4) : [];
  const answers = addresses.map(
    (data): StringAnswer => ({ type: 'A', name: question.name, ttl: TTL_SECONDS, data }),
  );
  return encode({
    type: 'response',
    id: query.id ?? 0,
    flags: ((query.flags ?? 0) & RECURSION_DESIRED) | (typeof found === 'object' ? 0 : code[found]),
    questions: [question],
    answers,
  });
}

function parse(message: Buffer): DecodedPacket | undefined {
  try {
    return decode(message);
  } catch {
    return undefined; // not a DNS message, so it needs no reply
  }
}

/** The fields of a container that are needed to resolve its names. */
interface NamedContainer {
  id?: string;
  name: string;
  /** Network -> IPv4 address. */
  networks: Readonly<Record<string, string>>;
  /** Network -> aliases on that network. */
  aliases: Readonly<Record<string, readonly string[]>>;
  /**
   * The name of the service's first container. While that one has no address, the name resolves to
   * this container.
   */
  first?: string;
  /** Set if it is on its app's proxy network. It takes precedence over the addresses in `networks`. */
  privateAddress?: string | undefined;
}

/** Returns the hosts that replace containers of this node, by container name in lower case. */
const replacementHosts = memoizeByObject(
  ({ apps, standIns }: ClusterView): ReadonlyMap<string, readonly string[]> => {
    const hosts = new Map<string, readonly string[]>();
    for (const { name, index } of standIns ? apps : []) {
      const found = standIns?.get(name);
      if (found === undefined || index <= found.after) continue;
      for (const [container, replacements] of Object.entries(found.names))
        hosts.set(container.toLowerCase(), replacements);
    }
    return hosts;
  },
);

/**
 * Resolves a container name. If the service has several containers, or another container replaces
 * this one, returns the addresses of all containers that the sites use for that name.
 * @param addresses the result of `containerAddresses`, or undefined until the containers are listed
 */
export function resolveContainerName(
  name: string,
  addresses: ReadonlyMap<string, string> | undefined,
  view: ClusterView | undefined,
): ReturnType<DnsLookup> {
  if (addresses === undefined) return 'unknown';
  const hosts = (view && replacementHosts(view).get(name)) ?? [name];
  const found = new Set(hosts.flatMap((host) => addresses.get(host.toLowerCase()) ?? []));
  return found.size > 0 ? [...found] : 'none';
}

/**
 * Returns the addresses of the containers on a network, by name and alias in lower case. If two
 * containers have the same alias, the first by name gets it. A container name takes precedence over
 * any alias, because an alias such as `web` is ambiguous.
 * @param isFallback selects the networks to use for a container that is not on `network`. Aliases
 * on those are ignored, because a tenant chooses them and could capture other apps' traffic.
 */
export function containerAddresses(
  containers: readonly NamedContainer[],
  network: string,
  isFallback: (network: string) => boolean = () => false,
): Map<string, string> {
  const attached = containers
    .flatMap(({ id, name, networks, aliases, first, privateAddress }) => {
      const fallback = Object.keys(networks).find(isFallback);
      const address = privateAddress ?? networks[network] ?? (fallback && networks[fallback]);
      return address
        ? [
            {
              name: name.toLowerCase(),
              address,
              aliases: [
                ...(first ? [first] : []),
                ...(id ? [upstreamName(id)] : []),
                ...(aliases[network] ?? []),
              ],
            },
          ]
        : [];
    })
    .sort((a, b) => (a.name < b.name ? -1 : 1));
  const addresses = new Map(attached.map(({ name, address }) => [name, address]));
  for (const { address, aliases } of attached) {
    for (const alias of aliases.map((one) => one.toLowerCase())) {
      if (!addresses.has(alias)) addresses.set(alias, address);
    }
  }
  return addresses;
}
