import { snapshottedVolumes } from '../../app/definition/schedules.ts';
import { receivingVolumesOf, restorableVolumesOf } from '../../app/former-volumes.ts';
import { parseMoment } from '../../app/moment.ts';
import type { EngineContext } from '../../engine/context.ts';
import { type MasterPlanInput, operateOnMaster } from '../../engine/operations/on-master.ts';
import type { Plan } from '../../engine/plan.ts';
import { planRestore, planRestoreToVolume, type RestoreInput } from '../../engine/planner/restore.ts';
import { planClone } from '../../engine/planner/snapshot.ts';
import {
  type AvailableSnapshots,
  chooseNamedSnapshots,
  chooseNewestSnapshots,
  type SnapshotChoice,
} from '../../engine/planner/snapshot-choice.ts';
import type { RestoreRequest__Output } from '../../generated/covey/v1/RestoreRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { withoutIncompleteSets } from '../../volumes/sets.ts';
import { parseSnapshotName } from '../../volumes/snapshot-name.ts';
import {
  assertVolumeNameUnused,
  assertVolumesNotShared,
  fullSnapshotName,
  resolveAppVolumes,
  resolveReplaceableVolumes,
} from './app-volumes.ts';
import { volumesAt, withNestedChoices } from './history/former-choices.ts';
import { missingSnapshotHint, querySnapshotsElsewhere, withHolders } from './history/holders.ts';
import { periodicSetVolumesOf } from './sets/members.ts';

/**
 * Restores an app's volumes from snapshots on any live node. With `to`, restores one snapshot into
 * another volume instead.
 * @param origin where the snapshots were downloaded from, for the history
 */
export function restoreSnapshotsHandler(deps: EngineContext, origin = ''): RpcHandlers['Cluster']['Restore'] {
  return (request, call) => {
    const { app, to, wait, planOnly } = request;
    const alsoHeld = to === '' ? [] : [to];
    const action = ['restore', origin && `from ${origin}`, to && `into volume ${to}`]
      .filter(Boolean)
      .join(' ');
    return operateOnMaster(deps, { app, kind: 'restore', action, wait, planOnly, alsoHeld }, call, (found) =>
      planRestoreRequest(deps, request, found),
    );
  };
}

async function planRestoreRequest(
  deps: EngineContext,
  request: RestoreRequest__Output,
  found: MasterPlanInput,
): Promise<Plan> {
  const { to } = request;
  if (to !== '') assertVolumeNameUnused(to, found.records);
  const now = Date.now();
  const { choices, warnings } = await findSnapshots(deps, request, found, now);
  const usesNewest = request.at === '' && request.snapshots.length === 0;
  return planChosenRestore(to, { ...found, choices, usesNewest, warnings, now });
}

function planChosenRestore(to: string, input: MasterPlanInput & RestoreInput): Plan {
  const { existing, choices } = input;
  if (to === '') {
    const chosen = choices.map(({ volume }) => volume);
    const replaced = resolveReplaceableVolumes(existing, receivingVolumesOf(existing, chosen));
    assertVolumesNotShared(existing, replaced, input.records);
    return planRestore(input);
  }
  const [choice, second] = choices;
  if (choice === undefined || second !== undefined) {
    throw new CoveyError(
      'invalid',
      `Only one volume can be restored into volume ${to}, but ${choices.length} are selected.`,
      {
        hint: 'Select one with `--volume`.',
      },
    );
  }
  return planRestoreToVolume({ ...input, choice, to });
}

/**
 * Chooses among the snapshots of all live nodes. Without `--at`, those of the master take
 * precedence, because a former master may have later ones with data that a failover has discarded.
 */
