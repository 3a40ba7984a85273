import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import { withRedactedMessage } from '../../docker/compose/settings/redact.ts';
import { withSourceCache } from '../../docker/compose/source-cache.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { ActionOptions } from './action.ts';
import { admitStep } from './admit.ts';
import { balanceStep } from './balance.ts';
import { clearStep } from './clear.ts';
import { commandStep } from './command.ts';
import { insideStep, scriptStep, startStep, stopStep } from './containers.ts';
import {
  acknowledgeStep,
  commitStep,
  fenceStep,
  holdStep,
  maintenanceStep,
  unlockStep,
} from './coordinator.ts';
import { copyStep } from './copy-mounts.ts';
import { createStep } from './create.ts';
import { convertStep, databasesStep } from './databases/steps.ts';
import { drainStep } from './drain.ts';
import { fetchStep } from './fetch.ts';
import { type BoundSteps, stepGroup } from './group.ts';
import { healthStep } from './health.ts';
import { addedAccessStep, grantedAccessStep } from './host-access.ts';
import { imageVolumesStep } from './image-volumes.ts';
import { buildStep, pruneStep, retainStep } from './images.ts';
import { importStep } from './import-volumes.ts';
import { inspectStep } from './inspect.ts';
import { type CoordinatorStepKind, type NodeStepKind, releaseLocationFields } from './kind.ts';
import { saveLastStateStep } from './last-state.ts';
import { haltStep, restartStep, resumeStep } from './lifecycle.ts';
import { linksStep, pauseClientsStep } from './links.ts';
import { takeBackStep } from './moved-writes.ts';
import { compareStep } from './partial/compare.ts';
import { detachStep, prepareStep } from './partial/prepare.ts';
import { baselineStep } from './readiness/baseline.ts';
import { fileConflictsStep, filesStep } from './release-files.ts';
import { renameFinishStep, renamePrepareStep } from './rename-node.ts';
import { renameSecretsStep } from './rename-secrets.ts';
import { renameVolumesStep } from './rename-volumes.ts';
import { adoptStep, cloneStep, restoreStep } from './restore.ts';
import { certificatesStep, checkStep, registerStep } from './routes.ts';
import { seedStep } from './seed.ts';
import { dropStep, expectStep, sendStep } from './send.ts';
import { keepStep, promoteStep, snapshotStep } from './snapshots.ts';
import { retireStep, standInStep, startFirstStep } from './start-first.ts';
import { surveyStep } from './survey.ts';
import { writesStep } from './writes.ts';

export const checkoutSteps = stepGroup(fetchStep, grantedAccessStep, addedAccessStep, inspectStep);
export const surveySteps = stepGroup(surveyStep, writesStep, fileConflictsStep);
export const imageSteps = stepGroup(buildStep, pruneStep, retainStep, imageVolumesStep, compareStep);
export const databaseSteps = stepGroup(databasesStep, convertStep);
export const containerSteps = stepGroup(
  stopStep,
  createStep,
  prepareStep,
  detachStep,
  startStep,
  startFirstStep,
  scriptStep,
  insideStep,
  commandStep,
  healthStep,
);
export const proxySteps = stepGroup(checkStep, baselineStep, drainStep, balanceStep, standInStep, retireStep);
export const lifecycleSteps = stepGroup(haltStep, resumeStep, restartStep);
export const certificateSteps = stepGroup(certificatesStep);
export const registrationSteps = stepGroup(registerStep);
export const linkSteps = stepGroup(linksStep, pauseClientsStep);
export const tenantSteps = stepGroup(admitStep);
export const volumeSteps = stepGroup(
  snapshotStep,
  keepStep,
  restoreStep,
  promoteStep,
  cloneStep,
  adoptStep,
  takeBackStep,
  importStep,
  seedStep,
  copyStep,
  filesStep,
  saveLastStateStep,
);
export const transferSteps = stepGroup(sendStep, expectStep, dropStep);
export const cleanupSteps = stepGroup(clearStep);
export const renameSteps = stepGroup(
  renameSecretsStep,
  renamePrepareStep,
  renameVolumesStep,
  renameFinishStep,
);

