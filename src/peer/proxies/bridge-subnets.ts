// The subnets of this node's bridge networks. Docker chooses them, so an address in a handwritten route can
// lead to another app on one node, and to a server of the local network on the others.
import { isDeepStrictEqual } from 'node:util';
import { isManagedNetwork } from '../../access/people.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { timeoutSignal } from '../../lib/timeout.ts';
import { createWatched } from '../../lib/watched.ts';
import type { BridgeSubnet } from '../../proxy/private-upstreams.ts';

/** The proxies must start even if Docker hangs. */
const LIST_TIMEOUT_MS = 5_000;

export interface BridgeSubnets {
  /** Returns the last list, so that the routes never wait for Docker. */
  get(): readonly BridgeSubnet[];
  /** A container names its networks when it is created, which is before it has an address. */
  setContainers(containers: readonly Container[]): void;
  /** Follows the networks of the containers until the signal aborts. */
  run(onChange: () => void): Promise<void>;
}

export async function openBridgeSubnets(
  engine: Pick<Engine, 'subnets'>,
  { logger, signal }: { logger: Pick<Logger, 'warn'>; signal: AbortSignal },
): Promise<BridgeSubnets> {
  const current = createWatched<readonly Container[]>([]);
  let subnets: readonly BridgeSubnet[] = [];

  /** Returns whether Docker has responded. */
  async function list(): Promise<boolean> {
    try {
      const limit = AbortSignal.any([signal, timeoutSignal(LIST_TIMEOUT_MS)]);
      subnets = (await engine.subnets({ signal: limit, includesIpv6: true }))
        .filter((each) => each.isBridge)
        .map((each) => ({ ...each, isProxyNetwork: isManagedNetwork(each.network) }));
      return true;
    } catch (thrown) {
      if (!signal.aborted)
        logger.warn(`Cannot list the subnets of Docker's networks: ${asCoveyError(thrown).message}`);
      return false;
    }
  }

  await list();
  return {
    get: () => subnets,
    setContainers: current.set,
    async run(onChange) {
      let listed = new Set<string>();
      for await (const containers of current.changes(signal)) {
        // A network can be recreated with another subnet, but only together with its containers.
        const joined = new Set(containers.map(({ id, endpoints }) => [id, ...Object.keys(endpoints)].join()));
        if (joined.isSubsetOf(listed)) continue;
        const before = subnets;
        if (await list()) listed = joined;
        if (!isDeepStrictEqual(new Set(subnets), new Set(before))) onChange();
      }
    },
  };
}
