import { appModelOf } from '../../app/model.ts';
import type { AppRecord } from '../../app/record.ts';
import { BEFORE_ROLLBACK_LABEL } from '../../volumes/snapshot-name.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { type PlanBuilder, type ReleaseSources, registerAction } from '../plan.ts';
import { addConversion } from './conversion.ts';
import { addDataCopy } from './copied-data.ts';
import { addStartupHold } from './cutover.ts';
import type { FullReplacementInput, ReleaseData, StopFirstInput } from './deploy-input.ts';
import { addHidingVolumeRemoval, addVolumeImport } from './driver-change.ts';
import { addCertificates, runsUpdateScript } from './release-steps.ts';
import { addRestore, addSnapshotFetch } from './restore.ts';
import { MAX_SEND_ROUNDS } from './rounds.ts';
import type { SnapshotChoice } from './snapshot-choice.ts';
import { keepsConfirmedWrites } from './undo.ts';
import { addMountCopy, volumesToSeed } from './volume-filling.ts';

/** Returns the volumes whose data comes from elsewhere: the old master, a replica or a snapshot. */
export function arrivingVolumes({ existing, record, data, protectedVolumes = [] }: StopFirstInput): string[] {
  if (data.from === 'snapshots') return data.choices.map(({ volume }) => volume);
  if (!existing || existing.record.master === record.master) return [];
  // A failover includes shared volumes, since using a replica takes nothing away from the other
  // app.
  const oldVolumes = [...existing.record.volumes, ...(data.from === 'replicas' ? protectedVolumes : [])];
  return oldVolumes.filter((volume) => record.volumes.includes(volume));
}

/** Adds the steps that divert the requests from the previous release, and stop it. */
export type AddStop = (old: AppRecord) => void;

/**
 * Adds the steps that stop the previous release and put the data in place. Returns the source of
 * the previous release's snapshots.
 */
export function addDataSteps(
  steps: PlanBuilder,
  input: FullReplacementInput,
  addStop: AddStop,
): ReleaseSources['data'] {
  const { existing, record, data } = input;
  if (!existing) {
    addVolumeImport(steps, input);
    addDataCopy(steps, input);
    if (data.from === 'snapshots') addDestroyedAppRestore(steps, input, data.choices);
    return { from: '', snapshots: {} };
  }
  if (data.from === 'replicas') return addReplicaData(steps, input, data);
  const old = existing.record;
  const from =
    old.master === record.master
      ? addInPlaceData(steps, input, old, addStop)
      : addMovedData(steps, input, old, addStop);
  return { from, snapshots: {} };
}

/**
 * Restores the data of a destroyed app. An existing volume is saved as a safety snapshot when it is
 * replaced.
 */
function addDestroyedAppRestore(
  steps: PlanBuilder,
  input: FullReplacementInput,
  choices: readonly SnapshotChoice[],
): void {
  const { identity, record, survey } = input;
  if (choices.length === 0) return;
  const options = { master: record.master, project: identity.project, survey, from: '' };
  addRestore(steps, { ...options, title: "restore the app's volumes" }, choices);
}

/**
 * Adds the steps for an app that stays on its master. The volumes are snapshotted first, for an
 * undo or a rollback. Returns the ID of that step, or an empty string if there is none.
 */
function addInPlaceData(
  steps: PlanBuilder,
  input: FullReplacementInput,
  old: AppRecord,
  addStop: AddStop,
): string {
  const { identity, record, data, survey, jointlyWritten = [] } = input;
  const { master } = record;
  const { project } = identity;
  const choices = data.from === 'snapshots' ? data.choices : [];
  addSnapshotFetch(steps, master, choices);
  addStop(old);
  // The import removes containers, and the undo of the copy makes up for that, so it must run later.
  addMountCopy(steps, input);
  addVolumeImport(steps, input);
  // A seeded volume has nothing of the previous release, and an undo removes it.
  const seeded = volumesToSeed(input).map(({ name }) => name);
  const all = [...new Set([...old.volumes, ...record.volumes])].filter((volume) => !seeded.includes(volume));
  const shared = all.filter((volume) => jointlyWritten.includes(volume));
  // Another app keeps writing to them, so their snapshot is only for users. No undo restores it.
  if (shared.length > 0)
    steps.add(master, 'take a snapshot of each shared volume', { kind: 'keep', volumes: shared });
  const volumes = all.filter((volume) => !jointlyWritten.includes(volume));
  if (volumes.length === 0) return '';
  const from = steps.add(master, 'take a snapshot of each volume', {
    kind: 'snapshot',
    volumes,
    project,
    ...(keepsConfirmedWrites(input) && { keepsConfirmedWrites: true }),
  });
  addConversion(steps, input, old, { from, snapshotted: volumes });
  if (choices.length === 0) return from;
  // The release's own snapshots expire with it, but no other copy has the discarded writes.
  const discarded = choices.map(({ volume }) => volume).filter((volume) => survey.volumes.includes(volume));
  const safety = { kind: 'snapshot', volumes: discarded, project, label: BEFORE_ROLLBACK_LABEL } as const;
  const saved =
    discarded.length > 0
      ? steps.add(master, 'take safety snapshots of the current data', safety, 'safety')
      : from;
  const title = 'restore the data of the target release';
  addRestore(steps, { master, project, survey, title, from: saved }, choices);
  return from;
}

