import { externalVolumes } from '../../app/claims.ts';
import { clearScopeOf } from '../../app/plain-project.ts';
import { deploymentOf } from '../../app/record.ts';
import { onlyRunningField } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { createPlanBuilder, type Plan, registerAction } from '../plan.ts';
import { notCleanedWarning } from './warnings.ts';

export interface DestroyInput {
  coordinator: string;
  root: string;
  project: string;
  existing: ExistingRecord;
  /** Volumes that other apps also declare as their own. They are not removed. */
  protectedVolumes?: readonly string[];
  live: readonly string[];
  /** The app's current state on the master, or null if the master is lost and takes no part. */
  survey: NodeSurvey | null;
}

/**
 * Plans to stop the app, delete its record, and clean up every live node. Snapshots are retained,
 * except those of a preview.
 */
export function planDestroy(input: DestroyInput): Plan {
  const { project, existing, survey, protectedVolumes = [] } = input;
  const { name, record } = existing;
  const retained = [...protectedVolumes, ...externalVolumes(record)];
  const steps = createPlanBuilder(input.coordinator);
  if (survey !== null) {
    const { images, running } = survey;
    const deployment = deploymentOf(input.root, name, project, record);
    steps.add(record.master, 'stop the containers', {
      kind: 'stop',
      ...deployment,
      images,
      running,
      ...onlyRunningField(record),
    });
    steps.add(record.master, 'deregister the Consul health checks', registerAction(name, undefined, record));
  }
  steps.commit("remove the app's record from Consul");
  for (const node of [...input.live].sort())
    steps.add(node, 'remove the containers, volumes and directories', {
      kind: 'clear',
      folder: '',
      project,
      name,
      everything: true,
      // After a reboot, Docker no longer knows which project a volume of covey's driver belongs to.
      volumes: [...record.volumes, ...(record.balanced?.volumes ?? [])],
      leftTo: '',
      past: [],
      // An older record does not list its external volumes, which may have names like anonymous
      // ones.
      ...(record.outside && { unnamed: true }),
      ...(retained.length > 0 && { spared: retained }),
      ...clearScopeOf(record),
      ...(record.trial ? { discardsSince: record.created_at ?? 0 } : { isFinal: true }),
    });
  // Any node may have images, since a node that was down when its role ended has not removed them.
  for (const node of [...input.live].sort())
    steps.add(node, "remove the app's images", { kind: 'prune', project, keep: [], everything: true });
  const missing = [record.master, record.slave].flatMap((node) =>
    node && !input.live.includes(node) ? [node] : [],
  );
  return {
    app: name,
    operation: 'destroy',
    steps: steps.list,
    warnings: [
      ...previewWarnings(existing, retained),
      ...deletionWarnings(input, retained),
      ...remainingSnapshotWarnings(existing),
      ...missing.map((node) => notCleanedWarning(node, name)),
    ],
  };
}

function previewWarnings({ record }: ExistingRecord, protectedVolumes: readonly string[]): Problem[] {
  return (record.trial ? record.volumes : [])
    .filter((volume) => !protectedVolumes.includes(volume))
    .map((volume) =>
      createWarning('volume-deleted', {
        volume,
        message: `Volume ${volume} belongs to a preview, so it is deleted with its snapshots.`,
        fix: 'Copy any data that you still need before you destroy the app.',
      }),
    );
}

function remainingSnapshotWarnings({ name, record }: ExistingRecord): Problem[] {
  if (record.trial || record.volumes.length === 0) return [];
  return [
    createWarning('safety-snapshot', {
      message: `The snapshots of ${name} stay on the nodes, including the last state of each replicated volume.`,
      fix: `To delete them afterwards, run \`covey snapshot remove ${name} --all\`.`,
    }),
  ];
}

/** Warns of the volumes outside the BTRFS store. Only volumes in the store leave a snapshot. */
function deletionWarnings(
  { existing: { record }, survey }: DestroyInput,
  protectedVolumes: readonly string[],
): Problem[] {
  // Without the master, only the other nodes of a multi-node app have volumes to delete.
  if (survey === null && !record.balanced) return [];
  const deleted = (description: string, object: Pick<Problem, 'volume' | 'subject'> = {}) =>
    createWarning('volume-deleted', {
      ...object,
      message: `${description} is deleted without a snapshot.`,
      fix: 'Copy any data that you still need before you destroy the app.',
    });
  // An older record does not list these volumes.
  if (!record.outside) return [deleted('Any volume of the app that is not replicated')];
  const inStore = record.balanced?.volumes ?? [];
  const declared = record.outside.volumes.filter((volume) => !inStore.includes(volume));
  const volumes = new Set([...declared, ...Object.keys(survey?.outsideStore ?? {})]);
  return [
    ...[...volumes]
      .filter((volume) => !protectedVolumes.includes(volume))
      .map((volume) => deleted(`Volume ${volume} is not replicated, so it`, { volume })),
    ...(survey?.unnamed ?? record.unnamed ?? []).map((subject) =>
      deleted(`The anonymous volume at ${subject}`, { subject }),
    ),
  ];
}
