import { createHash } from 'node:crypto';
import { externalVolumes } from '../../app/claims.ts';
import { projectOf } from '../../app/identity.ts';
import { clearScopeOf } from '../../app/plain-project.ts';
import { pushedNamesOfRenamed } from '../../app/pushed.ts';
import { type AppRecord, deployDirectory, deploymentOf } from '../../app/record.ts';
import { releaseImageIds } from '../../app/releases.ts';
import { type NameChange, renamedVolume } from '../../app/rename.ts';
import { onlyRunningField } from '../../app/stopped.ts';
import { retainedImageName } from '../../docker/images/image-name.ts';
import type { Problem } from '../../lib/problem.ts';
import type { RenameVolumesAction } from '../actions/rename-volumes.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { createPlanBuilder, type Plan, type PlanBuilder, registerAction, type Step } from '../plan.ts';
import { addHold, clientCertificateWarnings, slowStopWarnings } from './cutover.ts';
import { planDeploy } from './deploy.ts';
import type { DeployInput } from './deploy-input.ts';
import { runningImagesOf } from './release-steps.ts';

/** The input from which a rename is planned. */
export interface RenameInput {
  rename: NameChange;
  /** The record under the current name. */
  old: AppRecord;
  /** The app's state on the master under its current name, with its mounts. */
  survey: NodeSurvey;
  /** The nodes that take part, including the master and the slave. */
  nodes: readonly string[];
  /** A first deploy of the running release under the new name, whose volumes exist already. */
  deploy: DeployInput;
  /** Warnings from the caller's own checks. */
  warnings: readonly Problem[];
}

/**
 * Plans a rename: the first deploy of the new name, with a copy of the stopped app's volumes before
 * the start, and the removal of the old name after the commit.
 */
export function planRename(input: RenameInput): Plan {
  const { rename, old, survey, nodes, deploy } = input;
  const planned = planDeploy(deploy).steps.map((step) => asRenameStep(step, input));
  const indexAfter = (kind: Step['action']['kind']) =>
    planned.findIndex(({ action }) => action.kind === kind) + 1;
  const pushed = pushedNamesOfRenamed(rename, old.repo_url);

  const preparation = createPlanBuilder(deploy.coordinator);
  for (const node of nodes)
    preparation.add(node, `tag the images for ${rename.to}`, { kind: 'rename-prepare', ...rename, pushed });
  const handover = createPlanBuilder(deploy.coordinator);
  const copied = addHandover(handover, input);
  const cleanup = createPlanBuilder(deploy.coordinator);
  addOldNameRemoval(cleanup, input, { copied, pushed });

  const steps = [
    ...preparation.list,
    ...planned.slice(0, indexAfter('check')),
    ...handover.list,
    ...planned.slice(indexAfter('check'), indexAfter('acknowledge')),
    ...cleanup.list.map((step) => ({ ...step, afterCommit: true })),
    ...planned.slice(indexAfter('acknowledge')),
  ];
  return {
    app: rename.from,
    operation: 'rename',
    steps,
    warnings: [
      ...(deploy.writes?.warning ? [deploy.writes.warning] : []),
      ...slowStopWarnings(steps, survey),
      ...clientCertificateWarnings(steps, { old, next: deploy.record }),
      ...input.warnings,
    ],
  };
}

/** Adapts a step of a first deploy to an app that exists under another name. */
function asRenameStep(step: Step, { rename, old, survey, deploy }: RenameInput): Step {
  const { action } = step;
  switch (action.kind) {
    case 'fetch': {
      // A node sends only the releases of the app whose lock the operation is fenced by.
      const release = deployDirectory('', rename.from, old).slice(1);
      return { ...step, action: { ...action, release } };
    }
    case 'build':
      return step.afterCommit ? step : { ...step, action: { ...action, giverOnly: true } };
    case 'check':
      // The routes replace those of the current name, which has the same ports.
      return { ...step, action: { ...action, name: rename.from } };
    case 'start':
      // The undo of `rename-volumes` removes the volumes, and leaves no snapshot under the new name.
      return { ...step, action: { ...action, newVolumes: [] } };
    case 'health':
      return { ...step, action: { ...action, known: runningImagesOf(survey) } };
    case 'commit':
      return { ...step, title: `record the app as ${deploy.identity.name} in Consul` };
    default:
      return step;
  }
}

