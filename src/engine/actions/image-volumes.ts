import { posix } from 'node:path';
import { z } from 'zod';
import { originsSchema } from '../../app/origins.ts';
import { mountedTargetsOf } from '../../app/settings/data/anonymous-volumes.ts';
import { unmountedDataDirectory } from '../../app/settings/data/known-images.ts';
import { normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import { optionalBuildsOf } from '../../app/settings/prebuilt-images.ts';
import { appSettingsSchema } from '../../app/settings/settings.ts';
import { unpinRelease } from '../../docker/compose/release-files.ts';
import { readReleaseSettings, writeReleaseSettings } from '../../docker/compose/release-settings.ts';
import { retainedImageName, splitImageName } from '../../docker/images/image-name.ts';
import { CoveyError } from '../../lib/errors.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { imageIdsSchema } from '../results.ts';
import { type BuildDeps, imageSelectionSchema, pullOrBuild, removeBuildAliases } from './images.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';
import { applyPullPolicies, pullPolicySchema } from './pull-policy.ts';

export const imageVolumesResult = z.object({
  /** Service -> image ID. */
  ids: imageIdsSchema,
  origins: originsSchema,
  /** The new value of `image_volumes` in the settings. */
  volumes: appSettingsSchema.shape.image_volumes,
  /** The new value of `prebuilt` in the settings. */
  prebuilt: appSettingsSchema.shape.prebuilt,
  warnings: warningDetailsSchema,
});

/**
 * Pulls or builds the images of a release with settings before the plan is made, and adds the volumes
 * that they declare and the skipped builds to the settings in the release directory. The plan's `build`
 * step then retains these images. Undo: removes the tags of the built images. Result:
 * `imageVolumesResult`.
 */
export const imageVolumesStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('image-volumes'),
    ...releaseLocationFields,
    newest: z.boolean().optional(),
    selection: imageSelectionSchema.optional(),
    /** Images by name that are used instead of pulled, if this node has them. Builds still run. */
    reuse: imageIdsSchema.optional(),
    /** Replaces `reuse`. Without it, every other image is pulled or built. */
    policy: pullPolicySchema.optional(),
    /** Service -> the tag of the image that an import has sent. It is neither built nor pulled. */
    imported: z.record(z.string(), z.string()).optional(),
    /** Service -> the name of its image with another tag, which is used instead. */
    otherTags: z.record(z.string(), z.string()).optional(),
    /** The tenant who owns the app. */
    owner: z.string().optional(),
  }),
  beforePlan: true,
  loadsSource: true,
  run: async (deps: BuildDeps, action, options): Promise<z.output<typeof imageVolumesResult>> => {
    const { compose, engine } = deps;
    const { folder, project, owner, policy } = action;
    const { signal } = options;
    const release = await readReleaseSettings(folder);
    if (release === undefined) throw new CoveyError('internal', `The release in ${folder} has no settings.`);
    await unpinRelease(folder);
    const { prebuilt: previous, ...undecided } = release.settings;
    // The decision about each optional build is made again, so the model must have all of them.
    const settings = policy ? undecided : release.settings;
    await writeReleaseSettings(folder, { ...release, settings });
    const model = await compose.config(folder, project, { signal });
    const { services } = model;
    const declared = await compose.images(folder, project, { signal });
    const reused: Record<string, string> = { ...action.selection?.kept };
    for (const [service, { name, isBuilt }] of Object.entries(declared)) {
      const id = isBuilt || policy ? undefined : action.reuse?.[name];
      if (id !== undefined && (await engine.imageId(id, { signal })) !== undefined) reused[service] = id;
    }
    for (const [service, name] of Object.entries(action.imported ?? {}))
      if (Object.hasOwn(declared, service))
        reused[service] = await importedImageId(deps, service, name, signal);
    for (const [service, name] of Object.entries(action.otherTags ?? {})) {
      assertOtherTag(service, Object.hasOwn(declared, service) ? declared[service] : undefined, name);
      reused[service] = await pullOtherTag(deps, name, owner, signal);
    }
    const needed = Object.entries(declared).filter(([service]) => !Object.hasOwn(reused, service));
    const facts = { app: release.app, folder, project, tenant: owner, declared: Object.fromEntries(needed) };
    const builds = { optionalBuilds: optionalBuildsOf(model), prebuilt: previous ?? [] };
    const found = policy && (await applyPullPolicies(deps, { ...policy, ...facts, ...builds }, options));
    const { builtBy = {}, warnings = [], prebuilt = previous ?? [] } = found ?? {};
    const others = Object.keys(facts.declared).filter((service) =>
      [found?.ids ?? {}, builtBy].every((done) => !Object.hasOwn(done, service)),
    );
    const fresh = await pullOrBuild(deps, action, { declared, others, tenant: owner }, options);
    const ids = { ...reused, ...found?.ids, ...fresh.ids };
    for (const [service, builder] of Object.entries(builtBy)) ids[service] = ids[builder] ?? '';
    const volumes = [...release.settings.image_volumes];
    for (const [service, id] of Object.entries(ids)) {
      const listed = volumes.filter((each) => each.service === service).map(({ target }) => target);
      const covered = [...mountedTargetsOf(services, service), ...listed];
      // An image that another node has sent may have another ID here.
      const localId = (await engine.imageId(retainedImageName(project, id), { signal })) ?? id;
      const targets = (await engine.imageVolumes(localId, { signal })).map((target) =>
        normalizeMountPath(posix.join('/', target)),
      );
      // Some versions of a database's image declare no volume, but the summary has promised one.
      const { name = '', isBuilt } = declared[service] ?? {};
      const isOwnImage = (isBuilt && !prebuilt.includes(service)) || Object.hasOwn(builtBy, service);
      const expected = isOwnImage ? undefined : unmountedDataDirectory(name, [...covered, ...targets]);
      for (const target of new Set(expected === undefined ? targets : [...targets, expected]))
        if (!covered.includes(target)) volumes.push({ service, target });
    }
    const decided = prebuilt.length > 0 && { prebuilt };
    await writeReleaseSettings(folder, {
      ...release,
      settings: { ...undecided, ...decided, image_volumes: volumes },
    });
    return { ids, origins: { ...found?.origins, ...fresh.origins }, volumes, prebuilt, warnings };
  },
  undo: ({ engine }, { project }, _result, { signal }) => removeBuildAliases(engine, project, signal),
});

