import { projectOf } from '../../../app/identity.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { loadRecords } from '../../../cluster/records.ts';
import { loadReleases } from '../../../cluster/releases.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pollUntil } from '../../../lib/retry.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { parseSnapshotName } from '../../../volumes/snapshot-name.ts';
import { querySnapshotsOnNodes } from '../snapshots.ts';
import { historyVolumesOf, retainedHistoryOf } from './retained.ts';

type LastCopyDeps = Pick<ClusterContext, 'kv' | 'peer' | 'members' | 'timeouts'>;

/** `stallMs` is the longest wait for the next snapshot to arrive on another node. */
const WAIT_TIMES = { pollMs: 2_000, stallMs: 45_000 };

/**
 * Waits while the apps' masters and slaves fetch the retained snapshots that only `node` has.
 * @throws CoveyError `refused` if such snapshots remain and none has arrived for a while
 */
export async function waitUntilHistoryIsElsewhere(
  deps: LastCopyDeps,
  node: string,
  signal: AbortSignal,
  { pollMs, stallMs } = WAIT_TIMES,
): Promise<void> {
  let fewest = { count: Number.POSITIVE_INFINITY, at: 0 };
  async function areCopied(): Promise<boolean> {
    const remaining = await findLastCopies(deps, node, signal);
    const [first] = remaining;
    if (first === undefined) return true;
    if (remaining.length < fewest.count) fewest = { count: remaining.length, at: performance.now() };
    if (performance.now() - fewest.at >= stallMs) {
      const apps = [...new Set(remaining.map(({ app }) => app))].join(', ');
      const count = remaining.length === 1 ? 'a retained snapshot' : `${remaining.length} retained snapshots`;
      throw new CoveyError(
        'refused',
        `${node} has the only copy of ${count} of ${apps}, such as ${first.snapshot}.`,
        {
          hint: `covey copies them to each app's master and replica in the background, and \`covey status\` reports failures. Run \`covey node leave ${shellQuote(node)}\` again later. To leave without them, run \`covey node leave ${shellQuote(node)} --abandon-snapshots\`.`,
        },
      );
    }
    return false;
  }
  await pollUntil(areCopied, { intervalMs: pollMs }, signal);
}

/**
 * Returns the safety snapshots whose data only `node` has. No node fetches those of a destroyed app,
 * so they stay on its disk when it leaves.
 */
export async function findLastSafetyCopies(
  deps: LastCopyDeps,
  node: string,
  signal: AbortSignal,
): Promise<string[]> {
  const { snapshots = [] } = await deps.peer(node).Snapshots({ allVolumes: true }, { signal });
  const own = snapshots
    .flatMap((name) => parseSnapshotName(name) ?? [])
    .filter(({ kind }) => kind === 'aside');
  if (own.length === 0) return [];
  const members = (await deps.members()).filter(({ name, state }) => name !== node && state === 'alive');
  const query = { project: '', volumes: [...new Set(own.map(({ volume }) => volume))] };
  const { replies } = await querySnapshotsOnNodes(deps, members, query, signal);
  const elsewhere = new Set(replies.flatMap((reply) => reply.snapshots));
  return own.map(({ name }) => name).filter((name) => !elsewhere.has(name));
}

/** Returns the retained snapshots of all apps that `node` has and no other live node has. */
async function findLastCopies(
  deps: LastCopyDeps,
  node: string,
  signal: AbortSignal,
): Promise<{ app: string; snapshot: string }[]> {
  const { readable } = await loadRecords(deps.kv, signal);
  const members = (await deps.members()).filter(({ name, state }) => name !== node && state === 'alive');
  const found: { app: string; snapshot: string }[] = [];
  for (const app of readable) {
    const releases = await loadReleases(deps.kv, app.name, signal);
    const owner = { ...app, releases, others: readable.filter((each) => each !== app) };
    const query = { project: projectOf(app.name), volumes: historyVolumesOf(owner) };
    const { snapshots: own = [] } = await deps.peer(node).Snapshots(query, { signal });
    if (own.length === 0) continue;
    const { replies } = await querySnapshotsOnNodes(deps, members, query, signal);
    const elsewhere = new Set(replies.flatMap(({ snapshots }) => snapshots));
    for (const { name } of retainedHistoryOf(owner, [...own, ...elsewhere], Date.now()))
      if (!elsewhere.has(name)) found.push({ app: app.name, snapshot: name });
  }
  return found;
}
