import { isDeepStrictEqual } from 'node:util';
import { imageVolumesResult } from '../../../engine/actions/image-volumes.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import { runningImages } from './plan.ts';
import type { PlacedDeploy } from './stages.ts';

/**
 * Returns the step that gets a release's images before the plan is made, or undefined if the settings
 * list the volumes of the images already, or the app has no settings.
 */
export function imageVolumesAction(deploy: PlacedDeploy) {
  const { operation, spec, settings, course, fetch, owner } = deploy;
  if (!settings || operation.dryRun || course.isRollback || course.isTakeover) return undefined;
  if (spec.images || runningImages(deploy)) return undefined;
  const reuse = imagesOfRunningCommit(deploy);
  return {
    kind: 'image-volumes',
    folder: fetch.folder,
    project: fetch.project,
    ...(spec.newest && { newest: true }),
    ...(reuse && { reuse }),
    ...(spec.importedImages && { imported: spec.importedImages }),
    ...(owner && { owner: owner.name }),
  } as const;
}

/**
 * Returns the running images by name if only the settings change. A new variable must not upgrade a
 * database whose tag has moved in the registry.
 */
function imagesOfRunningCommit({ spec, old, releases }: PlacedDeploy): Record<string, string> | undefined {
  if (!old || spec.newest || spec.commit !== old.commit || spec.master !== old.master) return undefined;
  return releases.find(({ record }) => record.deploy_id === old.deploy_id)?.images.ids;
}

/**
 * Pulls or builds the images on the master. If they declare further volumes, the release is admitted
 * again with those.
 */
export async function prepareImages(
  deploy: PlacedDeploy,
  action: NonNullable<ReturnType<typeof imageVolumesAction>>,
  admitAgain: (deploy: PlacedDeploy) => Promise<PlacedDeploy>,
): Promise<PlacedDeploy & Pick<DeployInput, 'prepared'>> {
  const { operation, spec, settings, owner } = deploy;
  if (owner) {
    const admit = { kind: 'admit', tenant: owner.name, grows: spec.data.from === 'volumes' } as const;
    await operation.prepare(spec.master, `check the limits of tenant ${owner.name}`, admit);
  }
  const result = await operation.prepare(spec.master, IMAGE_VOLUMES_TITLE, action);
  const { volumes, ...prepared } = imageVolumesResult.parse(result);
  if (!settings || isDeepStrictEqual(volumes, settings.image_volumes)) return { ...deploy, prepared };
  return {
    ...(await admitAgain({ ...deploy, settings: { ...settings, image_volumes: volumes } })),
    prepared,
  };
}

export const IMAGE_VOLUMES_TITLE = 'pull and build the images';