/** @throws CoveyError `not-found` if this node has not received the image */
async function importedImageId(
  { engine, node }: BuildDeps,
  service: string,
  name: string,
  signal: AbortSignal,
): Promise<string> {
  const id = await engine.imageId(name, { signal });
  if (id !== undefined) return id;
  throw new CoveyError('not-found', `${node} has not received the imported image of service ${service}.`, {
    hint: 'Run the same `covey app import` again, which sends the image.',
  });
}

/** The policies have only admitted the repository in the compose file. Errors: `invalid`. */
function assertOtherTag(
  service: string,
  declared: { name: string; isBuilt: boolean } | undefined,
  name: string,
): void {
  const repositoryOf = (image: string) => splitImageName(image.replace(/@.*$/, '')).repo;
  const isTag = /^\w[\w.-]{0,127}$/.test(splitImageName(name).tag);
  if (declared && !declared.isBuilt && isTag && repositoryOf(declared.name) === repositoryOf(name)) return;
  throw new CoveyError('invalid', `${name} is not another tag of the image of service ${service}.`, {
    hint: 'To test another image or base image, change the project, and deploy it with `--rehearse`.',
  });
}

/** Returns the image's ID. */
async function pullOtherTag(
  { engine, registry, trackPull = (_names, pull) => pull() }: BuildDeps,
  name: string,
  owner: string | undefined,
  signal: AbortSignal,
): Promise<string> {
  await trackPull([name], () => registry.pull(name, owner, signal), signal);
  const id = await engine.imageId(name, { signal });
  if (id !== undefined) return id;
  throw new CoveyError('not-found', `Image ${name} was removed just after it was pulled.`, {
    hint: 'Try again.',
  });
}
