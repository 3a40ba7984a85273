import type { NamedRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findNewestSnapshots } from '../../engine/actions/survey.ts';
import { STEP_IDLE_TIMEOUT_MS } from '../../engine/operations/remote-steps.ts';
import type { StepEvent__Output as StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import { formatSize } from '../../lib/bytes.ts';
import { asCoveyError, ignoreCode } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import {
  type DigestOptions,
  findDifferingBucket,
  findDifferingPath,
  formatDigestPath,
  type SnapshotDigest,
  snapshotDigestSchema,
} from '../../volumes/digest.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import type { CopyOptions, ReplicaComparison } from '../containers/index.ts';
import type { ReplicaChecks } from '../volumes/index.ts';
import { type Damage, readFailoverTest, repairableDamageOf, updateFailoverTest } from './test-state.ts';

export interface CompareDeps extends Pick<ClusterContext, 'node' | 'kv' | 'peer' | 'logger'> {
  store: VolumeStore;
  replicaChecks: ReplicaChecks;
  setVolumesOf: (app: string) => readonly string[];
}

/** The results in the order in which they take precedence for an app with several volumes. */
const RESULTS = ['damaged', 'skipped', 'equal'] as const;

/** How often a volume's newest replica is chosen, if the master has just purged the previous one. */
const MAX_ATTEMPTS = 3;

/** Returns the result of a call whose last event has one. */
export async function readResult(events: AsyncIterable<StepEvent>): Promise<unknown> {
  let result = '';
  for await (const event of events) result = event.result || result;
  return JSON.parse(result);
}

/** Reads a snapshot on this node and on the master at the same time. An error stops both. */
export async function digestOnBothNodes(
  { peer, replicaChecks }: Pick<CompareDeps, 'peer' | 'replicaChecks'>,
  master: string,
  snapshot: string,
  options: DigestOptions,
): Promise<[replica: SnapshotDigest, original: SnapshotDigest]> {
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const request = { snapshot, prefix: options.prefix ?? '' };
  try {
    const events = peer(master).DigestSnapshot(request, { signal, idle: STEP_IDLE_TIMEOUT_MS });
    return await Promise.all([
      replicaChecks.digest(snapshot, { ...options, signal }),
      readResult(events).then(snapshotDigestSchema.parse),
    ]);
  } finally {
    stop.abort();
  }
}

/**
 * Compares the replicas on this node with the same snapshots on the master, and records any damage. A
 * volume that cannot be compared is reported as skipped, because a failover does not need the master.
 */
export async function compareReplicas(
  deps: CompareDeps,
  app: NamedRecord,
  options: CopyOptions,
): Promise<ReplicaComparison> {
  const all: ReplicaComparison[] = [];
  for (const volume of app.record.volumes) all.push(await compareVolume(deps, app, volume, options));
  const result = RESULTS.find((each) => all.some((one) => one.result === each)) ?? 'empty';
  if (all.length > 0 && all.every((one) => one.result !== 'skipped'))
    await updateFailoverTest(
      deps.kv,
      app,
      (state) => ({ ...state, compared_at: Date.now() }),
      options.signal,
    );
  const details = all.filter((one) => one.result === result).map(({ detail }) => detail);
  return { result, detail: [...new Set(details)].join('; ') };
}

async function compareVolume(
  deps: CompareDeps,
  app: NamedRecord,
  volume: string,
  options: CopyOptions,
): Promise<ReplicaComparison> {
  const { node, kv, store, replicaChecks, logger } = deps;
  const { master, volumes } = app.record;
  const { signal } = options;
  const state = await readFailoverTest(kv, app, signal);
  // The repair ends with a comparison of its own.
  const pending = repairableDamageOf(state, app).find((each) => each.volume === volume);
  if (pending) return { result: 'damaged', detail: pending.detail };

  for (let attempt = 1; ; attempt++) {
    const snapshot = (await findNewestSnapshots(store, volumes, deps.setVolumesOf(app.name)))[volume]
      ?.snapshot;
    if (snapshot === undefined)
      return { result: 'skipped', detail: `${node} has no copy of volume ${volume}` };
    using _held = await replicaChecks.hold(snapshot);
    let findings: Awaited<ReturnType<typeof findDamage>>;
    try {
      findings = await findDamage(deps, master, { volume, snapshot }, options);
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      const { code, message } = asCoveyError(thrown);
      if (code === 'not-found' && attempt < MAX_ATTEMPTS) continue;
      const detail = singleLine(message).replace(/[.]$/, '');
      return { result: 'skipped', detail };
    }
    const { damage, summary, mayBeOnlyGoodCopy } = findings;
    const isKnown = state.damage?.some(
      (each) => each.volume === volume && each.node === master && each.kind === 'unreadable',
    );
    if (mayBeOnlyGoodCopy && !(isKnown && damage.some((each) => each.node === master)))
      await replicaChecks.saveMismatch(snapshot);
    for (const each of damage) if (each.node === node) await replicaChecks.damage.mark(volume, each.kind);
    const withoutVolume = (all: Damage[] = []) => all.filter((each) => each.volume !== volume);
    if (damage.length > 0 || state.damage?.some((each) => each.volume === volume))
      await updateFailoverTest(
        kv,
        app,
        (current) => ({ ...current, damage: [...withoutVolume(current.damage), ...damage] }),
        signal,
      );
    if (damage.length === 0) return { result: 'equal', detail: summary };
    const detail = damage.map((each) => each.detail).join('; ');
    logger.error({ app: app.name, volume, snapshot }, `Found damaged data: ${detail}`);
    return { result: 'damaged', detail };
  }
}

async function findDamage(
  deps: CompareDeps,
  master: string,
  { volume, snapshot }: { volume: string; snapshot: string },
  { signal, report }: CopyOptions,
): Promise<{ damage: Damage[]; summary: string; mayBeOnlyGoodCopy: boolean }> {
  const { node, store, replicaChecks } = deps;
  const title = `comparing volume ${volume} with ${master}`;
  report('load', title);
  const onProgress = (bytes: number) => report('load', `${title}, ${formatSize(bytes)} read`);
  const digests = await digestOnBothNodes(deps, master, snapshot, { signal, onProgress });
  const [replica, original] = digests;
  const bytes = Math.max(replica.bytes, original.bytes);
  const summary = `${replica.files} ${replica.files === 1 ? 'file' : 'files'} in volume ${volume}`;
  const unreadableOn = (on: string, { unreadable }: SnapshotDigest): Damage[] => {
    if (unreadable === undefined) return [];
    const detail = `${on} cannot read ${formatDigestPath(unreadable)} in snapshot ${snapshot}`;
    return [{ volume, node: on, kind: 'unreadable', detail, bytes }];
  };
  const unreadable = [...unreadableOn(node, replica), ...unreadableOn(master, original)];
  if (unreadable.length > 0)
    return { damage: unreadable, summary, mayBeOnlyGoodCopy: original.unreadable !== undefined };

  const differs = (detail: string): Damage[] => [{ volume, node, kind: 'differs', detail, bytes }];
  if (findDifferingBucket(replica, original) === undefined) {
    // The record of the damage can be lost, for example if the volume is renamed during its repair.
    const isMarked = (await store.snapshots(volume)).some(
      (each) => each.name === snapshot && replicaChecks.damage.isDamaged(each),
    );
    const damage = isMarked ? differs(`snapshot ${snapshot} on ${node} is based on a damaged one`) : [];
    return { damage, summary, mayBeOnlyGoodCopy: false };
  }
  report('load', `searching for the difference in volume ${volume}`);
  // The master may have purged the snapshot by now. The difference is then reported without a path.
  const path = await findDifferingPath(digests, (prefix) =>
    digestOnBothNodes(deps, master, snapshot, { prefix, signal }),
  ).catch(ignoreCode('not-found'));
  const example = path ? `, for example in ${formatDigestPath(path)}` : '';
  // Without a checksum error, nothing shows which of the two nodes is wrong.
  const damage = differs(`snapshot ${snapshot} differs between ${node} and ${master}${example}`);
  return { damage, summary, mayBeOnlyGoodCopy: true };
}
