import { recordOf, type View } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Memory } from '../../handlers/status/memory.ts';
import { isCompleted } from '../../handlers/status/services.ts';
import type { Signs } from '../../lease/signs.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Watched } from '../../lib/watched.ts';
import type { Fact } from '../../observed/facts.ts';
import { type Told, toldBy } from '../../observed/told.ts';
import type { NodeGossip } from './gossip.ts';

export function createMemory(deps: {
  node: string;
  gossip: Pick<NodeGossip, 'states' | 'members' | 'consulAnswers' | 'consulHasLeader' | 'contacts' | 'dated'>;
  view: () => View | undefined;
  changed: Pick<Watched<void>, 'changes'>;
  signs: Pick<Signs, 'of'>;
  follows: Memory['follows'];
  backups: Memory['backups'];
}): Memory {
  const { node, gossip, changed } = deps;
  const told = (name: string): Told | undefined => {
    const state = gossip.states().get(name);
    return state && toldBy(state);
  };

  /** Other nodes that say that they reach this one, and are reached themselves. */
  const reachedBy = (name: string) =>
    [...gossip.contacts()]
      .filter(
        ([other, { reached }]) => reached && told(other)?.reach.some((it) => it.node === name && it.reached),
      )
      .map(([other]) => other);

  /** Why nothing that the member tells may be taken for the present state; empty where it may. */
  function errorOf({ name, state }: Pick<Member, 'name' | 'state'>): string {
    if (state !== 'alive' && gossip.consulAnswers())
      return `${name} is not alive: Consul reports it as "${state}"`;
    const contact = gossip.contacts().get(name);
    if (contact && !contact.reached && reachedBy(name).length === 0)
      return `The peer of ${name} is unreachable: ${asCoveyError(contact.error).message}`;
    if (!told(name) && !gossip.members())
      return `${name} has not been reached since the peer of ${node} started`;
    if (!told(name)?.serving) return `The peer of ${name} has not reported its apps yet`;
    return '';
  }

  /** A snapshot has its date from the master, whoever has it by now. */
  function inOurTime(name: string, volume: Fact<'volume'>): Fact<'volume'> {
    const master = recordOf(deps.view(), volume.app)?.master ?? name;
    const what = `${name} ${volume.volume}`;
    return {
      ...volume,
      newestAt: gossip.dated(master, `${what} newest`, volume.newestAt),
      replicatedAt: gossip.dated(name, `${what} replicated`, volume.replicatedAt),
    };
  }

  function statusOf(member: Pick<Member, 'name' | 'state'>): NodeStatus {
    const { name } = member;
    const its = told(name);
    const error = errorOf(member);
    return {
      name,
      reachable: error === '',
      error,
      version: its?.peer?.version ?? '',
      commit: its?.peer?.commit ?? '',
      ...(its?.serving && { generation: its.serving.generation }),
      containers: (its?.containers ?? []).map((each) => ({ ...each, completed: isCompleted(each) })),
      quarantines: its?.quarantines ?? [],
      volumes: (its?.volumes ?? []).map((volume) => inOurTime(name, volume)),
      lacking: its?.lacking ?? [],
      findings: (its?.findings ?? []).map((finding) => ({ node: name, ...finding })),
      tenants: (its?.tenants ?? []).map((disk) => ({ node: name, ...disk })),
      load: its?.load ?? null,
      reach: its?.reach ?? [],
    };
  }

  function members(): readonly Member[] {
    const known = gossip.members();
    if (known) return known;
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
      const known = deps.view();
      if (known) return known;
      throw new CoveyError('unavailable', `${node} has not read the records from Consul yet.`, {
        hint: 'Try again when Consul is reachable. Check it with `docker exec covey-consul consul members`.',
      });
    },
    consulAnswers: gossip.consulAnswers,
    consulHasLeader: gossip.consulHasLeader,
    follows: deps.follows,
    lease: deps.signs.of,
    faultyCertificates: (name) => told(name)?.faultyCertificates ?? [],
    backups: deps.backups,
    changes: changed.changes,
  };
}
