import { ifAvailable } from '../../cluster/memory.ts';
import { assertPeersSupported, hasUnsupportedReport, reportedPeers } from '../../cluster/node-support.ts';
import { recordOf } from '../../cluster/view.ts';
import type { EngineContext } from '../context.ts';
import type { OperationRequest } from './request.ts';

/** These operations protect an app's data or end an outage, and give the app nothing new. */
const ALWAYS_ALLOWED: readonly OperationRequest['kind'][] = ['snapshot', 'replica', 'start', 'restart'];

/**
 * Checks that no node is too old for a user's operation. Any node may have to undo the operation or to
 * run the app, and such a peer ignores the steps and fields that it does not have. Failovers and
 * covey's own operations always pass.
 * @throws CoveyError `refused`, with the upgrade path
 */
export async function assertOperationSupported(
  deps: Pick<EngineContext, 'gossip' | 'members' | 'memory'>,
  { app, kind, caller, isTakeover }: OperationRequest,
): Promise<void> {
  if (caller === undefined || isTakeover || ALWAYS_ALLOWED.includes(kind)) return;
  if (!hasUnsupportedReport(deps.gossip)) return;
  const record = recordOf(ifAvailable(deps.memory.view), app);
  // The removal of a lost node needs deploys. A failover or a new replica first frees its own apps.
  assertPeersSupported(
    reportedPeers(deps.gossip, await deps.members()).filter(
      ({ member, isDown }) => !isDown || [record?.master, record?.slave].includes(member.name),
    ),
  );
}
