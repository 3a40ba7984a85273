import { createSocket } from 'node:dgram';
import { isIPv4 } from 'node:net';
import { type DecodedPacket, decode, encode, RECURSION_DESIRED, type StringAnswer } from 'dns-packet';
import { upstreamName } from '../../app/stand-ins.ts';
import type { View } from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import { memo } from '../memo.ts';

/** Seconds a resolver may keep an answer: HAProxy asks again by its own `hold` settings. */
const TTL = 1;

const SERVFAIL = 2;
const NXDOMAIN = 3;

/** The addresses, `none` where no container has the name, `unknown` while we cannot tell. */
export type Lookup = (name: string) => readonly string[] | 'none' | 'unknown';

/**
 * Answers HAProxy's questions for the addresses of containers. HAProxy lives in the host's network,
 * where Docker's own resolver is out of reach. UDP, loopback only. `unknown` is answered with
 * SERVFAIL, upon which HAProxy keeps what it had.
 * @throws CoveyError `unavailable` where the port is taken
 */
export async function serveNames(
  listen: { host: string; port: number },
  lookup: Lookup,
): Promise<{ port: number; close(): Promise<void> }> {
  const socket = createSocket('udp4');
  socket.on('message', (message, from) => {
    const reply = answer(message, lookup);
    // A reply that cannot be sent is as one that was lost: HAProxy asks again. Without a callback
    // it would end the peer.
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

/** The reply to one datagram; none for what is not a question. */
function answer(message: Buffer, lookup: Lookup): Buffer | undefined {
  const query = parse(message);
  const question = query?.questions?.[0];
  if (query?.type !== 'query' || !question) return undefined;
  const found = lookup(question.name.toLowerCase());
  const code = { unknown: SERVFAIL, none: NXDOMAIN };
  const addresses = typeof found === 'object' && question.type === 'A' ? found.filter(isIPv4) : [];
  const answers = addresses.map((data): StringAnswer => ({ type: 'A', name: question.name, ttl: TTL, data }));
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
    return undefined; // not DNS: nobody waits for a reply to noise
  }
}

/** What is read of a container to answer for its names. */
interface Named {
  id?: string;
  name: string;
  /** Network -> IPv4 address. */
  networks: Readonly<Record<string, string>>;
  /** Network -> further names there. */
  aliases: Readonly<Record<string, readonly string[]>>;
  /**
   * What the first container of its service is called; while that has no address this one answers
   * for it.
   */
  first?: string;
}

/** The hosts that stand in for containers of this node, by their names in lower case. */
const hostsIn = memo(({ apps, standIns }: View): ReadonlyMap<string, readonly string[]> => {
  const hosts = new Map<string, readonly string[]>();
  for (const { name, index } of standIns ? apps : []) {
    const found = standIns?.get(name);
    if (found === undefined || index <= found.after) continue;
    for (const [container, those] of Object.entries(found.names)) hosts.set(container.toLowerCase(), those);
  }
  return hosts;
});

/**
 * Answers for the names of containers: for one of which a service has several, or for which another
 * one stands in, with the addresses of all that sites ask in its place.
 * @param addresses `addressesOf` the containers; undefined: they are not known yet
 */
export function lookUp(
  name: string,
  addresses: ReadonlyMap<string, string> | undefined,
  view: View | undefined,
): ReturnType<Lookup> {
  if (addresses === undefined) return 'unknown';
  const hosts = (view && hostsIn(view).get(name)) ?? [name];
  const found = new Set(hosts.flatMap((host) => addresses.get(host.toLowerCase()) ?? []));
  return found.size > 0 ? [...found] : 'none';
}

/**
 * The addresses of containers on one network, by names in lower case: their own names, and besides
 * those the aliases that they have there. Where two containers have an alias, the first by name has
 * it, and a container's own name is nobody else's alias: an app's `web` says nothing of who is
 * meant.
 * @param isFurther networks on which a container counts that is not on that one. There it has no
 * aliases: a tenant chooses them, and others would be led to him.
 */
export function addressesOf(
  containers: readonly Named[],
  network: string,
  isFurther: (network: string) => boolean = () => false,
): Map<string, string> {
  const there = containers
    .flatMap(({ id, name, networks, aliases, first }) => {
      const further = Object.keys(networks).find(isFurther);
      const address = networks[network] ?? (further && networks[further]);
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
  const addresses = new Map(there.map(({ name, address }) => [name, address]));
  for (const { address, aliases } of there) {
    for (const alias of aliases.map((one) => one.toLowerCase())) {
      if (!addresses.has(alias)) addresses.set(alias, address);
    }
  }
  return addresses;
}
