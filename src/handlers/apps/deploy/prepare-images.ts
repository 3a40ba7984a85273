import { dirname } from 'node:path';
import { deployDirectory } from '../../../app/record.ts';
import { type AppSettings, hasSameImageInputs, isSameSettings } from '../../../app/settings/settings.ts';
import { imageVolumesResult } from '../../../engine/actions/image-volumes.ts';
import type { DeployInput } from '../../../engine/planner/deploy-input.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning, warningProgress } from '../../../lib/warnings.ts';
import { runningImages } from './plan.ts';
import { imageSelectionOf } from './selected-images.ts';
import type { PlacedDeploy } from './stages.ts';

/**
 * Returns the step that gets a release's images before the plan is made, or undefined if the settings
 * list the volumes of the images already, or the app has no settings.
 */
export function imageVolumesAction(deploy: PlacedDeploy) {
  const { operation, spec, settings, fetch, owner } = deploy;
  if (!settings || operation.dryRun || spec.target) return undefined;
  if (spec.images || runningImages(deploy)) return undefined;
  const reuse = imagesOfRunningCommit(deploy);
  return {
    kind: 'image-volumes',
    folder: fetch.folder,
    project: fetch.project,
    ...(spec.newest && { newest: true, selection: imageSelectionOf(deploy) }),
    ...(reuse && { reuse }),
    ...(!spec.newest && !settings.data_only && { policy: pullPolicyOf(deploy) }),
    ...(spec.importedImages && { imported: spec.importedImages }),
    ...(spec.otherTags && { otherTags: spec.otherTags }),
    ...(owner && { owner: owner.name }),
  } as const;
}

/**
 * Returns the running images by name if the commit stays the same. A new variable must not upgrade a
 * database whose tag has moved in the registry.
 */
function imagesOfRunningCommit(deploy: PlacedDeploy): Record<string, string> | undefined {
  const { spec, old } = deploy;
  if (!old || spec.newest || spec.commit !== old.commit || spec.master !== old.master) return undefined;
  return currentImages(deploy)?.ids;
}

const currentImages = ({ old, releases }: PlacedDeploy) =>
  old && releases.find(({ record }) => record.deploy_id === old.deploy_id)?.images;

function pullPolicyOf(deploy: PlacedDeploy) {
  const { operation, spec, old, settings, fetch } = deploy;
  const images = currentImages(deploy);
  const isSameCommit = spec.commit === old?.commit;
  const hasSameInputs = hasSameImageInputs(old?.settings, settings);
  const unchanged = isSameCommit && (hasSameInputs || old.master === spec.master) && images?.services;
  const before = unchanged && !hasSameInputs && deployDirectory(dirname(fetch.folder), operation.app, old);
  return {
    running: images?.ids ?? {},
    refresh: Boolean(spec.refresh) || !isSameCommit,
    ...(unchanged && { unchanged }),
    ...(before && { before }),
    // Only `Up` with a source creates an app whose settings have never run.
    ...(!images && (old || !spec.refresh) && { hasRunElsewhere: true }),
  };
}

/**
 * Pulls or builds the images on the master. If they declare further volumes, or replace other builds
 * than before, the release is admitted again with the new settings.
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
  const { volumes, prebuilt = [], warnings = [], ...prepared } = imageVolumesResult.parse(result);
  for (const warning of [...warnings, ...skippedBuildWarnings(deploy, prebuilt)])
    operation.emit(warningProgress(operation.app, warning));
  const next = settings && withImageFindings(settings, { image_volumes: volumes, prebuilt });
  if (isSameSettings(next, settings)) return { ...deploy, prepared };
  return { ...(await admitAgain({ ...deploy, settings: next })), prepared };
}

function withImageFindings(
  { prebuilt: _, ...settings }: AppSettings,
  { prebuilt, ...others }: Pick<AppSettings, 'image_volumes'> & { prebuilt: string[] },
): AppSettings {
  return { ...settings, ...others, ...(prebuilt.length > 0 && { prebuilt }) };
}

/** Warns whenever new source code is deployed that a service does not run. */
function skippedBuildWarnings(
  { old, commit, release }: PlacedDeploy,
  prebuilt: readonly string[],
): Problem[] {
  const isNew = (service: string) => commit !== old?.commit || !old.settings?.prebuilt?.includes(service);
  return (release.summary?.services ?? [])
    .filter(({ name }) => prebuilt.includes(name) && isNew(name))
    .map(({ name, image }) =>
      createWarning('build-skipped', {
        subject: name,
        message: `Service ${name} runs the existing image ${image}, as it would under Compose. It is not built, so changes to its source have no effect.`,
        fix: 'To build the service instead, set `pull_policy: build`.',
      }),
    );
}

export const IMAGE_VOLUMES_TITLE = 'pull and build the images';
