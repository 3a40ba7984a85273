import { listNames } from '../../../app/changes/model-changes.ts';
import { comparisonSchema, type ReleaseComparison } from '../../../app/changes/service-change.ts';
import { userSettingsOf } from '../../../app/model.ts';
import { deployDirectory } from '../../../app/record.ts';
import { isAppStopped, stoppedServicesOf } from '../../../app/stopped.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { findFullRestartReason } from '../../../engine/planner/replacement-rules.ts';
import { findSecretChanges } from '../../secrets/index.ts';
import type { DeployDeps, PlacedDeploy } from './stages.ts';

/**
 * Finds out which services a deploy has to replace. Returns undefined unless an app with settings gets
 * a new release on its master, and is running before and after.
 */
export async function compareWithRunning(
  deps: DeployDeps,
  deploy: PlacedDeploy,
  input: DeployInput,
): Promise<ReleaseComparison | undefined> {
  const { operation, spec, old, record, release } = deploy;
  if (!old || old.master !== record.master) return undefined;
  if ([old, record].some((each) => !userSettingsOf(each) || isAppStopped(each))) return undefined;
  const restartsAll = findFullRestartReason(input);
  if (restartsAll !== undefined) return { restartsAll };
  const { name, project } = spec.identity;
  const secrets = await findSecretChanges(deps.vault, release, { app: name, old }, operation.signal);
  const images = targetImagesOf(input);
  const reasonsOf = (service: string): string[] => {
    if (spec.forceRecreate) return ['requested with --force-recreate'];
    const names = secrets.changed.flatMap((each) => (each.services.includes(service) ? [each.name] : []));
    // A dry run gets no images, but the node can predict a build from its files.
    const mayGetImage = !Object.hasOwn(images, service) && (!operation.dryRun || spec.newest);
    return [
      ...(mayGetImage ? ['its image is pulled or built again'] : []),
      ...(names.length > 0 ? [`secret changed (${listNames(names)})`] : []),
    ];
  };
  const result = await operation.prepare(record.master, 'find the changed services', {
    kind: 'compare',
    folder: input.releaseDir,
    project,
    before: deployDirectory(deps.deployRoot, name, old),
    containers: record.ct,
    images,
    reasons: Object.fromEntries(Object.keys(record.ct).map((service) => [service, reasonsOf(service)])),
    unsetVariables: secrets.unset,
    stopped: stoppedServicesOf(record),
    ...(record.owner && { owner: record.owner }),
  });
  return comparisonSchema.parse(result);
}

/** Returns the IDs under which the new image of each service is known, if it is decided yet. */
function targetImagesOf({
  record,
  prepared,
  images,
  releases,
  survey,
}: DeployInput): Record<string, string[]> {
  const current = releases.find(({ ended }) => ended === null)?.images.services ?? {};
  const reused = images?.areLost ? undefined : images;
  const entries = Object.keys(record.ct).flatMap((service) => {
    const id = prepared?.ids[service] ?? reused?.services?.[service];
    if (id === undefined) return [];
    // A container reports the ID on its node, which may differ from that of its release.
    const local = survey.containers.flatMap((each) => (each.service === service && each.imageId) || []);
    return [[service, id === current[service] ? [id, ...local] : [id]]];
  });
  return Object.fromEntries(entries);
}