/** Adds the steps that stop the app and copy its volumes. Returns the volumes that are copied. */
function addHandover(steps: PlanBuilder, input: RenameInput): string[] {
  const { rename, old, survey, deploy } = input;
  const { master } = old;
  const project = projectOf(rename.from);
  const { record: next, inMaintenance } = deploy;
  addHold(steps, { project, old, next, survey, nextSurvey: survey, inMaintenance });
  const { images, running, outsideStore = {} } = survey;
  const deployment = deploymentOf(deploy.root, rename.from, project, old);
  const stop = { kind: 'stop', ...deployment, images, running, ...onlyRunningField(old) } as const;
  steps.add(master, 'stop the containers', stop);

  // A volume with a fixed name is used in place, so the undo needs its snapshot too.
  const inStore = survey.volumes.filter((volume) => !(volume in outsideStore));
  const snapshotStep =
    inStore.length === 0
      ? ''
      : steps.add(master, 'take a snapshot of each volume', { kind: 'snapshot', volumes: inStore, project });
  const isRenamed = (volume: string) => renamedVolume(rename, volume) !== volume;
  const stored = inStore.filter(isRenamed);
  const named = survey.volumes.filter((volume) => isRenamed(volume) && outsideStore[volume]?.isPlain);
  const { copies, placeholders } = anonymousVolumeCopies(input);
  const local = {
    ...Object.fromEntries(named.map((name) => [name, renamedVolume(rename, name)])),
    ...copies,
  };
  const [anyImage = ''] = deploy.images ? releaseImageIds(deploy.images) : [];
  steps.add(master, 'copy the volumes to their new names', {
    kind: 'rename-volumes',
    ...rename,
    stored,
    snapshots: {},
    snapshotStep,
    local,
    image: retainedImageName(project, anyImage),
    placeholders,
    fixedNames: survey.containers
      .filter(({ name }) => Object.values(next.ct).includes(name))
      .map(({ id, name }) => ({ id, name })),
    original: { folder: deployment.folder, ...onlyRunningField(old) },
  });
  steps.add(
    master,
    `deregister the Consul health checks of ${rename.from}`,
    registerAction(rename.from, undefined, old),
    'old',
  );
  return [...stored, ...Object.keys(local)];
}

/** Returns the names of the copies of anonymous volumes, and the containers that refer to them. */
function anonymousVolumeCopies({ survey, deploy }: RenameInput): {
  copies: Record<string, string>;
  placeholders: RenameVolumesAction['placeholders'];
} {
  const copies: Record<string, string> = {};
  const placeholders = (survey.mounted ?? []).flatMap(({ service, number, imageId, mounts }) => {
    const volumes = mounts
      .filter(({ isAnonymous }) => isAnonymous)
      .map(({ source, target }) => {
        // An anonymous volume is recognized by its 64 hex digits.
        const name = createHash('sha256').update(`${deploy.record.deploy_id} ${source}`).digest('hex');
        copies[source] = name;
        return { name, target };
      });
    return volumes.length === 0 ? [] : [{ service, number, image: imageId, volumes }];
  });
  return { copies, placeholders };
}

function addOldNameRemoval(
  steps: PlanBuilder,
  { rename, old, nodes, deploy }: RenameInput,
  { copied, pushed }: { copied: string[]; pushed: Record<string, string> },
): void {
  const { master, slave, owner } = old;
  const retained = [
    ...deploy.release.volumes.map(({ full }) => full),
    ...externalVolumes(old),
    ...(deploy.protectedVolumes ?? []),
  ];
  // The slave comes first, because a failover needs its snapshots under the new name.
  for (const node of new Set([slave ?? master, master, ...nodes]))
    steps.add(node, `rename the snapshots, and remove what remains of ${rename.from}`, {
      kind: 'rename-finish',
      ...rename,
      pushed,
      copied: node === master ? copied : [],
      spared: retained,
      ...clearScopeOf(old),
    });
  steps.add(master, `remove the secrets of ${rename.from}`, {
    kind: 'rename-secrets',
    ...rename,
    ...(owner && { owner }),
    removesOriginals: true,
  });
}
