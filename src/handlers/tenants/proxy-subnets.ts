// An app's proxy network has the same subnet on every node, so that the address from which Caddy connects
// survives a move and a failover. The first node that needs the subnet reserves it in Consul.
import { createHash } from 'node:crypto';
import { z } from 'zod';
import { appNetworkOf } from '../../access/people.ts';
import { projectOf } from '../../app/identity.ts';
import { PROXY_SUBNET_PREFIX } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import { isFreeOf, lastAddressOf, subnetsIn } from '../../docker/address-pools.ts';
import type { Engine } from '../../docker/engine.ts';
import { DAY_MS } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { readJson } from '../../lib/json.ts';
import type { Logger } from '../../lib/logger.ts';

/** Leaves addresses for 60 containers, next to the node and Caddy. */
const SUBNET_PREFIX = 26;

/** The examples in the documentation of Compose, which many projects have copied. */
const AVOIDED_SUBNETS = ['172.16.238.0/23'];

/** A first deploy reserves its subnet long before it commits a record. */
const RESERVATION_WITHOUT_RECORD_MS = DAY_MS;

/** Each failed attempt means that another node has reserved a subnet. */
const MAX_RESERVATION_ATTEMPTS = 10;

const reservationSchema = z.object({ network: z.string(), at: z.number() });

export interface ProxySubnets {
  /** Returns the subnet for an app's missing proxy network, or undefined if the range has none left here. */
  choose(network: string, signal: AbortSignal | undefined): Promise<string | undefined>;
  /** Returns Caddy's address in the subnet of a proxy network, or undefined if Docker has chosen that. */
  proxyAddressIn(subnet: string): string | undefined;
}

export function createProxySubnets(deps: {
  range: string;
  kv: Pick<Kv, 'list' | 'cas'>;
  engine: Pick<Engine, 'usedSubnets'>;
  /** Returns the names of all apps, or undefined until the records have been read. */
  apps(): readonly string[] | undefined;
  logger: Pick<Logger, 'warn'>;
}): ProxySubnets {
  const { range, kv, engine, apps, logger } = deps;
  const all = subnetsIn(range, SUBNET_PREFIX).filter(isFreeOf(AVOIDED_SUBNETS));
  const keyOf = (subnet: string) => `${PROXY_SUBNET_PREFIX}${subnet.replace(/\/.*/, '')}`;

  /** The search starts at a hash of the name, so an app usually has the same subnet in another cluster too. */
  function inSearchOrder(network: string): string[] {
    const start = createHash('sha256').update(network).digest().readUInt32BE() % all.length;
    return [...all.slice(start), ...all.slice(0, start)];
  }

  /** Returns the network's reserved subnet. If it has none, reserves one of the `candidates`. */
  async function reserve(network: string, candidates: readonly string[], signal: AbortSignal | undefined) {
    for (let attempt = 0; attempt < MAX_RESERVATION_ATTEMPTS; attempt++) {
      const entries = new Map(
        (await kv.list(PROXY_SUBNET_PREFIX, { signal })).map((each) => [each.key, each]),
      );
      const reservationOf = (subnet: string) =>
        readJson(entries.get(keyOf(subnet))?.value ?? '', reservationSchema);
      const own = all.find((subnet) => reservationOf(subnet)?.network === network);
      if (own !== undefined) return own;
      const names = apps();
      const inUse = names && new Set(names.map((name) => appNetworkOf(projectOf(name))));
      const subnet = candidates.find((each) => {
        const { network: holder = '', at = 0 } = reservationOf(each) ?? {};
        return (
          holder === '' || (inUse && !inUse.has(holder) && Date.now() - at > RESERVATION_WITHOUT_RECORD_MS)
        );
      });
      if (subnet === undefined) return undefined;
      const [key, value] = [keyOf(subnet), JSON.stringify({ network, at: Date.now() })];
      if (await kv.cas(key, value, entries.get(key)?.modifyIndex ?? 0, signal)) return subnet;
    }
    return undefined;
  }

  return {
    async choose(network, signal) {
      const candidates = inSearchOrder(network).filter(isFreeOf(await engine.usedSubnets({ signal })));
      const reserved = await reserve(network, candidates, signal).catch((thrown) => {
        // A node starts its apps without Consul too.
        if (asCoveyError(thrown).code !== 'unavailable') throw thrown;
        return undefined;
      });
      if (reserved !== undefined && candidates.includes(reserved)) return reserved;
      const [subnet] = candidates;
      logger.warn(
        subnet === undefined
          ? `Network ${network} gets a subnet from Docker's pools, because this node has no free one in ${range}. Choose another range with the setting proxyNetworks.`
          : `Network ${network} gets the subnet ${subnet} on this node only, because none can be reserved or its reserved one is in use.`,
      );
      return subnet;
    },

    // Docker rejects a fixed address in a subnet that it has chosen.
    proxyAddressIn: (subnet) => (all.includes(subnet) ? lastAddressOf(subnet) : undefined),
  };
}
