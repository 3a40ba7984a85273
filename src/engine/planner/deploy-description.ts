// The parts of a deploy's plan that are shown to the user, apart from its steps.

import { anonymousVolumeWarnings } from '../../app/outside-resources.ts';
import { describeFailover } from '../../app/protection-goal.ts';
import { staysStoppedWarnings } from '../../app/stopped.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Plan, Step } from '../plan.ts';
import { balanceWarnings } from './balanced.ts';
import { conversionWarnings } from './conversion.ts';
import { copiedDataWarnings } from './copied-data.ts';
import { clientCertificateWarnings, slowStopWarnings, volumeInUseWarnings } from './cutover.ts';
import { dataPathWarnings } from './data-path-warnings.ts';
import type { DeployInput, DeployNotes } from './deploy-input.ts';
import { volumeDriverWarnings, withoutNamedMounts } from './driver-change.ts';
import { serviceChangesOf } from './partial.ts';
import type { Replacement } from './replacement.ts';
import { keptDataWarnings, restoresDataOnFailure } from './undo.ts';
import { deployPlanWarnings } from './warnings.ts';

export function describeDeploy(
  input: DeployInput,
  replacement: Replacement,
  steps: readonly Step[],
  notes: DeployNotes,
): Omit<Plan, 'steps'> {
  const { identity, record, release, data, target } = input;
  const { redact, review, expected } = notes;
  const { startFirst, startFirstCandidates } = replacement;
  const { master } = record;
  const old = input.existing?.record;
  const warnings = collectWarnings(input, replacement, steps, notes);
  return {
    app: identity.name,
    operation: target ? 'rollback' : 'deploy',
    ...(old &&
      old.master !== master && {
        purpose: data.from === 'replicas' ? 'failover' : 'move',
        newMaster: master,
      }),
    commit: record.commit,
    runningCommit: old?.commit,
    warnings: [...(redact ? warnings.map(redact) : warnings), ...(review?.warnings ?? [])],
    ...(target && { target: target.record.deploy_id ?? '', current: old?.deploy_id ?? '' }),
    ...(release.summary && {
      summary: {
        ...release.summary,
        master,
        slave: record.slave,
        failover: describeFailover(record),
        ...(review && { dns: review.dns, undecidedLabels: review.undecidedLabels }),
      },
    }),
    ...(input.comparison && {
      services: serviceChangesOf(input, startFirst?.services),
      restoresData: restoresDataOnFailure(steps),
    }),
    ...(startFirstCandidates && { startFirstCandidates }),
    ...(expected && { expected }),
  };
}

function collectWarnings(
  input: DeployInput,
  replacement: Replacement,
  steps: readonly Step[],
  { warnings = [], lastWarnings = [] }: DeployNotes,
): Problem[] {
  const { identity, record, release, survey, oldSurvey = survey, writes } = input;
  const old = input.existing?.record;
  const isServedByOtherNodes = replacement.kind === 'several-nodes' && replacement.roles.skipsHold;
  return [
    ...(writes?.warning ? [writes.warning] : []),
    ...conversionWarnings(input),
    ...staysStoppedWarnings({ name: identity.name, record }, old),
    ...deployPlanWarnings(input),
    ...volumeDriverWarnings(input),
    ...dataPathWarnings(input),
    ...copiedDataWarnings(input),
    ...(isServedByOtherNodes ? [] : slowStopWarnings(steps, oldSurvey)),
    ...(old ? clientCertificateWarnings(steps, { old, next: record }) : []),
    ...balanceWarnings(input),
    ...startFirstWarnings(input, replacement),
    ...(replacement.kind === 'some-services' ? keptDataWarnings(input, steps) : []),
    ...volumeInUseWarnings(steps, survey),
    ...warnings,
    ...anonymousVolumeWarnings(knownUnnamedVolumes(input), release.driver),
    ...lastWarnings,
  ];
}

/** Explains why a deploy is not start-first although a label requests it. */
function startFirstWarnings(
  { release: { swap } }: DeployInput,
  { kind, startFirstObstacle }: Replacement,
): Problem[] {
  if (!swap?.asked || startFirstObstacle === undefined) return [];
  const effect = kind === 'some-services' ? 'The changed services are stopped' : 'The app is stopped';
  const message = `${effect} for this deploy. Start-first is not possible for ${swap.services.join(', ')}, because ${startFirstObstacle}.`;
  return [createWarning('start-first-unavailable', { message })];
}

/** Returns the anonymous volumes of the running release that stay anonymous, as `service:/path`. */
export function knownUnnamedVolumes({
  data,
  existing,
  oldSurvey,
  survey,
  release,
}: DeployInput): readonly string[] {
  const unnamed = (data.from === 'replicas' ? existing?.record : (oldSurvey ?? survey))?.unnamed ?? [];
  return withoutNamedMounts(unnamed, release);
}
