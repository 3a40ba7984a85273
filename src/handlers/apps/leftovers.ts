import { externalVolumes, otherAppsOn, protectedVolumes, withoutOthersVolumes } from '../../app/claims.ts';
import { additionalNodes, perNodeVolumesOn } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { clearScopeOf } from '../../app/plain-project.ts';
import { deployDirectory } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import { type ExistingRecord, loadRecords } from '../../cluster/records.ts';
import { loadReleasesOrEmpty, rollbackDirectoriesOf } from '../../cluster/releases.ts';
import type { EngineContext } from '../../engine/context.ts';
import { isFromOlderBackup, loadLastKnown } from '../../engine/operations/known-record.ts';
import { type AppOperation, runAutomaticOperation } from '../../engine/operations/operation.ts';
import { surveyNode } from '../../engine/operations/survey.ts';
import type { Action } from '../../engine/plan.ts';
import { problemText } from '../../lib/problem.ts';

/**
 * Removes what this node still has of an app whose master is now another node. This happens if the
 * node was unreachable or down during a failover, or if a move could not clean it up. Containers
 * and live volumes are removed. Data that the app does not have now is retained as a safety
 * snapshot labeled `diverged`. On the master, only the directories of other releases are removed.
 * Errors: `locked` during another operation on the app.
 */
export async function removeLeftovers(deps: EngineContext, app: string, signal: AbortSignal): Promise<void> {
  const { node } = deps;
  await runAutomaticOperation(deps, { app, kind: 'leave', signal }, async (operation) => {
    const { readable } = await loadRecords(deps.kv, operation.signal);
    const existing = readable.find(({ name }) => name === app);
    if (!existing) return;
    if (existing.record.master === node) {
      await clearOtherReleases(deps, existing, operation);
      return;
    }
    const others = otherAppsOn(
      node,
      readable.filter((each) => each !== existing),
    );
    const { record } = withoutOthersVolumes(existing, others);
    const retained = [
      ...protectedVolumes([existing.record], others),
      ...externalVolumes(existing.record),
      ...perNodeVolumesOn(node, existing.record),
    ];
    const project = projectOf(app);
    const survey = await surveyNode(node, {
      operation,
      name: app,
      volumes: record.volumes,
      title: 'inspect the remaining containers and volumes',
    });
    const isSlave = record.slave === node;
    const releases = await releasesOf(deps, operation);
    await operation.prepare(node, `remove the app, which now runs on ${record.master}`, {
      kind: 'clear',
      folder: isSlave ? deployDirectory(deps.deployRoot, app, record) : '',
      project,
      name: app,
      everything: true,
      volumes: survey.volumes,
      leftTo: record.master,
      copies: true,
      past: isSlave ? rollbackDirectoriesOf(app, record, releases) : [],
      ...(retained.length > 0 && { spared: retained }),
      ...clearScopeOf(record),
    });
    const hasNoRole = !isSlave && !additionalNodes(record).includes(node);
    // Without a stored release, the needed images are unknown.
    if (!hasNoRole || releases.length === 0) return;
    // A rollback fetches images from the node on which the release ran.
    const keep = releases
      .filter(({ images }) => images.node === node)
      .flatMap(({ images }) => releaseImageIds(images));
    const prune = { kind: 'prune', project, keep, everything: true } as const;
    await operation.prepare(node, 'remove unused images', prune);
  });
}

const releasesOf = ({ kv, logger }: EngineContext, { app, signal }: AppOperation) =>
  loadReleasesOrEmpty(kv, app, { signal, warn: (warning) => logger.warn({ app }, problemText(warning)) });

/**
 * Removes the directories of other releases from the master. Does nothing while Consul's data is
 * from an older backup: its list of releases is outdated too, until an operator resolves the
 * conflict.
 */
async function clearOtherReleases(
  deps: EngineContext,
  { name, record }: ExistingRecord,
  operation: AppOperation,
): Promise<void> {
  if (isFromOlderBackup(await loadLastKnown(deps, name, operation.signal))) return;
  const past = rollbackDirectoriesOf(name, record, await releasesOf(deps, operation));
  const location = { folder: deployDirectory(deps.deployRoot, name, record), project: projectOf(name), name };
  const action: Action = { kind: 'clear', ...location, everything: false, volumes: [], leftTo: '', past };
  await operation.prepare(deps.node, 'clean up other releases', action);
}
