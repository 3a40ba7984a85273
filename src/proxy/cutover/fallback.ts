import type { ClusterView } from '../../cluster/view.ts';
import type { HaproxyApp } from '../../render/haproxy/config.ts';
import type { HoldGateState } from '../../render/haproxy/hold.ts';
import type { PartOrError } from '../quarantine.ts';
import { type HaproxyConfigPart, isSwarmPart, splitHaproxyParts } from '../swarm.ts';

/**
 * Returns the parts that HAProxy falls back to if it rejects the newest part of an app during or
 * after a cutover. The app's domains still route to the right node. A fallback has only the hold
 * and forwarding settings that are both live and still desired, because any other could be the
 * cause of the rejection. Connections held on the app's ports are therefore not released, and
 * eventually time out.
 */
export function fallbackRoutes(
  desired: ReadonlyMap<string, PartOrError<HaproxyApp>>,
  live: ReadonlyMap<string, HaproxyConfigPart>,
  holds: ClusterView['holds'],
): ReadonlyMap<string, HaproxyConfigPart> {
  const found = new Map<string, HaproxyApp>();
  for (const last of splitHaproxyParts(live).apps) {
    const { name: app, leadsTo: before, waits: lastWaits, ports: lastPorts } = last;
    const isHeld = holds?.has(app) ?? false;
    if (!isHeld && before === undefined && lastWaits === undefined && lastPorts === undefined) continue;
    const {
      leadsTo: _,
      waits: __,
      ports: ___,
      passesTo: lastPassesTo,
      isAside: ____,
      sendsTo: _____,
      ...own
    } = last;
    const part = desired.get(app);
    if (part === undefined || 'value' in part) {
      const { leadsTo, master = last.master, waits, ports, passesTo, sendsTo, isAside } = part?.value ?? {};
      const nextWaits = waits === 'open' || waits === lastWaits ? lastWaits : undefined;
      const nextPassesTo = passesTo === lastPassesTo ? lastPassesTo : undefined;
      found.set(app, {
        ...routeTo(own, leadsTo ?? master),
        ...(nextWaits && { waits: nextWaits }),
        ...(nextPassesTo !== undefined && { passesTo: nextPassesTo, ...(sendsTo && { sendsTo }) }),
        ...(isAside && (nextWaits === 'closed' || nextPassesTo !== undefined) && { isAside }),
        ...(lastPorts === 'closed' && ports === 'closed' && { ports: lastPorts }),
      });
    } else if (!isHeld) found.set(app, routeTo(own, before ?? last.master));
  }
  return found.size === 0 ? live : new Map([...live, ...found]);
}

function routeTo(own: HaproxyApp, leadsTo: string): HaproxyApp {
  return { ...own, ...(leadsTo !== own.master && { leadsTo }) };
}

/**
 * Returns HAProxy's live parts, with the apps whose sites leave this node routed to their new
 * nodes. This must be applied before Caddy changes. Returns undefined if there are no such apps.
 * @param losesSite whether the app's site leaves this node and HAProxy already knows the node `to`
 */
export function rerouteLeavingApps(
  desired: ReadonlyMap<string, PartOrError<HaproxyApp>>,
  live: ReadonlyMap<string, HaproxyConfigPart>,
  losesSite: (app: string, to: string) => boolean,
): ReadonlyMap<string, PartOrError<HaproxyConfigPart>> | undefined {
  const rerouted = new Map<string, PartOrError<HaproxyConfigPart>>();
  for (const [app, part] of desired) {
    const last = live.get(app);
    if (!('value' in part) || last === undefined || isSwarmPart(last)) continue;
    const leadsTo = part.value.leadsTo ?? part.value.master;
    if (leadsTo === (last.leadsTo ?? last.master) || !losesSite(app, leadsTo)) continue;
    const { sendsTo: _, ...own } = last;
    rerouted.set(app, { value: { ...own, leadsTo } });
  }
  if (rerouted.size === 0) return undefined;
  return new Map([...live].map(([app, value]) => [app, rerouted.get(app) ?? { value }]));
}

/**
 * Returns HAProxy's live parts with all holds open, or undefined if nothing is held. That is the
 * most likely next configuration, so it can be validated during the hold.
 */
export function withHoldsOpen(
  live: ReadonlyMap<string, HaproxyConfigPart>,
): ReadonlyMap<string, HaproxyConfigPart> | undefined {
  const waits: HoldGateState = 'open';
  const held = splitHaproxyParts(live).apps.filter((app) => app.waits === 'closed');
  if (held.length === 0) return undefined;
  const parts = new Map(live);
  for (const app of held) parts.set(app.name, { ...app, waits, ...(app.ports && { ports: waits }) });
  return parts;
}
