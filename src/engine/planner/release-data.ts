import { type AppRecord, deploymentOf } from '../../app/record.ts';
import type { Survey } from '../actions/survey.ts';
import { type ReleaseSources, registerAction, type Steps } from '../plan.ts';
import { addCutover, isStoppedLast } from './balanced.ts';
import type { DeployInput, ReleaseData } from './deploy-input.ts';
import { addHidingVolumeRemoval, addImport } from './driver-change.ts';
import { addCertificates } from './release-steps.ts';
import { addRestore } from './restore.ts';
import { MOST_ROUNDS } from './rounds.ts';
import type { Choice } from './snapshot-choice.ts';

/** The volumes that are not on the release's master now, but come along, or back. */
export function arrivingVolumes({ existing, record, data, spared = [] }: DeployInput): string[] {
  if (data.from === 'snapshots') return data.choices.map(({ volume }) => volume);
  if (!existing || existing.record.master === record.master) return [];
  // A replica is a copy, which takes nothing from the other app.
  const had = [...existing.record.volumes, ...(data.from === 'replicas' ? spared : [])];
  return had.filter((volume) => record.volumes.includes(volume));
}

/** Ends the release before, and puts the data in place. Tells what the former's volumes held. */
export function addData(steps: Steps, input: DeployInput): ReleaseSources['data'] {
  const { existing, record, data } = input;
  if (!existing) {
    addImport(steps, input);
    if (data.from === 'snapshots') addComingBack(steps, input, data.choices);
    return { from: '', snapshots: {} };
  }
  if (data.from === 'replicas') return addReplicas(steps, input, data);
  const old = existing.record;
  const from = old.master === record.master ? addStaying(steps, input, old) : addMoving(steps, input, old);
  return { from, snapshots: {} };
}

/** The data of an app that is gone: what lies in its place is put aside as that is replaced. */
function addComingBack(steps: Steps, input: DeployInput, choices: readonly Choice[]): void {
  const { identity, record, survey } = input;
  if (choices.length === 0) return;
  const about = { master: record.master, project: identity.project, survey, from: '' };
  addRestore(steps, { ...about, title: "restore the app's volumes" }, choices);
}

/** Requests wait, or other nodes answer them; then it is stopped, if it does not go on for now. */
function addStop(steps: Steps, input: DeployInput, old: AppRecord): void {
  const { identity, survey, oldSurvey = survey, inMaintenance } = input;
  const { name, project } = identity;
  addCutover(steps, input, { old, survey: oldSurvey, nextSurvey: survey, inMaintenance });
  if (isStoppedLast(input)) return;
  const { images, running } = oldSurvey;
  const place = deploymentOf(input.root, name, project, old);
  steps.add(old.master, 'stop the containers', { kind: 'stop', ...place, images, running });
}

/** The volumes stay. What they hold is kept first, for an undo or a rollback. Gives that step. */
function addStaying(steps: Steps, input: DeployInput, old: AppRecord): string {
  const { identity, record, data, survey, ofBoth = [] } = input;
  const { master } = record;
  const { project } = identity;
  addStop(steps, input, old);
  addImport(steps, input);
  const all = [...new Set([...old.volumes, ...record.volumes])];
  const shared = all.filter((volume) => ofBoth.includes(volume));
  // Another app writes to them meanwhile: a snapshot is kept for people, and no undo puts it back.
  if (shared.length > 0)
    steps.add(master, 'take a snapshot of each shared volume', { kind: 'keep', volumes: shared });
  const volumes = all.filter((volume) => !ofBoth.includes(volume));
  if (volumes.length === 0) return '';
  const from = steps.add(master, 'take a snapshot of each volume', { kind: 'snapshot', volumes, project });
  if (data.from !== 'snapshots' || data.choices.length === 0) return from;
  const title = 'restore the data of the target release';
  addRestore(steps, { master, project, survey, title, from }, data.choices);
  return from;
}

/** The volumes go to the new master, most before the stop. Gives the step that sends the rest. */
function addMoving(steps: Steps, input: DeployInput, old: AppRecord): string {
  const { identity, record, survey } = input;
  const { name, project } = identity;
  const { master: from } = old;
  const { master: to } = record;
  const volumes = arrivingVolumes(input);
  const send = { kind: 'send', volumes, to, rounds: 1 } as const;
  let copy = '';
  let rest = '';
  if (volumes.length > 0) {
    const first = { ...send, rounds: MOST_ROUNDS };
    copy = steps.add(from, `send the volumes to ${to} while the app runs`, first, 'first');
  }
  const isCreated = addCreate(steps, input, { volumes, from: copy });
  addCertificates(steps, input, { node: to, from });
  addStop(steps, input, old);
  if (volumes.length > 0) {
    rest = steps.add(from, `send the remaining changes to ${to}`, send);
    const present = survey.volumes.filter((volume) => volumes.includes(volume));
    const adopt = { kind: 'adopt', volumes, snapshots: {}, from: rest, present } as const;
    steps.add(to, 'activate the received volumes', { ...adopt, ...(isCreated && { project }) });
  }
  steps.add(from, 'deregister the Consul health checks', registerAction(name, undefined, old));
  return rest;
}

/**
 * The new master makes the containers while the old release runs, on what `from` has sent. Not
 * where it has anything of the app: that may be data, or run. Whether it is planned.
 */
function addCreate(
  steps: Steps,
  { identity, folder, record, release, survey, update }: DeployInput,
  { volumes, from }: { volumes: string[]; from: string },
): boolean {
  if (!survey.creates || survey.volumes.length > 0) return false;
  const all = release.volumes.map(({ full }) => full);
  steps.add(record.master, 'create the containers', {
    kind: 'create',
    folder,
    project: identity.project,
    volumes,
    snapshots: {},
    from,
    newVolumes: all.filter((full) => !volumes.includes(full)),
    // A tenant's runs when all is there.
    scripted: update && release.hasUpdateScript && !record.owner,
  });
  return true;
}

/** The old master is out of reach: nothing is stopped, and the volumes are its replicas. */
function addReplicas(
  steps: Steps,
  input: DeployInput,
  { fence }: Extract<ReleaseData, { from: 'replicas' }>,
): ReleaseSources['data'] {
  const { record, survey } = input;
  const { master } = record;
  // Nothing of the app may run here before.
  if (fence) steps.add(master, `revoke the lease of ${fence.holder}`, fence);
  const volumes = arrivingVolumes(input);
  if (volumes.length === 0) return { from: '', snapshots: {} };
  const removed = addHidingVolumeRemoval(steps, input);
  const present = survey.volumes.filter((volume) => volumes.includes(volume) && !removed.includes(volume));
  const snapshots = snapshotsOf(survey.replicas, volumes);
  steps.add(master, 'restore the volumes from the replicas', {
    kind: 'adopt',
    volumes,
    snapshots,
    from: '',
    present,
  });
  return { from: '', snapshots };
}

/** Volume -> snapshot. */
function snapshotsOf(replicas: Survey['replicas'], volumes: readonly string[]): Record<string, string> {
  return Object.fromEntries(
    volumes.flatMap((volume) => {
      const replica = replicas[volume];
      return replica ? [[volume, replica.snapshot]] : [];
    }),
  );
}
