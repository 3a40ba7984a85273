import type { Member } from '../../consul/members.ts';
import { MINUTE_MS } from '../../lib/durations.ts';
import { canonicalAddress, isPrivateAddress } from '../../lib/ip-addresses.ts';
import { backoffDelay } from '../../lib/retry.ts';
import type { Fact } from '../../observed/facts.ts';

/** Long enough to restart or upgrade a peer. Meanwhile, the node's routes are not updated. */
const MAX_UNCERTAIN_MS = MINUTE_MS;
const FAILED_PROBES_UNTIL_DOWN = 2;
/** How long a node must serve before it is used again. It doubles with each recent outage. */
const RECOVERY_DELAY_MS = { first: 5_000, longest: MINUTE_MS };
const OUTAGE_MEMORY_MS = 10 * MINUTE_MS;

/** The information from Consul and gossip about a member that is not a witness. */
export interface IngressReport {
  member: Pick<Member, 'name' | 'address' | 'state'>;
  /** Whether the last gossip exchange with its peer succeeded. */
  isReached: boolean;
  /** Its apps are failing over, and its routes will not follow them. */
  isBroken?: boolean;
  fact: Fact<'ingress'> | undefined;
}

export interface NodeHealth {
  name: string;
  /** The public addresses. Empty if the node has not reported yet, or if clients cannot reach it. */
  addresses: readonly string[];
  /** Its only address is its private one in the cluster, because it has no `publicAddresses`. */
  hasPrivateDefault?: boolean;
  /** A `recovering` or `uncertain` node retains the traffic that it has, but is not added. */
  health: 'serving' | 'recovering' | 'uncertain' | 'down';
  /** Why the node is not `serving`, or has no address. */
  reason: string;
}

export interface IngressNode extends NodeHealth {
  isWithdrawn: boolean;
}

interface History {
  failedProbes: number;
  condition: Condition['kind'] | undefined;
  since: number;
  isDown: boolean;
  outages: number[];
}

interface Condition {
  kind: 'serving' | 'uncertain' | 'down';
  reason: string;
}

export const publicAddressesOf = ({ member, fact }: IngressReport): string[] =>
  (fact?.addresses.length === 0 ? [member.address] : (fact?.addresses ?? [])).map(canonicalAddress);

/** Whether clients on the internet use these addresses, and no others. */
export const areOnlyPublic = (addresses: readonly string[]): boolean =>
  addresses.length > 0 && !addresses.some(isPrivateAddress);

const hasPrivateDefault = ({ member, fact }: IngressReport): boolean =>
  fact?.addresses.length === 0 && isPrivateAddress(member.address);

/** Clients on the internet cannot use the address of a new node, or of one that is only in a VPN. */
const withoutAddresses = (node: NodeHealth): NodeHealth => ({
  ...node,
  addresses: [],
  reason: node.reason || 'its address is private, and it has no `publicAddresses`',
});

function conditionOf({ member, isReached, isBroken, fact }: IngressReport, failedProbes: number): Condition {
  if (failedProbes >= FAILED_PROBES_UNTIL_DOWN) return { kind: 'down', reason: 'it is unreachable' };
  if (fact?.error) return { kind: 'down', reason: fact.error };
  if (isBroken) return { kind: 'down', reason: 'its peer or its Docker has failed' };
  if (!isReached) return { kind: 'uncertain', reason: 'its peer is not responding' };
  if (member.state !== 'alive') return { kind: 'uncertain', reason: 'its Consul agent is down' };
  if (!fact?.serving) return { kind: 'uncertain', reason: 'its peer has not checked the proxies' };
  return { kind: 'serving', reason: '' };
}

/**
 * Returns a function that determines which nodes serve clients. Call it about once a second.
 * @param probe tests a node's HAProxy, which distinguishes a lost machine from a restarting peer
 */
export function createHealthTracker(
  probe: (address: string) => Promise<boolean>,
  now: () => number,
): (reports: readonly IngressReport[]) => Promise<NodeHealth[]> {
  const histories = new Map<string, History>();

  async function assess(report: IngressReport): Promise<NodeHealth> {
    const { name, address, state } = report.member;
    const history = histories.get(name) ?? {
      failedProbes: 0,
      condition: undefined,
      since: 0,
      isDown: false,
      outages: [],
    };
    histories.set(name, history);
    const isReachable = (report.isReached && state === 'alive') || (await probe(address));
    history.failedProbes = isReachable ? 0 : history.failedProbes + 1;
    const { kind, reason } = conditionOf(report, history.failedProbes);
    if (kind !== history.condition) history.since = now();
    history.condition = kind;
    const duration = now() - history.since;
    const isDown = kind === 'down' || (kind === 'uncertain' && duration >= MAX_UNCERTAIN_MS);
    history.outages = history.outages.filter((endedAt) => now() - endedAt < OUTAGE_MEMORY_MS);
    if (history.isDown && !isDown) history.outages.push(now());
    history.isDown = isDown;

    const addresses = publicAddressesOf(report);
    const delay = history.outages.length > 0 ? backoffDelay(history.outages.length, RECOVERY_DELAY_MS) : 0;
    if (kind === 'serving' && duration < delay)
      return {
        name,
        addresses,
        health: 'recovering',
        reason: `it must serve for ${delay / 1000} s after an outage`,
      };
    return { name, addresses, health: isDown ? 'down' : kind, reason };
  }

  return (reports) => {
    const hasPublicClients = reports.map(publicAddressesOf).some(areOnlyPublic);
    return Promise.all(
      reports.map(async (report) => {
        const node = await assess(report);
        if (!hasPrivateDefault(report)) return node;
        return hasPublicClients ? withoutAddresses(node) : { ...node, hasPrivateDefault: true };
      }),
    );
  };
}
