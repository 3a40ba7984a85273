import { externalVolumes, othersOn, sparedVolumes, sparingOthers } from '../../app/claims.ts';
import { furtherNodes, ownVolumesOn } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { deployFolder } from '../../app/record.ts';
import { idsOf } from '../../app/releases.ts';
import type { Existing } from '../../cluster/records.ts';
import { loadRecords } from '../../cluster/records.ts';
import { pastFrom, releasesOrNew } from '../../cluster/releases.ts';
import { isOfBackup, loadKnown } from '../../engine/operations/known-record.ts';
import { type Operation, operateByItself } from '../../engine/operations/operation.ts';
import type { Action } from '../../engine/plan.ts';
import { problemText } from '../../lib/problem.ts';
import type { Deps } from '../deps.ts';
import { lookAt } from './look.ts';

/**
 * Takes from this node what it still holds of an app whose master another node is by now: it was
 * cut off or switched off while that one took over from its replica, or a move could not clear it.
 * Containers and live volumes go; data that the app does not have now stays as a snapshot,
 * `diverged`. From the master go the folders of other releases alone. Errors: `locked` while an
 * operation works on the app.
 */
export async function leave(deps: Deps, app: string, signal: AbortSignal): Promise<void> {
  const { node } = deps;
  await operateByItself(deps, { app, kind: 'leave', signal }, async (operation) => {
    const { readable } = await loadRecords(deps.kv, operation.signal);
    const existing = readable.find(({ name }) => name === app);
    if (!existing) return;
    if (existing.record.master === node) {
      await clearOlder(deps, existing, operation);
      return;
    }
    const others = othersOn(
      node,
      readable.filter((each) => each !== existing),
    );
    const { record } = sparingOthers(existing, others);
    const spared = [
      ...sparedVolumes([existing.record], others),
      ...externalVolumes(existing.record),
      ...ownVolumesOn(node, existing.record),
    ];
    const project = projectOf(app);
    const held = await lookAt(node, {
      operation,
      name: app,
      volumes: record.volumes,
      title: 'inspect the remaining containers and volumes',
    });
    const isSlave = record.slave === node;
    const releases = await releasesOf(deps, operation);
    await operation.prepare(node, `remove the app, which now runs on ${record.master}`, {
      kind: 'clear',
      folder: isSlave ? deployFolder(deps.deployRoot, app, record) : '',
      project,
      name: app,
      everything: true,
      volumes: held.volumes,
      leftTo: record.master,
      copies: true,
      past: isSlave ? pastFrom(app, record, releases) : [],
      ...(spared.length > 0 && { spared }),
    });
    const isOut = !isSlave && !furtherNodes(record).includes(node);
    // Without any release it is not known which are needed.
    if (!isOut || releases.length === 0) return;
    // A rollback takes them from where the release ran.
    const keep = releases.filter(({ images }) => images.node === node).flatMap(({ images }) => idsOf(images));
    const prune = { kind: 'prune', project, keep, everything: true } as const;
    await operation.prepare(node, 'remove unused images', prune);
  });
}

const releasesOf = ({ kv, logger }: Deps, { app, signal }: Operation) =>
  releasesOrNew(kv, app, { signal, warn: (warning) => logger.warn({ app }, problemText(warning)) });

/** An older backup of Consul has older releases, too: nobody goes by them until people do. */
async function clearOlder(deps: Deps, { name, record }: Existing, operation: Operation): Promise<void> {
  if (isOfBackup(await loadKnown(deps, name, operation.signal))) return;
  const past = pastFrom(name, record, await releasesOf(deps, operation));
  const here = { folder: deployFolder(deps.deployRoot, name, record), project: projectOf(name), name };
  const action: Action = { kind: 'clear', ...here, everything: false, volumes: [], leftTo: '', past };
  await operation.prepare(deps.node, 'clean up other releases', action);
}
