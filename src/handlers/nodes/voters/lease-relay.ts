import type { Kv } from '../../../consul/kv.ts';
import type { Member } from '../../../consul/members.ts';
import { randomSample } from '../../../gossip/gossip.ts';
import type { RequestConfirmation } from '../../../lease/confirmations.ts';
import { leaseKey, parseLease } from '../../../lease/value.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { PeerConnection } from '../../../rpc/connection.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { peerMethods } from '../../../rpc/proto.ts';

/** Two of five voters may be down. */
const RELAYS_PER_READ = 3;
/** A restarted agent lists only itself at first, and a new server needs time to catch up. */
const RELAY_MEMORY_MS = 120_000;

type LeaseKv = Pick<Kv, 'get' | 'transaction'>;

/**
 * Returns the store for this node's lease. The local agent can be unavailable for longer than the
 * lease: it crashes, it restarts to change its role, and a client keeps using a dead server until gossip
 * detects the failure. A read therefore also goes to the peers of some
 * voters, and writes follow the route that responded first. The lease keeper reads after every
 * failed write. Each write is a compare-and-set, so the route has no effect on safety.
 */
export function createRelayedLeaseKv(deps: {
  node: string;
  local: LeaseKv;
  members: () => readonly Member[] | undefined;
  connect: (member: Member) => Pick<PeerConnection, 'call'>;
}): LeaseKv {
  const { node, local } = deps;
  let relays: { voters: Member[]; until: number } = { voters: [], until: 0 };
  let route: Member | undefined;

  function currentRelays(): Member[] {
    const members = deps.members() ?? [];
    const voters = members.filter(({ name, server, state }) => server && state === 'alive' && name !== node);
    if (voters.length > 0) relays = { voters, until: performance.now() + RELAY_MEMORY_MS };
    return performance.now() < relays.until ? relays.voters : [];
  }

  return {
    get: async (key, options) => {
      const limits = options?.signal && { signal: options.signal };
      const direct = local.get(key, options).then((entry) => ({ entry, via: undefined }));
      const relayed = randomSample(currentRelays(), RELAYS_PER_READ, Math.random).map(async (via) => {
        const { index, value } = await deps.connect(via).call(peerMethods.RelayLease, {}, limits);
        // The keeper does not use `createIndex`.
        return { entry: index === 0 ? undefined : { key, value, modifyIndex: index, createIndex: 0 }, via };
      });
      // If all routes fail, the local agent's error is the one to report.
      const { entry, via } = await Promise.any([direct, ...relayed]).catch(() => direct);
      route = via;
      return entry;
    },
    transaction: async (ops, signal) => {
      const [write] = ops;
      if (currentRelays().length === 0 || !route || write?.op !== 'cas' || ops.length > 1)
        return await local.transaction(ops, signal);
      const request = { value: write.value, index: write.index };
      const { index } = await deps.connect(route).call(peerMethods.RelayLease, request, signal && { signal });
      return index === 0 ? { ok: false, failures: [] } : { ok: true, indexes: new Map([[write.key, index]]) };
    },
  };
}

/**
 * Returns the function with which this node asks a slave to confirm its lease.
 * @param deps.olderNodes returns the nodes whose peers would fail over without asking the slave
 */
export function createConfirmationRequest(deps: {
  node: string;
  nodes: () => Promise<readonly Pick<Member, 'name' | 'address'>[]>;
  olderNodes: () => readonly string[];
  connect: (member: Pick<Member, 'name' | 'address'>) => Pick<PeerConnection, 'call'>;
  openConnection: (member: Pick<Member, 'name' | 'address'>) => Pick<PeerConnection, 'call' | 'close'>;
}): RequestConfirmation {
  /** The number of requests to each slave that wait for a response. */
  const waiting = new Map<string, number>();
  return async (slave, signal) => {
    const older = deps.olderNodes();
    if (older.length > 0)
      throw new CoveyError('refused', `An older version of covey runs on ${older.join(', ')}.`);
    const member = (await deps.nodes()).find(({ name }) => name === slave);
    if (!member) throw new CoveyError('not-found', `The address of ${slave} is unknown.`);
    const earlier = waiting.get(slave) ?? 0;
    // After a pause of this node, the shared connection can wait for TCP's next retransmission for seconds.
    const own = earlier === 1 ? deps.openConnection(member) : undefined;
    waiting.set(slave, earlier + 1);
    try {
      const connection = own ?? deps.connect(member);
      return (await connection.call(peerMethods.ConfirmLease, { master: deps.node }, { signal })).epoch;
    } finally {
      waiting.set(slave, (waiting.get(slave) ?? 1) - 1);
      own?.close();
    }
  };
}

/** Reads or renews the caller's own lease through this node's Consul agent. */
export function relayLeaseHandler(
  kv: Pick<Kv, 'get' | 'cas'>,
  insecure: boolean,
): RpcHandlers['Peer']['RelayLease'] {
  return async ({ value, index }, { caller, signal }) => {
    if (insecure)
      throw new CoveyError('refused', 'Cannot relay a lease without TLS, which identifies the calling node.');
    const key = leaseKey(caller.name);
    if (value === '') {
      const entry = await kv.get(key, { consistent: true, signal });
      return { value: entry?.value ?? '', index: entry?.modifyIndex ?? 0 };
    }
    if (parseLease(value) === undefined)
      throw new CoveyError('invalid', `The lease of ${caller.name} is invalid.`);
    return { index: (await kv.cas(key, value, index, signal)) ?? 0 };
  };
}
