import { cutOffGit, reconnectGit } from '../fault-injection.ts';
import { must, NODES, type NodeName, type PublishedApp, runOn } from '../support.ts';
import type { Condition } from './table.ts';

/** The roles of the nodes while a cell runs. */
export interface Roles {
  /** The master before the transition, or undefined if the app does not exist yet. */
  current: NodeName | undefined;
  /** The requested master. */
  future: NodeName;
}

const STORE = '/var/lib/buttervolume';
const STORE_DIRS = [`${STORE}/snapshots`, `${STORE}/volumes`];

/**
 * Causes a condition. The failures are real: an immutable directory on the new master rejects new
 * snapshots or new volumes.
 */
export async function injectCondition(
  condition: Condition,
  app: PublishedApp,
  { current, future }: Roles,
): Promise<void> {
  const makeImmutable = (directory: string) => must(future, 'chattr', '+i', `${STORE}/${directory}`);
  const injectors: Record<Condition, () => Promise<unknown>> = {
    well: async () => undefined,
    currentWithoutGit: () => cutOffGit(app, ...(current ? [current] : [])),
    futureWithoutGit: () => cutOffGit(app, future),
    nobodyWithGit: () => cutOffGit(app, ...NODES),
    sendFails: () => makeImmutable('snapshots'),
    restoreFails: () => makeImmutable('volumes'),
  };
  await injectors[condition]();
}

/** Removes all conditions from every node. */
export async function clearConditions(): Promise<void> {
  await reconnectGit();
  for (const node of NODES) {
    const { exitCode, stderr } = await runOn(node, ['chattr', '-i', ...STORE_DIRS]);
    if (exitCode !== 0) throw new Error(`${node}: ${stderr}`);
  }
}
