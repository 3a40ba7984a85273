import type { Tenant } from '../../access/people.ts';
import { referencedVolumes } from '../../app/claims.ts';
import { receivingVolumesOf, restorableVolumesOf } from '../../app/former-volumes.ts';
import { projectOf } from '../../app/identity.ts';
import { FORMER_OWNER_PREFIX } from '../../app/keys.ts';
import { parseMoment } from '../../app/moment.ts';
import { assertNotImporting } from '../../app/stopped.ts';
import { pairVolumes, type VolumePair } from '../../app/volume-pairs.ts';
import {
  type AppRecords,
  assertRecordReadable,
  type ExistingRecord,
  loadRecords,
} from '../../cluster/records.ts';
import type { EngineContext } from '../../engine/context.ts';
import { type MasterPlanInput, operateOnMaster } from '../../engine/operations/on-master.ts';
import type { Plan } from '../../engine/plan.ts';
import { planRestoreInto } from '../../engine/planner/restore-into.ts';
import {
  chooseNamedSnapshots,
  chooseNewestSnapshots,
  type MasterSnapshots,
  type SnapshotChoice,
} from '../../engine/planner/snapshot-choice.ts';
import type { Progress } from '../../generated/covey/v1/Progress.ts';
import type { RestoreIntoRequest__Output as RestoreIntoRequest } from '../../generated/covey/v1/RestoreIntoRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { CallContext } from '../../rpc/handler.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { assertSnapshotName, parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { assertVolumesNotShared, fullSnapshotName } from './app-volumes.ts';
import { upToCompleteSet } from './restore.ts';
import { periodicSetVolumesOf } from './sets/members.ts';
import { querySnapshotsOnNodes } from './snapshots.ts';

/** Restores the snapshots of one app, which may be destroyed, into the volumes of another. */
export async function* restoreSnapshotsInto(
  deps: EngineContext,
  request: RestoreIntoRequest,
  call: CallContext,
): AsyncGenerator<Progress> {
  const { app, source, wait, planOnly } = request;
  const records = await loadRecords(deps.kv, call.signal);
  assertRecordReadable(records, app);
  if (!records.readable.some(({ name }) => name === app))
    throw new CoveyError('not-found', `There is no app ${app}, and snapshots contain only data.`, {
      hint: `Deploy ${app} first, or run \`covey backup restore ${app} --from ${source}\` to create it from a backup.`,
    });
  yield* operateOnMaster(
    deps,
    { app, kind: 'restore', action: `restore from ${source}`, wait, planOnly },
    call,
    async (found) => {
      const { tenant } = call.caller;
      if (tenant) await assertTenantOwnedSource(deps, { source, tenant }, found);
      return planFromSource(deps, request, found);
    },
  );
}

async function planFromSource(
  deps: EngineContext,
  request: RestoreIntoRequest,
  found: MasterPlanInput,
): Promise<Plan> {
  const { source } = request;
  const { existing, records, signal } = found;
  const { master } = existing.record;
  const now = Date.now();
  const until = request.at === '' ? null : parseMoment(request.at, now);
  assertRecordReadable(records, source);
  const sourceRecord = records.readable.find(({ name }) => name === source)?.record;
  assertNotImporting(existing, 'replace the data of');
  if (sourceRecord) assertNotImporting({ name: source, record: sourceRecord }, 'copy the data of');
  const query = { project: projectOf(source), volumes: sourceRecord?.volumes ?? [], forOperation: true };
  const members = (await deps.members()).filter(({ state }) => state !== 'left');
  const { replies, failures } = await querySnapshotsOnNodes(deps, members, query, signal);
  const masterFailure = failures.find(({ node }) => node === master);
  // The undo would otherwise remove snapshots that the master had before.
  if (masterFailure)
    throw new CoveyError('unavailable', `Cannot list the snapshots on ${master}: ${masterFailure.message}`, {
      hint: 'Nothing was changed. Run the command again.',
    });
  // Of several nodes with the same data, the master is chosen, because it needs no transfer.
  const nodes = replies.toSorted((a, b) => Number(b.node === master) - Number(a.node === master));
  const volumes = sourceRecord?.volumes ?? volumesOfDestroyedApp(nodes, records);
  if (volumes.length === 0) throw noSnapshotsError(source, failures);

  const names = request.snapshots.map((name) => fullSnapshotName(source, volumes, name));
  const pairs = pairSelectedVolumes({ app: source, volumes }, existing, { ...request, snapshots: names });
  const targets = pairs.map(({ target }) => target);
  assertVolumesNotShared(existing, receivingVolumesOf(existing, targets), records);
  const { node, choices } = chooseSourceSnapshots(nodes, {
    volumes: pairs.map((pair) => pair.source),
    names,
    until,
    setVolumes: sourceRecord && periodicSetVolumesOf(sourceRecord),
  });
  const variables = sourceRecord?.settings?.variables?.version;
  const warnings = [
    ...volumePairWarnings(existing, pairs, { app: source, variables }),
    ...failures.map(({ node: silent, message }) =>
      createWarning('node-not-checked', {
        node: silent,
        message: joinSentences([
          `${silent} may have newer snapshots of ${source}, but cannot be queried: ${message}`,
        ]),
      }),
    ),
  ];
  return planRestoreInto({
    ...found,
    warnings,
    now,
    holder: node,
    onMaster: nodes.find((each) => each.node === master)?.snapshots ?? [],
    choices: pairs.flatMap(({ source: volume, target }) =>
      choices
        .filter((choice) => choice.volume === volume)
        .map(({ snapshot }) => ({ volume: target, snapshot })),
    ),
  });
}

/** Another app may have a volume whose custom name starts with the destroyed app's project. */
function volumesOfDestroyedApp(nodes: readonly MasterSnapshots[], { readable }: AppRecords): string[] {
  const inUse = readable.flatMap(({ record }) => referencedVolumes(record));
  const volumes = nodes.flatMap(({ snapshots }) =>
    snapshots.flatMap((name) => parseSnapshotName(name)?.volume ?? []),
  );
  return [...new Set(volumes)].filter((volume) => !inUse.includes(volume)).sort();
}

/** Without `volumes`, the named snapshots select the volumes. Otherwise each volume needs one. */
function pairSelectedVolumes(
  source: { app: string; volumes: readonly string[] },
  { name, record }: ExistingRecord,
  { volumes, snapshots }: Pick<RestoreIntoRequest, 'volumes' | 'snapshots'>,
): VolumePair[] {
  const named = snapshots.map((each) => assertSnapshotName(each).volume);
  const pairs = pairVolumes(
    source,
    { app: name, volumes: restorableVolumesOf({ name, record }) },
    volumes.length > 0 ? volumes : named,
  );
  const without = named.length === 0 ? undefined : pairs.find((pair) => !named.includes(pair.source));
  if (without === undefined) return pairs;
  throw new CoveyError('invalid', `No snapshot of volume ${without.source} was specified.`, {
    hint: 'Specify one `--snapshot` for each `--volume`, or none at all.',
  });
}

/** Warns of the target's volumes that keep their data, and of passwords that may not match. */
export function volumePairWarnings(
  { name, record }: ExistingRecord,
  pairs: readonly VolumePair[],
  source: { app: string; variables: string | undefined },
): Problem[] {
  const targets = pairs.map(({ target }) => target);
  const receiving = receivingVolumesOf({ name, record }, targets);
  const skipped = record.volumes
    .filter((volume) => !receiving.includes(volume))
    .map((volume) =>
      createWarning('volume-skipped', {
        volume,
        message: `Volume ${volume} keeps its data: no volume of ${source.app} is restored into it.`,
      }),
    );
  if (source.variables === record.settings?.variables?.version) return skipped;
  return [
    ...skipped,
    createWarning('variables-differ', {
      message: `${name} keeps its own variables. The data may need the passwords of ${source.app}.`,
      fix: `Set them with \`covey env set ${name} NAME=VALUE\` before the restore.`,
    }),
  ];
}

/** A source of another owner gives the same error as one that has never existed. */
async function assertTenantOwnedSource(
  { kv }: EngineContext,
  { source, tenant }: { source: string; tenant: Tenant },
  { records, signal }: MasterPlanInput,
): Promise<void> {
  // Snapshots are found by compose project, which several spellings of a name share.
  const project = projectOf(source);
  const hasProject = ({ name }: { name: string }) => projectOf(name) === project;
  const current = records.readable.find(hasProject);
  const owner = current
    ? current.record.owner
    : (await kv.get(`${FORMER_OWNER_PREFIX}${project}`, { signal, consistent: true }))?.value;
  if (owner !== tenant.name || records.unreadable.some(hasProject)) throw noSnapshotsError(source, []);
}

function noSnapshotsError(source: string, failures: readonly { node: string }[]): CoveyError {
  const silent = failures.map(({ node }) => node).join(', ');
  return new CoveyError('not-found', `There is no snapshot of a replicated volume of ${source}.`, {
    hint: `For a destroyed app, use the full name that it had.${silent && ` These nodes could not be queried: ${silent}.`}`,
  });
}

/** The snapshots to restore, which are all on one node. */
interface SourceSnapshots {
  node: string;
  choices: SnapshotChoice[];
}

interface SnapshotSelection {
  /** The source's volumes to restore. */
  volumes: readonly string[];
  /** One snapshot per volume. If empty, the newest ones up to `until` are chosen. */
  names: readonly string[];
  /** In microseconds since the epoch. */
  until: number | null;
  /** The volumes that the source snapshots together, or undefined if it was destroyed. */
  setVolumes: readonly string[] | undefined;
}

/**
 * Chooses snapshots of another app. They come from one node, because each node has the data of a
 * different time. That is the node with the newest data, or the first of several.
 * @throws CoveyError `not-found` if no node has a snapshot of every volume, `invalid`, `refused`
 */
export function chooseSourceSnapshots(
  nodes: readonly MasterSnapshots[],
  selection: SnapshotSelection,
): SourceSnapshots {
  const candidates = nodes.flatMap((available) => {
    try {
      return { node: available.node, choices: chooseOnNode(available, selection) };
    } catch (thrown) {
      if (asCoveyError(thrown).code !== 'not-found') throw thrown;
      return []; // another node may have them
    }
  });
  const newestOf = ({ choices }: SourceSnapshots) =>
    Math.max(...choices.map(({ snapshot }) => snapshot.at ?? 0));
  const [best] = candidates.toSorted((one, other) => newestOf(other) - newestOf(one));
  if (best) return best;
  const { volumes, names, until } = selection;
  const timeLimit = until === null ? '' : ` from ${new Date(until / 1000).toISOString()} or earlier`;
  const missing =
    names.length > 0 ? names.join(', ') : `a snapshot of each of ${volumes.join(', ')}${timeLimit}`;
  throw new CoveyError('not-found', `No single live node has ${missing}.`, {
    hint: 'Run `covey snapshot list APP` to list the snapshots on all nodes, or use `--volume` to restore only some volumes.',
  });
}

function chooseOnNode(
  available: MasterSnapshots,
  { volumes, names, until, setVolumes }: SnapshotSelection,
): SnapshotChoice[] {
  if (names.length > 0) return chooseNamedSnapshots(names, available, (volume) => volumes.includes(volume));
  const isDestroyed = setVolumes === undefined;
  if (isDestroyed) {
    // A destroy stops the app and then snapshots each volume separately. That state is consistent,
    // although it is not a set. It never contains a snapshot that replication has created.
    const last = chooseNewestSnapshots(volumes, available, null, volumes);
    const isFinal = last.every(({ snapshot }) => !isReplicationSnapshot(snapshot));
    if (isFinal && last.every(({ snapshot }) => until === null || (snapshot.at ?? 0) <= until)) return last;
  }
  const inSet = (setVolumes ?? volumes).filter((volume) => volumes.includes(volume));
  const usable = inSet.length > 1 ? upToCompleteSet(available, inSet, until) : available;
  return chooseNewestSnapshots(volumes, usable, until, isDestroyed ? volumes : []);
}
