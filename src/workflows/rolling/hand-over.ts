import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { StatusReply__Output as StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { asCoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import { providersFirst } from '../../placement/sharing.ts';
import type { ClusterCalls } from '../calls.ts';
import { type Evacuation, moveApp, moveObstacle } from './evacuation.ts';

/**
 * Moves each app that would fail over automatically from the node to its slave. Unlike a failover,
 * this loses no writes. A failure or an abort leaves the app on the node, and is part of the result.
 */
export async function handOverApps(
  calls: ClusterCalls,
  node: string,
  report: (message: string) => void,
  signal: AbortSignal,
): Promise<{ moved: string[]; staying: Evacuation['staying'] }> {
  const { risks, nodes } = await calls.call<StatusReply>('Status', {}, signal);
  if (!nodes.some(({ name }) => name === node)) throw nodeNotFoundError(node);
  const { apps } = await calls.call<AppsReply>('Apps', {}, signal);
  const failsOver = new Set(risks.filter(({ failover }) => failover === 'automatic').map(({ app }) => app));
  const moved: string[] = [];
  const staying: Evacuation['staying'] = [];
  for (const app of providersFirst(apps)) {
    const { name, repo, branch, master, slave, state } = app;
    if (master !== node || state === 'stopped' || !failsOver.has(name)) continue;
    const move = { app: name, repo, branch, from: { master, slave }, to: { master: slave, slave: master } };
    try {
      const reason = await moveObstacle(calls, app, move, signal);
      if (reason === undefined) {
        await moveApp(calls, move, report, signal);
        moved.push(name);
      } else staying.push({ app: name, reason });
    } catch (thrown) {
      staying.push({ app: name, reason: asCoveyError(thrown).message });
    }
  }
  return { moved, staying };
}