/** All step kinds. The last six run on the coordinator. */
export const stepKinds = [
  ...checkoutSteps.kinds,
  ...surveySteps.kinds,
  ...imageSteps.kinds,
  ...databaseSteps.kinds,
  ...containerSteps.kinds,
  ...proxySteps.kinds,
  ...lifecycleSteps.kinds,
  ...certificateSteps.kinds,
  ...registrationSteps.kinds,
  ...tenantSteps.kinds,
  ...linkSteps.kinds,
  ...volumeSteps.kinds,
  ...transferSteps.kinds,
  ...cleanupSteps.kinds,
  ...renameSteps.kinds,
  holdStep,
  maintenanceStep,
  fenceStep,
  unlockStep,
  commitStep,
  acknowledgeStep,
] as const;

const [first, ...others] = stepKinds;

export const actionSchema = z.discriminatedUnion('kind', [
  first.schema,
  ...others.map(({ schema }) => schema),
]);

const releaseLocationSchema = z.object(releaseLocationFields);

type Action = z.output<typeof actionSchema>;

const byName = new Map<string, unknown>(stepKinds.map((kind) => [kind.schema.shape.kind.value, kind]));

/** Returns the definition of an action's kind. */
export function stepKindOf({
  kind,
}: Pick<Action, 'kind'>): NodeStepKind<Action> | CoordinatorStepKind<Action> {
  // The lookup by name loses the link between a kind and the type of its action.
  return byName.get(kind) as NodeStepKind<Action> | CoordinatorStepKind<Action>;
}

const kindsWithContainers = new Set<unknown>(
  [databaseSteps, containerSteps, proxySteps, lifecycleSteps].flatMap(
    ({ kinds }): readonly unknown[] => kinds,
  ),
);

/** Returns whether a step starts, stops or probes the app's containers, and so needs them not frozen. */
export const usesContainers = (action: Action): boolean => kindsWithContainers.has(stepKindOf(action));

/** Runs and undoes actions on this node. */
export interface NodeActions {
  run(action: Action, options: ActionOptions): Promise<unknown>;
  undo(action: Action, result: unknown, options: ActionOptions): Promise<unknown>;
}

/** @throws CoveyError `internal` if a step kind that runs on nodes is missing from `groups` */
export function createActions(groups: readonly BoundSteps[]): NodeActions {
  const groupOf = new Map(groups.flatMap((group) => group.kinds.map((kind) => [kind, group] as const)));
  const unbound = stepKinds.find((kind) => kind.by === 'node' && !groupOf.has(kind));
  if (unbound)
    throw new CoveyError('internal', `The ${unbound.schema.shape.kind.value} step has no dependencies.`);
  const find = (action: Action): NodeStepKind<Action> => {
    const kind = stepKindOf(action);
    if (kind.by === 'node') return kind;
    throw new CoveyError('internal', `The ${action.kind} step must run on the coordinator, not on a node.`);
  };
  return {
    run: async (action, options) => {
      const kind = find(action);
      const { deps, redactorOf } = groupOf.get(kind) ?? {};
      const run = () =>
        withRedactedOutput(redactorOf, action, options, async (each) => kind.run(deps, action, each));
      return kind.loadsSource ? withSourceCache(JSON.stringify(options.mandate), run) : run();
    },
    undo: async (action, result, options) => {
      const kind = find(action);
      const { deps, redactorOf } = groupOf.get(kind) ?? {};
      return withRedactedOutput(redactorOf, action, options, async (each) =>
        kind.undo?.(deps, action, result, each),
      );
    },
  };
}

/**
 * Runs a step, and removes the values of its release's variables from its progress and its error.
 * Both quote the output of containers and scripts, and errors are stored in logs and the history.
 */
export async function withRedactedOutput(
  redactorOf: Compose['redactor'] | undefined,
  action: object,
  options: ActionOptions,
  run: (options: ActionOptions) => Promise<unknown>,
): Promise<unknown> {
  const { data: release } = releaseLocationSchema.safeParse(action);
  if (redactorOf === undefined || release === undefined) return run(options);
  const { signal, report } = options;
  // A release whose variables are lost must still stop. Its start fails with the same error.
  const redact = await redactorOf(release.folder, release.project, { signal }).catch((thrown) => {
    signal.throwIfAborted();
    report(`cannot hide the values of variables in the output: ${asCoveyError(thrown).message}`);
    return (text: string) => text;
  });
  try {
    return await run({ ...options, report: (detail, percent) => report(redact(detail), percent) });
  } catch (thrown) {
    throw withRedactedMessage(thrown, redact);
  }
}