async function findSnapshots(
  deps: EngineContext,
  request: RestoreRequest__Output,
  found: MasterPlanInput,
  now: number,
): Promise<{ choices: SnapshotChoice[]; warnings: Problem[] }> {
  const { existing, project, signal } = found;
  const { name, record } = existing;
  const volumes = snapshottedVolumes(record);
  const reply = await deps
    .peer(record.master)
    .Snapshots({ project, volumes, forOperation: true }, { signal });
  const { snapshots: onMaster = [], unfinished = [] } = reply;
  const choose = (snapshots: string[]) => {
    try {
      const available = { snapshots, unfinished };
      const choices = chooseSnapshots(request, found, available, now);
      return request.to === '' ? withNestedChoices(existing, choices, available) : choices;
    } catch (thrown) {
      const error = asCoveyError(thrown);
      // The short name of a volume that the app no longer declares is refused until its snapshots are listed.
      if (error.code === 'not-found' || error.code === 'refused') return error;
      throw thrown;
    }
  };
  const local = request.at === '' ? choose(onMaster) : undefined;
  if (Array.isArray(local)) return { choices: local, warnings: [] };
  const elsewhere = await querySnapshotsElsewhere(deps, existing, volumes, signal);
  const chosen = choose([
    ...new Set([...onMaster, ...elsewhere.replies.flatMap(({ snapshots }) => snapshots)]),
  ]);
  if (!Array.isArray(chosen))
    throw chosen.code === 'not-found' && elsewhere.failures.length > 0
      ? new CoveyError('not-found', chosen.message, { hint: missingSnapshotHint(name, elsewhere) })
      : chosen;
  const unchecked = request.snapshots.length > 0 ? [] : elsewhere.failures;
  return {
    choices: withHolders(chosen, onMaster, elsewhere),
    warnings: unchecked.map(({ node, message }) =>
      createWarning('node-not-checked', {
        node,
        message: joinSentences([
          `${node} may have later snapshots of ${name}, but cannot be queried: ${message}`,
        ]),
      }),
    ),
  };
}

function chooseSnapshots(
  { volumes, at, snapshots, to }: RestoreRequest__Output,
  { existing, project, survey }: MasterPlanInput,
  available: AvailableSnapshots,
  now: number,
): SnapshotChoice[] {
  const until = at === '' ? null : parseMoment(at, now);
  if (snapshots.length === 0) {
    const current = (to === '' ? resolveReplaceableVolumes : resolveAppVolumes)(existing, volumes);
    const selected = to === '' && until !== null ? volumesAt(existing, current, available, until) : current;
    const missing = current.filter((volume) => !survey.volumes.includes(volume));
    const periodic = periodicSetVolumesOf(existing.record);
    const inSet = selected.filter((volume) =>
      periodic.includes(receivingVolumesOf(existing, [volume])[0] ?? ''),
    );
    const usable = inSet.length > 1 ? upToCompleteSet(available, inSet, until) : available;
    return chooseNewestSnapshots(selected, usable, until, missing);
  }
  if (volumes.length > 0 || until !== null) {
    throw new CoveyError('invalid', '`--snapshot` cannot be used together with `--volume` or `--at`.', {
      hint: 'Omit `--volume` and `--at`, because the name of a snapshot already specifies the volume and the time.',
    });
  }
  const own = [...snapshottedVolumes(existing.record), ...restorableVolumesOf(existing)];
  // Any other volume that the app no longer declares can only be restored into another volume.
  const isOwn = (volume: string) => own.includes(volume) || (to !== '' && volume.startsWith(`${project}_`));
  const availableVolumes = available.snapshots.flatMap((name) => parseSnapshotName(name)?.volume ?? []);
  const candidates = [...snapshottedVolumes(existing.record), ...availableVolumes];
  const fullNames = snapshots.map((name) => fullSnapshotName(existing.name, candidates, name));
  return chooseNamedSnapshots(fullNames, available, isOwn);
}

/** Omits the snapshots after the newest complete set that is not later than `until`. */
export function upToCompleteSet(
  available: AvailableSnapshots,
  volumes: readonly string[],
  until: number | null,
): AvailableSnapshots {
  const earlier = available.snapshots
    .flatMap((name) => parseSnapshotName(name) ?? [])
    .filter(({ at }) => until === null || (at !== null && at <= until));
  return { ...available, snapshots: withoutIncompleteSets(earlier, volumes).map(({ name }) => name) };
}

export function cloneHandler(deps: EngineContext): RpcHandlers['Cluster']['Clone'] {
  return ({ app, volume, to, wait, planOnly }, call) =>
    operateOnMaster(deps, { app, kind: 'clone', wait, planOnly, alsoHeld: [to] }, call, (found) => {
      const [source = ''] = resolveAppVolumes(found.existing, [volume]);
      assertVolumeNameUnused(to, found.records);
      if (found.survey.volumes.includes(to)) {
        const { master } = found.existing.record;
        throw new CoveyError('conflict', `Volume ${to} already exists on ${master}.`, {
          hint: 'Choose another name with `--to`.',
        });
      }
      return planClone({ ...found, volume: source, to });
    });
}
