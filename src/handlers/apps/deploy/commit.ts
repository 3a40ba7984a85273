import { mayHaveNewClaims } from '../../../engine/claims/conflicts.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import type { ActionKind } from '../../../engine/plan.ts';
import { knownUnnamedVolumes } from '../../../engine/planner/deploy.ts';
import type { PlannedRelease } from './plan.ts';
import type { PlacedDeploy } from './stages.ts';

/** Describes what the engine writes in the commit, and what it checks again beforehand. */
export function recordUpdateFor(deploy: PlacedDeploy, { input, plan, record }: PlannedRelease): RecordUpdate {
  const { operation, old, records, live, course, viewer, owner, hasRun, releases } = deploy;
  const { takes, driver } = deploy.release;
  const stepOnMaster = (kind: ActionKind) =>
    plan.steps.find(({ node, action }) => action.kind === kind && node === record.master)?.id ?? '';
  return {
    record: { ...record, ...deploy.spec.recordFields?.(record, plan) },
    release: { releases, sources: plan.sources, survey: deploy.oldSurvey ?? deploy.survey },
    unnamed: { stepId: stepOnMaster('health'), known: knownUnnamedVolumes(input), driver },
    ...(owner &&
      takes &&
      !hasRun && {
        quota: { tenant: owner, isNewApp: old === undefined, deployId: operation.requestId, takes },
      }),
    // A failover cannot wait for a competing app to give way.
    ...(!course.isTakeover &&
      mayHaveNewClaims(record, old) && {
        claims: {
          stepId: stepOnMaster('check'),
          app: { name: operation.app, record },
          course,
          records,
          live,
          viewer,
        },
      }),
  };
}
