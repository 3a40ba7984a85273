import type { Memory } from '../../cluster/memory.ts';
import type { NodeGossip } from '../../cluster/node-gossip.ts';
import { withExitReason } from '../../cluster/services.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { VolumeStatus } from '../../generated/covey/v1/VolumeStatus.ts';
import type { LeaseObserver } from '../../lease/observer.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { memoizeByObject } from '../../lib/memoize.ts';
import type { Watched } from '../../lib/watched.ts';
import type { Fact } from '../../observed/facts.ts';
import { type PublishedFacts, publishedFactsOf } from '../../observed/node-facts.ts';
import { createSyncTimeCache } from './sync-times.ts';

/** Cached, because the reports are requested several times per second and rarely change. */
const containersOf = memoizeByObject((apps: ClusterView['apps']) =>
  memoizeByObject(({ containers }: PublishedFacts) =>
    containers.map((each) => withExitReason(each, recordOf({ apps }, each.app))),
  ),
);

export function createClusterMemory(deps: {
  node: string;
  gossip: Pick<
    NodeGossip,
    'states' | 'members' | 'isConsulReachable' | 'consulHasLeader' | 'contacts' | 'toLocalTime'
  >;
  view: () => ClusterView | undefined;
  changed: Pick<Watched<void>, 'changes'>;
  signs: Pick<LeaseObserver, 'leaseOf'>;
  operationOf: Memory['operation'];
}): Memory {
  const { node, gossip, changed } = deps;
  const withLatestSyncs = createSyncTimeCache(gossip, deps.view);
  const factsOf = (name: string): PublishedFacts | undefined => {
    const state = gossip.states().get(name);
    return state && publishedFactsOf(state);
  };

  /** Returns the reachable nodes that report that they can reach the named node. */
  const reachedBy = (name: string) =>
    [...gossip.contacts()]
      .filter(
        ([other, { reached }]) =>
          reached && factsOf(other)?.reach.some((contact) => contact.node === name && contact.reached),
      )
      .map(([other]) => other);

  /**
   * Returns the reason why the member's facts may be outdated, or an empty string if they are
   * current.
   */
  function errorOf({ name, state }: Pick<Member, 'name' | 'state'>): string {
    if (state !== 'alive' && gossip.isConsulReachable())
      return `${name} is not alive: Consul reports it as "${state}"`;
    const contact = gossip.contacts().get(name);
    if (contact && !contact.reached && reachedBy(name).length === 0)
      return `The peer of ${name} is unreachable: ${asCoveyError(contact.error).message}`;
    const fault = factsOf(name)?.fault;
    if (fault) return describeFault(name, fault);
    if (!factsOf(name) && !gossip.members())
      return `${name} has not been reached since the peer of ${node} started`;
    if (!factsOf(name)?.serving) return `The peer of ${name} has not reported its apps yet`;
    return '';
  }

  /**
   * Converts a volume's timestamps to this node's clock. A snapshot is dated by the master's clock,
   * whichever node stores it now.
   */
  function withLocalTimes(name: string, volume: Fact<'volume'>): Fact<'volume'> {
    const master = recordOf(deps.view(), volume.app)?.master ?? name;
    const eventKey = `${name} ${volume.volume}`;
    const newestAt = gossip.toLocalTime(master, `${eventKey} newest`, volume.newestAt);
    const replicatedAt = gossip.toLocalTime(name, `${eventKey} replicated`, volume.replicatedAt);
    const isSame = newestAt === volume.newestAt && replicatedAt === volume.replicatedAt;
    return isSame ? volume : { ...volume, newestAt, replicatedAt };
  }

  function volumesOf(name: string, { volumes, unchanged, compared }: PublishedFacts): VolumeStatus[] {
    const snapshots = new Map(unchanged.map(({ volume, snapshot }) => [volume, snapshot]));
    const unchangedAt = compared ? gossip.toLocalTime(name, `${name} compared`, compared.at) : 0;
    return withLatestSyncs(name, volumes).map((each) => {
      const unchangedSince = snapshots.get(each.volume);
      const volume = withLocalTimes(name, each);
      return unchangedSince ? { ...volume, unchangedSince, unchangedAt } : volume;
    });
  }

  function statusOf(member: Pick<Member, 'name' | 'state'>): NodeStatus {
    const { name } = member;
    const facts = factsOf(name);
    const error = errorOf(member);
    const { witness, zone, architecture } = facts?.peer ?? {};
    const cordon = deps.view()?.cordons?.get(name);
    return {
      name,
      reachable: error === '',
      error,
      version: facts?.peer?.version ?? '',
      commit: facts?.peer?.commit ?? '',
      ...(facts?.serving && { generation: facts.serving.generation }),
      containers: facts ? containersOf(deps.view()?.apps ?? [])(facts) : [],
      quarantines: facts?.quarantines ?? [],
      volumes: facts ? volumesOf(name, facts) : [],
      lacking: facts?.lacking ?? [],
      findings: (facts?.findings ?? []).map((finding) => ({ node: name, ...finding })),
      tenants: (facts?.tenants ?? []).map((disk) => ({ node: name, ...disk })),
      load: facts?.load ?? null,
      reach: facts?.reach ?? [],
      ...(facts?.writes.length && { writes: facts.writes }),
      ...(facts?.saved.length && { saved: facts.saved }),
      ...(facts?.standby.length && { standbyObstacles: facts.standby }),
      ...(facts?.fault && { fault: facts.fault.part }),
      ...(witness && { witness }),
      ...(zone && { zone }),
      ...(architecture && { architecture }),
      ...(cordon && { cordon }),
      ...(facts?.sizes.length && { sizes: facts.sizes }),
      ...(facts?.uses.length && { outsideUses: facts.uses }),
    };
  }

  function members(): readonly Member[] {
    const listed = gossip.members();
    if (listed) return listed;
    throw new CoveyError('unavailable', `${node} has not read the list of nodes from Consul yet.`, {
      hint: 'Try again when Consul is reachable. Check it with `docker exec covey-consul consul members`.',
    });
  }

  /** After a boot without a majority Consul may list no members, so the stored ones are used. */
  function nodes(): NodeStatus[] {
    const stored = deps.view()?.members.map(({ name }) => ({ name, state: 'alive' as const }));
    const all = gossip.members() ?? stored ?? members();
    return all.flatMap((member) => (member.state === 'left' ? [] : [statusOf(member)]));
  }

  return {
    members,
    nodes,
    view: () => {
      const view = deps.view();
      if (view) return view;
      throw new CoveyError('unavailable', `${node} has not read the records from Consul yet.`, {
        hint: 'Try again when Consul is reachable. Check it with `docker exec covey-consul consul members`.',
      });
    },
    isConsulReachable: gossip.isConsulReachable,
    consulHasLeader: gossip.consulHasLeader,
    lease: deps.signs.leaseOf,
    operation: deps.operationOf,
    waitingOrders: (name) => factsOf(name)?.waitingOrders ?? [],
    faultyCertificates: (name) => factsOf(name)?.faultyCertificates ?? [],
    failingSites: (name) => factsOf(name)?.failingSites ?? [],
    pausedApps: (name) => factsOf(name)?.pausedApps ?? [],
    changes: changed.changes,
  };
}

function describeFault(node: string, { cause, unsent }: Fact<'fault'>): string {
  const fault = `${node} cannot run apps: ${cause}`;
  if (unsent.length === 0) return fault;
  return `${fault}. It could not send the last writes of ${unsent.join(', ')} before the failover, and still has them`;
}
