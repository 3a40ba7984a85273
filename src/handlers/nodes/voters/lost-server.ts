import { liveMemberNames } from '../../../cluster/view.ts';
import type { Member } from '../../../consul/members.ts';

/**
 * Returns a listener for the member list that calls `onLost` if this node is a Consul client and a
 * server has failed. A client's blocking queries wait on one server. If that machine dies, they
 * hang for up to 40 s, which would delay route updates and failovers.
 */
export function detectLostServer(node: string, onLost: () => void): (members: readonly Member[]) => void {
  let previous: string[] = [];
  return (members) => {
    const servers = liveMemberNames(members.filter(({ server }) => server));
    const isLost = previous.some((name) => !servers.includes(name));
    previous = servers;
    if (isLost && !servers.includes(node)) onLost();
  };
}
