import { appModelOf } from '../../../app/model.ts';
import type { AppRecord } from '../../../app/record.ts';
import { restoreCommandOf } from '../../../app/suggested-commands.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { newDataVolumes } from '../../../engine/planner/volume-filling.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import {
  lastVolumeStateOf,
  parseSnapshotName,
  removedSnapshotNameOf,
  type SnapshotName,
} from '../../../volumes/snapshot-name.ts';
import { queryNodeSnapshots } from '../../releases/index.ts';
import type { DeployDeps } from './stages.ts';

type LastState = SnapshotName & { node: string };

/**
 * Finds the last states of removed volumes whose names a deploy reuses, such as those of a destroyed
 * app. Returns the plain snapshots among them, a warning for an app with settings, and the record to
 * commit. It has the dates of those states, so that no failover starts from the earlier data.
 */
export async function findEarlierData(
  deps: Pick<DeployDeps, 'peer' | 'timeouts'>,
  input: DeployInput,
  { signal, dryRun }: Pick<AppOperation, 'signal' | 'dryRun'>,
): Promise<{ lastStates: LastState[]; warnings: Problem[]; record: AppRecord }> {
  // A rollback restores the volumes that it adds, and a failover queries no other node.
  const bringsData = input.existing && input.data.from !== 'volumes';
  const states = bringsData ? [] : await findLastStates(deps, input, signal);
  const added = states
    .map(({ volume, at }) => ({ volume, until: Math.ceil((at ?? 0) / 1000) }))
    // A date from a wrong clock would also cover the new app's snapshots.
    .filter(({ until }) => until <= input.now);
  // Another deploy may follow before the first replication.
  const retained = (input.existing?.record.earlier_data ?? []).filter(
    ({ volume }) => input.record.volumes.includes(volume) && !added.some((each) => each.volume === volume),
  );
  const earlier = [...retained, ...added];
  return {
    lastStates: states.filter(({ kind }) => kind === 'plain'),
    warnings: earlierDataWarnings(input, states, dryRun),
    record: earlier.length === 0 ? input.record : { ...input.record, earlier_data: earlier },
  };
}

/**
 * Makes a rollback restore the last state of each volume that would otherwise start empty, because a later
 * release has removed it. That applies to `--code-only`, and to a release without a snapshot of the volume.
 */
export async function withRemovedVolumes(
  deps: Pick<DeployDeps, 'peer' | 'timeouts'>,
  input: DeployInput,
  signal: AbortSignal,
): Promise<DeployInput> {
  const { target, record, data, insecure } = input;
  if (!target || data.from === 'replicas') return input;
  // A copy has newer data than any snapshot, and peers without certificates cannot transfer snapshots.
  const copied = newDataVolumes(input).flatMap(({ volume, copy }) => (copy ? volume.name : []));
  const added = (await findLastStates(deps, input, signal))
    .filter(({ node, volume }) => !copied.includes(volume) && (node === record.master || !insecure))
    .map(({ node, ...snapshot }) => ({
      volume: snapshot.volume,
      snapshot,
      ...(node !== record.master && { holder: node }),
    }));
  if (added.length === 0) return input;
  const choices = [...(data.from === 'snapshots' ? data.choices : []), ...added];
  return { ...input, data: { from: 'snapshots', choices } };
}

/** Returns the newest state on any live node of each volume that the deploy adds to the app. */
async function findLastStates(
  deps: Pick<DeployDeps, 'peer' | 'timeouts'>,
  { existing, record, survey, live, data }: DeployInput,
  signal: AbortSignal,
): Promise<LastState[]> {
  const restored = existing && data.from === 'snapshots' ? data.choices.map(({ volume }) => volume) : [];
  const present = [...(existing?.record.volumes ?? []), ...survey.volumes, ...restored];
  const volumes = record.volumes.filter((volume) => !present.includes(volume));
  if (volumes.length === 0) return [];
  const replies = await queryNodeSnapshots(deps, live, { project: '', volumes, images: [] }, signal);
  // Of several nodes with the same snapshot, the last one is chosen.
  const found = replies
    .toSorted((a, b) => Number(a.node === record.master) - Number(b.node === record.master))
    .flatMap(({ node, snapshots = [] }) =>
      snapshots.flatMap((name) => parseSnapshotName(name) ?? []).map((snapshot) => ({ ...snapshot, node })),
    );
  return volumes.flatMap((volume) => lastVolumeStateOf(found.filter((each) => each.volume === volume)) ?? []);
}

function earlierDataWarnings(input: DeployInput, states: readonly LastState[], dryRun: boolean): Problem[] {
  const { identity, record, data, target, copyOf } = input;
  if (copyOf) return [];
  // A rollback has its own warning, and an import or a restore brings its own data.
  if (!appModelOf(record).inspectsData || record.importing || target || data.from !== 'volumes') return [];
  // A copy has newer data than any snapshot.
  const copied = newDataVolumes(input).flatMap(({ volume, copy }) => (copy ? volume.name : []));
  const unused = states.filter(({ volume }) => !copied.includes(volume));
  const [first] = unused;
  if (first === undefined) return [];
  const snapshots = unused.map(({ kind, name }) => (kind === 'plain' ? removedSnapshotNameOf(name) : name));
  const { node, volume } = first;
  const isSingle = unused.length === 1;
  const found = isSingle
    ? `${node} has the last state of an earlier volume ${volume}.`
    : `The cluster has the last state of the earlier volumes ${unused.map((each) => each.volume).join(', ')}.`;
  // A dry run gets no images, so its command would omit the volumes that only they declare. Its
  // message and subject differ from the deploy's, because the CLI does not print a warning twice.
  const texts = dryRun
    ? {
        message: `${found} The app would start without that data.`,
        fix: 'The deploy prints the command that restores it.',
      }
    : {
        subject: snapshots.join(', '),
        message: `${found} The app starts without that data.`,
        fix: `To get it back, run \`${restoreCommandOf(identity.name, snapshots)}\` afterwards.`,
      };
  return [createWarning('volume-starts-empty', { ...(isSingle && { node, volume }), ...texts })];
}
