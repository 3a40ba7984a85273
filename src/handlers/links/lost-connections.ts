import { projectOf } from '../../app/identity.ts';
import { linksIn } from '../../cluster/links.ts';
import type { ClusterView } from '../../cluster/view.ts';
import { linkRelayName } from '../../docker/links/relays.ts';

/**
 * Returns a function that takes each view that the proxies serve, and returns the relays whose
 * connections lead to a lost master. A dead node closes no connection, so a client's pool would
 * otherwise hang until TCP gives up, which takes minutes.
 */
export function createLostConnectionFinder(): (view: ClusterView) => string[] {
  let masters = new Map<string, string>();
  return (view) => {
    const relays = new Set<string>();
    const next = new Map<string, string>();
    for (const { link, client, target } of linksIn(view)) {
      if (target === undefined) continue;
      const before = masters.get(link.id);
      next.set(link.id, target.record.master);
      if (before === undefined || before === target.record.master) continue;
      // In a move, the old master has closed the connections, and still forwards those that it has held.
      // The hold of a failover names only the new master.
      const isMove = view.holds?.get(target.name)?.from === before;
      if (!isMove) relays.add(linkRelayName(projectOf(client.name), client.record.links ?? [], link.host));
    }
    masters = next;
    return [...relays];
  };
}
