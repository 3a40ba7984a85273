import { posix } from 'node:path';
import { z } from 'zod';
import { originsSchema } from '../../app/origins.ts';
import { mountedTargetsOf } from '../../app/settings/data/anonymous-volumes.ts';
import { unmountedDataDirectory } from '../../app/settings/data/known-images.ts';
import { normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import { projectModelSchema } from '../../app/settings/model.ts';
import { appSettingsSchema } from '../../app/settings/settings.ts';
import { unpinRelease } from '../../docker/compose/release-files.ts';
import { readReleaseSettings, writeReleaseSettings } from '../../docker/compose/release-settings.ts';
import { CoveyError } from '../../lib/errors.ts';
import { imageIdsSchema } from '../results.ts';
import { type BuildDeps, pullOrBuild, removeBuildAliases } from './images.ts';
import { defineNodeStep, releaseLocationFields } from './kind.ts';

export const imageVolumesResult = z.object({
  /** Service -> image ID. */
  ids: imageIdsSchema,
  origins: originsSchema,
  /** The new value of `image_volumes` in the settings. */
  volumes: appSettingsSchema.shape.image_volumes,
});

/**
 * Pulls or builds the images of a release with settings before the plan is made, and adds the volumes
 * that they declare to the settings in the release directory. The plan's `build` step then retains
 * these images. Undo: removes the tags of the built images. Result: `imageVolumesResult`.
 */
export const imageVolumesStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('image-volumes'),
    ...releaseLocationFields,
    newest: z.boolean().optional(),
    /** Images by name that are used instead of pulled, if this node has them. Builds still run. */
    reuse: imageIdsSchema.optional(),
    /** Service -> the tag of the image that an import has sent. It is neither built nor pulled. */
    imported: z.record(z.string(), z.string()).optional(),
    /** The tenant who owns the app. */
    owner: z.string().optional(),
  }),
  beforePlan: true,
  loadsSource: true,
  run: async (deps: BuildDeps, action, options): Promise<z.output<typeof imageVolumesResult>> => {
    const { compose, engine } = deps;
    const { folder, project, owner } = action;
    const { signal } = options;
    const release = await readReleaseSettings(folder);
    if (release === undefined) throw new CoveyError('internal', `The release in ${folder} has no settings.`);
    await unpinRelease(folder);
    const declared = await compose.images(folder, project, { signal });
    const reused: Record<string, string> = {};
    for (const [service, { name, isBuilt }] of Object.entries(declared)) {
      const id = isBuilt ? undefined : action.reuse?.[name];
      if (id !== undefined && (await engine.imageId(id, { signal })) !== undefined) reused[service] = id;
    }
    for (const [service, name] of Object.entries(action.imported ?? {}))
      if (Object.hasOwn(declared, service))
        reused[service] = await importedImageId(deps, service, name, signal);
    const others = Object.keys(declared).filter((service) => !(service in reused));
    const { ids: fresh, origins } = await pullOrBuild(
      deps,
      action,
      { declared, others, tenant: owner },
      options,
    );
    const ids = { ...reused, ...fresh };
    const { services } = projectModelSchema.parse(await compose.config(folder, project, { signal }));
    const volumes = [...release.settings.image_volumes];
    for (const [service, id] of Object.entries(ids)) {
      const listed = volumes.filter((each) => each.service === service).map(({ target }) => target);
      const covered = [...mountedTargetsOf(services, service), ...listed];
      const targets = (await engine.imageVolumes(id, { signal })).map((target) =>
        normalizeMountPath(posix.join('/', target)),
      );
      // Some versions of a database's image declare no volume, but the summary has promised one.
      const { name = '', isBuilt } = declared[service] ?? {};
      const expected = isBuilt ? undefined : unmountedDataDirectory(name, [...covered, ...targets]);
      for (const target of new Set(expected === undefined ? targets : [...targets, expected]))
        if (!covered.includes(target)) volumes.push({ service, target });
    }
    await writeReleaseSettings(folder, {
      ...release,
      settings: { ...release.settings, image_volumes: volumes },
    });
    return { ids, origins, volumes };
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
    hint: 'Run the same `covey import` again, which sends the image.',
  });
}
