import { findIdentity } from '../../../app/identity.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import { existingAppsOf, findApp, loadRecords } from '../../../cluster/records.ts';
import type { FenceAction } from '../../../engine/actions/coordinator.ts';
import { readJournal } from '../../../engine/journal.ts';
import { runOperation } from '../../../engine/operations/operation.ts';
import { describeUnfinished } from '../../../engine/operations/operation-tracker.ts';
import { assertMaster } from '../../../engine/operations/placement.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { deployRelease } from './deploy-release.ts';
import { failoverRequestFields } from './failover.ts';
import type { DeployDeps } from './stages.ts';

/** The caller that the history shows for an automatic failover. */
const AUTOMATIC_FAILOVER_CALLER = 'covey: automatic takeover';

/** A failover must not wait for any step on a broken master, although Consul may report it as alive. */
function withFailedMember(deps: DeployDeps, node: string): DeployDeps {
  const members = async () =>
    (await deps.members()).map((each) => (each.name === node ? { ...each, state: 'failed' as const } : each));
  return { ...deps, members };
}

/**
 * Fails an app over to this node, its slave, after the master is lost. This is a deploy from the
 * replicas, of the release that the slave already has. The master's lease is revoked under the
 * app's lock before any container starts here. The app has no slave afterwards. Repeating a
 * `requestId` repeats the same failover.
 * Errors: `locked` during another operation on the app, `refused` if the master is no longer lost.
 */
export async function failOverAutomatically(
  context: DeployDeps,
  failover: { app: string; requestId: string; fence: FenceAction; isMasterBroken?: boolean },
  signal: AbortSignal,
): Promise<void> {
  const { app, requestId, fence } = failover;
  const deps = failover.isMasterBroken ? withFailedMember(context, fence.holder) : context;
  const { node } = deps;
  const logger = deps.logger.child({ app, request: requestId });
  const emit = ({ warning }: { warning?: string }) => {
    if (warning) logger.warn(warning);
  };
  const request = {
    app,
    requestId,
    kind: 'deploy',
    by: AUTOMATIC_FAILOVER_CALLER,
    ...failoverRequestFields(app, await loadRecords(deps.kv, signal)),
    signal,
    emit,
  } as const;
  await runOperation(deps, request, (operation) =>
    deployRelease(deps, operation, async ({ records, live }) => {
      const existing = findApp(records, app);
      const { record } = existing;
      if (record.master !== fence.holder || record.slave !== node || !automaticFailoverOf(record))
        throw new CoveyError(
          'refused',
          `The automatic failover of ${app} from ${fence.holder} to ${node} no longer applies, because the app's record has changed.`,
        );
      assertMaster(existing, live, { fromReplica: true });
      // Another node may have been lost since the slave read the journal. Recovery has skipped it then.
      const inherited = await readJournal(deps.kv, app, operation.signal);
      const startedOn = inherited ? describeUnfinished(inherited.entry).startedOn : [];
      const other = startedOn.find((each) => each !== record.master);
      if (other !== undefined)
        throw new CoveyError('refused', `An unfinished operation may have left ${app} running on ${other}.`);
      return {
        identity: findIdentity(record.repo_url, record.branch, existingAppsOf(records)),
        commit: record.commit ?? '',
        master: node,
        slave: '',
        images: null,
        data: { from: 'replicas', fence },
        update: false,
      };
    }),
  );
}
