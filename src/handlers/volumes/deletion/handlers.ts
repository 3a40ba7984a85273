import { randomUUID } from 'node:crypto';
import { snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { JOURNAL_PREFIX, lockKey } from '../../../app/keys.ts';
import { snapshotsOfReleases } from '../../../app/releases.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import { type ClusterView, recordedAppsIn } from '../../../cluster/view.ts';
import type { Lock } from '../../../consul/lock.ts';
import type { EngineContext } from '../../../engine/context.ts';
import { readJournal } from '../../../engine/journal.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import { MINUTE_MS } from '../../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { freeSnapshotSpaceAdvice } from '../../../lib/snapshot-space-text.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { deleteLocalSnapshots, type SnapshotDeletionDeps } from '../../../volumes/deletion.ts';
import { isInProjectOf, type SelectedSnapshot, selectSnapshotsToDelete } from './selection.ts';

type DeletionDeps = Pick<
  EngineContext,
  'node' | 'kv' | 'members' | 'peer' | 'timeouts' | 'acquire' | 'logger'
>;

/** A destroyed app may have left hundreds of snapshots on a node. */
const NODE_DELETION_TIMEOUT_MS = 5 * MINUTE_MS;

/**
 * Handles `DeleteSnapshots`, which deletes snapshots on all nodes that have them. It holds the locks
 * of their apps, so that no operation starts to use them meanwhile.
 */
export function deleteSnapshotsHandler(deps: DeletionDeps): RpcHandlers['Cluster']['DeleteSnapshots'] {
  return async (request, call) => {
    const { wait, planOnly } = request;
    const by = call.caller.name;
    const begun = Date.now();
    const { snapshots, failures } = await selectSnapshotsToDelete(deps, request, call);
    const locks: Lock[] = [];
    try {
      const holder = { node: deps.node, operation: 'snapshot remove', requestId: randomUUID(), by };
      for (const app of planOnly ? [] : appsOf(snapshots)) {
        const since = new Date().toISOString();
        locks.push(await deps.acquire(lockKey(app), { ...holder, since }, { wait, signal: call.signal }));
      }
      const signal = AbortSignal.any([call.signal, ...locks.map((lock) => lock.signal)]);
      const checked = await deleteOnNodes(deps, snapshots, { planOnly: true, signal });
      const referenced = await findReferencedSnapshots(deps, snapshots, signal);
      const needed = new Map([...checked.needed, ...referenced]);
      const [first] = needed;
      if (first && request.snapshots.length > 0)
        throw new CoveyError('refused', `Cannot delete snapshot ${first[0]}, because ${first[1]}.`, {
          hint: neededSnapshotHint(
            snapshots.find(({ name }) => name === first[0]),
            referenced,
          ),
        });
      const deletable = checked.done.filter(({ parsed }) => !needed.has(parsed.name));
      const result = planOnly
        ? { done: deletable, needed: [], failures: [] }
        : await deleteOnNodes(deps, deletable, { planOnly, signal });
      if (!planOnly) await recordDeletion(deps, result.done, { by, begun });
      return {
        snapshots: result.done.map(({ parsed: _, app: __, ...row }) => row),
        warnings: [...needed, ...result.needed].map(
          ([name, reason]) => `Snapshot ${name} stays, because ${reason}.`,
        ),
        problems: [...failures, ...checked.failures, ...result.failures].map(({ node, message }) =>
          joinSentences([`Snapshots may remain on ${node}: ${message}`, 'Run the command again later.']),
        ),
      };
    } finally {
      for (const lock of locks) await lock.release().catch(() => undefined); // the lock expires with its session
    }
  };
}

/** @param referenced the snapshots that stay needed even after a newer one has been replicated */
function neededSnapshotHint(
  snapshot: SelectedSnapshot | undefined,
  referenced: ReadonlyMap<string, string>,
): string {
  if (!snapshot?.app || referenced.has(snapshot.parsed.name))
    return 'Nothing was deleted. Omit this snapshot, or try again when it is no longer needed.';
  const { name } = snapshot.app;
  return joinSentences([
    'Nothing was deleted. A newer snapshot releases this one.',
    freeSnapshotSpaceAdvice(name),
    `To see how much space they use, run \`covey snapshot list ${shellQuote(name)} --space\`.`,
  ]);
}

/** Returns the apps of the snapshots in the order in which operations lock them. */
const appsOf = (snapshots: readonly SelectedSnapshot[]): string[] =>
  [...new Set(snapshots.flatMap(({ app }) => app?.name ?? []))].sort();

/** Returns the snapshots that a release or an unfinished operation refers to, each with that reason. */
async function findReferencedSnapshots(
  { kv }: DeletionDeps,
  snapshots: readonly SelectedSnapshot[],
  signal: AbortSignal,
): Promise<Map<string, string>> {
  const needed = new Map<string, string>();
  for (const app of appsOf(snapshots)) {
    const referenced = snapshotsOfReleases(await loadReleases(kv, app, signal));
    for (const { parsed } of snapshots.filter((each) => referenced.includes(each.parsed.name)))
      needed.set(parsed.name, `${app} can be rolled back to it`);
  }
  // The operation may be a first deploy, or a restore of the snapshots into another app.
  for (const { key, value } of await kv.list(JOURNAL_PREFIX, { signal, consistent: true })) {
    const app = key.slice(JOURNAL_PREFIX.length);
    const own = snapshots.filter((each) => each.app?.name === app || isInProjectOf(app, each.parsed.volume));
    const mayBeUndone = own.length > 0 && (await readJournal(kv, app, signal))?.entry.committed === false;
    for (const each of snapshots)
      if (value.includes(each.parsed.name) || (mayBeUndone && own.includes(each)))
        needed.set(each.parsed.name, `an operation on ${app} has not finished`);
  }
  return needed;
}

/** `done` has the snapshots that were deleted, or that would be with `planOnly`. */
async function deleteOnNodes(
  { peer }: DeletionDeps,
  snapshots: readonly SelectedSnapshot[],
  { planOnly, signal }: { planOnly: boolean; signal: AbortSignal },
) {
  const needed = new Map<string, string>();
  const failures: { node: string; message: string }[] = [];
  const done = new Set<SelectedSnapshot>();
  const requests = [...Map.groupBy(snapshots, ({ node }) => node)].map(async ([node, own]) => {
    try {
      const request = { snapshots: own.map(({ parsed }) => parsed.name), planOnly };
      const reply = await peer(node).DeleteSnapshots(request, { signal, deadline: NODE_DELETION_TIMEOUT_MS });
      const reasons = new Map(Object.entries(reply.needed ?? {}));
      for (const [name, reason] of reasons) needed.set(name, `${reason} on ${node}`);
      for (const each of own) if (!reasons.has(each.parsed.name)) done.add(each);
    } catch (thrown) {
      signal.throwIfAborted();
      failures.push({ node, message: asCoveyError(thrown).message });
    }
  });
  await Promise.all(requests);
  return { done: snapshots.filter((each) => done.has(each)), needed, failures };
}

async function recordDeletion(
  deps: DeletionDeps,
  deleted: readonly SelectedSnapshot[],
  { by, begun }: { by: string; begun: number },
): Promise<void> {
  for (const [app, own] of Map.groupBy(deleted, (each) => each.app?.name)) {
    const snapshots = [...new Set(own.map(({ parsed }) => parsed.name))];
    deps.logger.info({ app, by, snapshots }, 'Deleted snapshots on request');
    if (app)
      await recordAppCall(deps, {
        app,
        operation: 'snapshot remove',
        by,
        begun,
        summary: snapshots.join(', '),
      });
  }
}

/** Handles the `DeleteSnapshots` call of another node. */
export function nodeDeleteSnapshotsHandler({
  view,
  ...deps
}: Omit<SnapshotDeletionDeps, 'volumesOfUser'> & {
  view: () => ClusterView | undefined;
}): RpcHandlers['Peer']['DeleteSnapshots'] {
  function volumesOfUser(volume: string): readonly string[] | undefined {
    const current = view();
    const apps = current ? recordedAppsIn(current) : [];
    const user = apps.find(({ record }) => snapshottedVolumes(record).includes(volume));
    // Any volume may be in use if a record is not known yet or cannot be read.
    return user?.record.volumes ?? (apps.length === current?.apps.length ? undefined : []);
  }
  return async ({ snapshots, planOnly }, { signal }) => {
    const needed = await deleteLocalSnapshots({ ...deps, volumesOfUser }, snapshots, {
      isDryRun: planOnly,
      signal,
    });
    return { needed: Object.fromEntries(needed) };
  };
}
