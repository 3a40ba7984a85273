import {
  type ClusterView,
  isHoldAheadOfRecord,
  type ViewedApp,
  type ViewedHold,
} from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { HoldGateState } from '../../render/haproxy/hold.ts';

/** How a node routes an app's traffic, according to the app's record and hold. */
export interface RoutingRole {
  /** The node that this node routes the app's domains to. */
  leadsTo: string;
  /** Whether this node's Caddy has the app's sites. */
  hasSite: boolean;
  /** Set if requests for those sites are held or forwarded instead of reaching the app. */
  isAside?: true;
  /** Whether the requests held on this node may continue. Absent if this node holds none. */
  waits?: HoldGateState;
  /** The node that requests are forwarded to, now or in the next state. */
  passesTo?: string;
  /**
   * Like `waits`, for new connections to the app's own ports. The old master holds these too,
   * because all other nodes keep sending them to the record's master. No node forwards to a node
   * that could send them back, so a connection cannot loop.
   */
  ports?: HoldGateState;
}

/**
 * Returns a node's role for an app. The receiving node is ready before any node sends to it. A
 * forwarding node routes the app's domains to itself, because HAProxy would otherwise reject
 * requests from nodes that have not switched yet.
 */
export function routingRoleOf(
  node: string,
  { master, index }: { master: string; index: number },
  hold: ViewedHold | undefined,
): RoutingRole {
  const plain: RoutingRole = { leadsTo: master, hasSite: master === node };
  if (hold === undefined) return plain;
  const isTarget = node === hold.node;
  const isSource = node === hold.from;
  const state = isHoldAheadOfRecord(hold, index) ? 'held' : hold.state;
  if (state === 'open' || state === 'returned') {
    const waits: Pick<RoutingRole, 'waits' | 'ports'> = {
      ...(isTarget && { waits: 'open' }),
      ...((isTarget || isSource) && { ports: 'open' }),
    };
    if (node === master) return { ...plain, ...waits };
    if (isTarget || isSource) return { ...diverting(node), passesTo: master, ...waits };
    return plain;
  }
  if (isTarget) return { ...diverting(node), waits: 'closed', ports: 'closed' };
  // The old master prepares its route now, so that forwarding can later start without a wait.
  if (state === 'preparing') return isSource ? { ...plain, passesTo: hold.node } : plain;
  if (isSource && state === 'returning') return { ...plain, ports: 'open' };
  if (isSource) return { ...diverting(node), passesTo: hold.node, ports: 'closed' };
  return { leadsTo: hold.node, hasSite: plain.hasSite };
}

const diverting = (node: string) => ({ leadsTo: node, hasSite: true, isAside: true }) as const;

/** A node's state in an app's cutover. */
export interface CutoverState {
  standing: RoutingRole;
  /** The seconds by which requests may be held longer than usual. */
  longer?: number;
  /** The address of the node that this node forwards to. */
  address?: string;
  exitKeys?: ViewedHold['exitKeys'];
}

/**
 * Returns undefined if the app has no cutover, or if the cutover does not change the node's role.
 */
export function cutoverStateOf(
  { holds, members }: ClusterView,
  app: Extract<ViewedApp, { record: unknown }>,
  node: string,
): CutoverState | undefined {
  const hold = holds?.get(app.name);
  if (hold === undefined) return undefined;
  const { master } = app.record;
  const role = routingRoleOf(node, { master, index: app.index }, hold);
  const { leadsTo, waits, ports, passesTo } = role;
  const longer = hold.longer && { longer: hold.longer };
  const exits = hold.exitKeys && { exitKeys: hold.exitKeys };
  if (passesTo === undefined)
    return leadsTo === master && !waits && !ports ? undefined : { standing: role, ...longer, ...exits };
  const address = members.find(({ name }) => name === passesTo)?.address;
  if (address === undefined)
    throw new CoveyError(
      'invalid',
      `Cannot forward requests for ${app.name} to ${passesTo}: the address of that node is unknown.`,
    );
  return { standing: role, address, ...longer };
}