/**
 * Adds the steps that send the volumes to the new master, most of the data before the stop. Returns
 * the ID of the step that sends the rest.
 */
function addMovedData(
  steps: PlanBuilder,
  input: FullReplacementInput,
  old: AppRecord,
  addStop: AddStop,
): string {
  const { identity, record, survey } = input;
  const { name, project } = identity;
  const { master: from } = old;
  const { master: to } = record;
  const volumes = arrivingVolumes(input);
  const send = { kind: 'send', volumes, to, rounds: 1 } as const;
  let firstSend = '';
  let finalSend = '';
  if (volumes.length > 0) {
    const first = { ...send, rounds: MAX_SEND_ROUNDS };
    firstSend = steps.add(from, `send the volumes to ${to} while the app runs`, first, 'first');
  }
  const isCreated = addCreate(steps, input, { volumes, from: firstSend });
  addCertificates(steps, input, { node: to, from });
  addStop(old);
  if (volumes.length > 0) {
    finalSend = steps.add(from, `send the remaining changes to ${to}`, send);
    const present = survey.volumes.filter((volume) => volumes.includes(volume));
    const adopt = { kind: 'adopt', volumes, snapshots: {}, from: finalSend, present } as const;
    steps.add(to, 'activate the received volumes', { ...adopt, ...(isCreated && { project }) });
  }
  steps.add(from, 'deregister the Consul health checks', registerAction(name, undefined, old));
  return finalSend;
}

/**
 * Lets the new master create the containers while the previous release still runs, using the data
 * that step `from` has sent. Skipped if that node has anything of the app, which may be data or a
 * running container. Returns whether the step was added.
 */
function addCreate(
  steps: PlanBuilder,
  input: FullReplacementInput,
  { volumes, from }: { volumes: string[]; from: string },
): boolean {
  const { identity, releaseDir, record, release, survey } = input;
  if (!survey.creates || survey.volumes.length > 0) return false;
  // The step removes its new volumes after a tolerated failure, and nothing would fill them again.
  const seeded = volumesToSeed(input).map(({ name }) => name);
  const all = release.volumes.map(({ full }) => full).filter((full) => !seeded.includes(full));
  steps.add(record.master, 'create the containers', {
    kind: 'create',
    folder: releaseDir,
    project: identity.project,
    volumes,
    snapshots: {},
    from,
    newVolumes: all.filter((full) => !volumes.includes(full)),
    // A tenant's script runs later, once the app has started.
    scripted: runsUpdateScript(input) && !record.owner,
  });
  return true;
}

/**
 * Adds the steps of a failover. The old master is unreachable, so nothing is stopped, and the
 * volumes are restored from the replicas.
 */
function addReplicaData(
  steps: PlanBuilder,
  input: FullReplacementInput,
  { fence }: Extract<ReleaseData, { from: 'replicas' }>,
): ReleaseSources['data'] {
  const { record, survey } = input;
  const { master } = record;
  // The proxies apply the hold in the time that `fence` would otherwise spend waiting.
  addStartupHold(steps, input);
  // Nothing of the app may run on the new master before the lease is revoked.
  if (fence) steps.add(master, `revoke the lease of ${fence.holder}`, fence);
  const volumes = arrivingVolumes(input);
  if (volumes.length === 0) return { from: '', snapshots: {} };
  const removed = addHidingVolumeRemoval(steps, input);
  const present = survey.volumes.filter((volume) => volumes.includes(volume) && !removed.includes(volume));
  const snapshots = replicaSnapshotsOf(survey.replicas, volumes);
  steps.add(master, 'restore the volumes from the replicas', {
    kind: 'adopt',
    volumes,
    snapshots,
    from: '',
    present,
    ...(appModelOf(record).usesSnapshotSets && { areReplicas: true }),
  });
  return { from: '', snapshots };
}

/** Returns the name of each volume's replica. */
function replicaSnapshotsOf(
  replicas: NodeSurvey['replicas'],
  volumes: readonly string[],
): Record<string, string> {
  return Object.fromEntries(
    volumes.flatMap((volume) => {
      const replica = replicas[volume];
      return replica ? [[volume, replica.snapshot]] : [];
    }),
  );
}
