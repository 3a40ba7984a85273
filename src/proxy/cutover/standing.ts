import { isEarly, type View, type ViewedApp, type ViewedHold } from '../../cluster/view.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Waits } from '../../render/haproxy/hold.ts';

/** What a node does for an app, as its record and its hold say. */
export interface Standing {
  /** The node to which the app's domains lead, on this node. */
  leadsTo: string;
  /** Whether this node's Caddy has its sites. */
  hasSite: boolean;
  /**
   * Requests that come to them here wait, or are passed on, instead of being answered by the app.
   */
  isAside?: true;
  /** Whether requests that wait here may go on. Absent: none do. */
  waits?: Waits;
  /** The node to which those that come are passed on, or will be. */
  passesTo?: string;
  /**
   * The same of new connections to its own ports. Those wait on the node that has served them too,
   * since all others go on sending to the record's master, and none sends on to one that may send
   * back: no connection goes round.
   */
  ports?: Waits;
}

/**
 * Who is to receive is ready before anybody sends, and a node that passes on has the app's domains
 * lead to itself: what others send it, which have not turned yet, HAProxy would refuse otherwise.
 */
export function standingOf(
  node: string,
  { master, index }: { master: string; index: number },
  hold: ViewedHold | undefined,
): Standing {
  const plain: Standing = { leadsTo: master, hasSite: master === node };
  if (hold === undefined) return plain;
  const isNode = node === hold.node;
  const isFrom = node === hold.from;
  const state = isEarly(hold, index) ? 'held' : hold.state;
  if (state === 'open' || state === 'returned') {
    const waits: Pick<Standing, 'waits' | 'ports'> = {
      ...(isNode && { waits: 'open' }),
      ...((isNode || isFrom) && { ports: 'open' }),
    };
    if (node === master) return { ...plain, ...waits };
    if (isNode || isFrom) return { ...aside(node), passesTo: master, ...waits };
    return plain;
  }
  if (isNode) return { ...aside(node), waits: 'closed', ports: 'closed' };
  // Then all that is left is to begin with it, for which nobody has to wait.
  if (state === 'preparing') return isFrom ? { ...plain, passesTo: hold.node } : plain;
  if (isFrom && state === 'returning') return { ...plain, ports: 'open' };
  if (isFrom) return { ...aside(node), passesTo: hold.node, ports: 'closed' };
  return { leadsTo: hold.node, hasSite: plain.hasSite };
}

const aside = (node: string) => ({ leadsTo: node, hasSite: true, isAside: true }) as const;

/** A node in an app's cutover. */
export interface Place {
  standing: Standing;
  /** How much longer than usual requests may wait, in seconds. */
  longer?: number;
  /** Address of the node to which this one passes on. */
  address?: string;
}

/** Undefined: the app has no cutover, or the node has the same part in it as without one. */
export function placeOf(
  { holds, members }: View,
  app: Extract<ViewedApp, { record: unknown }>,
  node: string,
): Place | undefined {
  const hold = holds?.get(app.name);
  if (hold === undefined) return undefined;
  const { master } = app.record;
  const standing = standingOf(node, { master, index: app.index }, hold);
  const { leadsTo, waits, ports, passesTo } = standing;
  const longer = hold.longer && { longer: hold.longer };
  if (passesTo === undefined)
    return leadsTo === master && !waits && !ports ? undefined : { standing, ...longer };
  const address = members.find(({ name }) => name === passesTo)?.address;
  if (address === undefined)
    throw new CoveyError(
      'invalid',
      `Cannot forward requests for ${app.name} to ${passesTo}: the address of that node is unknown.`,
    );
  return { standing, address, ...longer };
}
