// A container can reply to a client's address only if its own routes lead back to the node. They may not on
// an internal network, with a VPN or a macvlan network, or with strict reverse path filtering.
import { once } from 'node:events';
import { connect } from 'node:net';
import type { Container } from '../../../docker/engine.ts';
import type { RunInHelper } from '../../../docker/helper-container.ts';
import type { NetworkSubnet } from '../../../docker/networks.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { hasCode } from '../../../lib/files.ts';
import { isInNetworks } from '../../../lib/ip-addresses.ts';
import { REPLY_PROBE_ADDRESS } from './node-routing.ts';

/** The kernel rejects a connection to this port, so the server logs nothing. */
const CLOSED_PORT = 1;

/** The kernel replies within microseconds. A wrong result only causes a detour or a needless route. */
const PROBE_TIMEOUT_MS = 150;

/** The routing table for a container's first address. */
const FIRST_ROUTING_TABLE = 7700;

/** Returns whether a container replies to a source address outside its networks. */
async function repliesToOutside(host: string, signal: AbortSignal): Promise<boolean> {
  const socket = connect({ host, port: CLOSED_PORT, localAddress: REPLY_PROBE_ADDRESS });
  socket.on('error', () => undefined); // `once` receives the error that matters.
  try {
    await once(socket, 'connect', {
      signal: AbortSignal.any([signal, AbortSignal.timeout(PROBE_TIMEOUT_MS)]),
    });
    return true;
  } catch (thrown) {
    signal.throwIfAborted();
    return hasCode(thrown, 'ECONNREFUSED');
  } finally {
    socket.destroy();
  }
}

/** An address of a container on a bridge of this node. */
interface Endpoint extends NetworkSubnet {
  address: string;
}

/** Returns the input for `ip -batch` that sends the packets from each address back through its own bridge. */
const replyRoutesOf = (endpoints: readonly Endpoint[]): string =>
  endpoints
    .flatMap(({ address, subnet, gateway }, index) => {
      const table = FIRST_ROUTING_TABLE + index;
      return [
        `route replace throw ${subnet} table ${table}\n`,
        `route replace default via ${gateway} table ${table}\n`,
        `rule add from ${address} lookup ${table}\n`,
      ];
    })
    .join('');

export interface ContainerReplies {
  /** Probes a running container, and adds routes to it if none of its addresses works. */
  ensure(container: Container, subnets: readonly NetworkSubnet[], signal: AbortSignal): Promise<void>;
  /** Returns the address, or another one of the same container if only that one works. */
  reachableAddress(address: string): string;
  /** Forgets all other containers. */
  retain(containers: readonly Container[]): void;
}

/** Identifies a container's network namespace and its addresses. */
export const networkKeyOf = ({ id, startedAt, networks }: Container): string =>
  [id, startedAt.getTime(), ...Object.values(networks)].join();

/** @param inNetworkOf runs commands in the network namespace of a container */
export function createContainerReplies(
  inNetworkOf: (id: string, work: (run: RunInHelper) => Promise<void>, signal: AbortSignal) => Promise<void>,
): ContainerReplies {
  /** `isRouted` prevents more attempts if the container's own firewall drops the probes. */
  const states = new Map<string, { detours: Map<string, string>; isRouted: boolean }>();
  return {
    async ensure(container, subnets, signal) {
      const endpoints = subnets.flatMap((each): Endpoint[] => {
        const address = container.networks[each.network];
        return address && each.isBridge && isInNetworks(address, [each.subnet]) ? [{ ...each, address }] : [];
      });
      const addresses = endpoints.map(({ address }) => address);
      const replies = await Promise.all(addresses.map((address) => repliesToOutside(address, signal)));
      const working = addresses.find((_, index) => replies[index]);
      const key = networkKeyOf(container);
      if (working === undefined && endpoints.length > 0 && !states.get(key)?.isRouted) {
        const addRoutes = async (run: RunInHelper) => {
          const { exitCode, stderr } = await run(['ip', '-4', '-batch', '-'], {
            input: replyRoutesOf(endpoints),
          });
          if (exitCode !== 0)
            throw new CoveyError(
              'failed',
              `Cannot add the routes for replies to container ${container.name}: ${stderr.trim()}`,
            );
        };
        await inNetworkOf(container.id, addRoutes, signal);
      }
      const failing = addresses.filter((_, index) => !replies[index]);
      const detours = new Map(working ? failing.map((address) => [address, working]) : []);
      states.set(key, { detours, isRouted: working === undefined });
    },
    reachableAddress: (address) =>
      states
        .values()
        .map(({ detours }) => detours.get(address))
        .find(Boolean) ?? address,
    retain(containers) {
      const keys = new Set(containers.map(networkKeyOf));
      for (const key of states.keys()) if (!keys.has(key)) states.delete(key);
    },
  };
}
