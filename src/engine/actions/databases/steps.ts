import { z } from 'zod';
import { databaseSchema } from '../../../app/databases/description.ts';
import type { Compose } from '../../../docker/compose/compose.ts';
import { removeHelperContainer } from '../../../docker/helper-container.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Faults } from '../../../lib/faults.ts';
import type { Problem } from '../../../lib/problem.ts';
import { warningDetailsSchema } from '../../../lib/warning-schema.ts';
import { readWarnings } from '../../../lib/warnings.ts';
import { imageIdsSchema } from '../../results.ts';
import type { NodeTenants } from '../admit.ts';
import { defineNodeStep, fillSnapshots, releaseLocationFields } from '../kind.ts';
import { stopContainers } from '../stop-containers.ts';
import { assertVolumesUnused, removeAddedVolumes, type VolumeDeps } from '../volume-undo.ts';
import { type ConversionSite, convertDatabase, findConversions, type LocalConversion } from './convert.ts';
import { removeWorkDirectory } from './data-directory.ts';
import { type DatabaseSite, helperNameOf, inspectDatabases } from './inspect.ts';

interface DatabaseDeps extends VolumeDeps {
  compose: Compose;
  tenants: Pick<NodeTenants, 'tenancy'>;
  faults: Faults;
}

/** The tenant who owns the app. */
const owner = z.string().optional();

async function liveSiteOf(
  { engine, store, tenants }: DatabaseDeps,
  action: { project: string; owner?: string | undefined },
  signal: AbortSignal,
): Promise<DatabaseSite> {
  const stored = await store.list();
  return {
    engine,
    project: action.project,
    tenant: action.owner === undefined ? undefined : await tenants.tenancy(action.owner, signal),
    directoryOf: async (volume) => (stored.includes(volume) ? store.volumePath(volume) : undefined),
    signal,
  };
}

export const databasesResult = z.array(databaseSchema);

/** Describes the databases of a release, and their data on this node. Result: `databasesResult`. */
export const databasesStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('databases'),
    ...releaseLocationFields,
    owner,
    /** See `DatabaseRelease`. */
    images: imageIdsSchema,
    except: imageIdsSchema.optional(),
  }),
  loadsSource: true,
  run: async (deps: DatabaseDeps, action, { signal }) => {
    const found = await inspectDatabases(await liveSiteOf(deps, action, signal), deps.compose, action);
    return found.map(({ description }) => description);
  },
  undo: null,
});

export const convertSchema = z.object({
  kind: z.literal('convert'),
  ...releaseLocationFields,
  owner,
  /** The directory of the previous release, and the IDs of its database images. */
  before: z.string(),
  images: imageIdsSchema,
  /** The services of the new release that the user has agreed to convert, and their present data. */
  databases: z.array(z.object({ service: z.string(), volume: z.string(), subpath: z.string() })),
  /** For a new preview, `before` is a release of this other app. All databases are converted. */
  original: z.object({ project: z.string(), copies: z.record(z.string(), z.string()) }).optional(),
  /** The replicated volumes that the step may create, and those that it may change. */
  newVolumes: z.array(z.string()),
  snapshotted: z.array(z.string()),
  /** The snapshots of those volumes. Filled in from the result of the step `from`, if that is set. */
  snapshots: z.record(z.string(), z.string()).optional(),
  from: z.string().optional(),
});
export type ConvertAction = z.output<typeof convertSchema>;

/**
 * Inspects both releases again, now that the new one is pinned, and returns the planned conversions.
 * Errors: `refused`, `conflict` if the node finds something else than the plan has.
 */
export async function findPlannedConversions(
  site: DatabaseSite,
  compose: Compose,
  { folder, project, before, images, databases, original }: ConvertAction,
): Promise<LocalConversion[]> {
  const running = { folder: before, project, images, ...original };
  const found = await findConversions(site, compose, { running, next: { folder, project, except: images } });
  if (original) return found;
  return databases.map(({ service }) => {
    const conversion = found.find(({ after }) => after.service === service);
    if (conversion) return conversion;
    throw new CoveyError(
      'conflict',
      `This node does not have the old image or the old data of service ${service}.`,
      {
        hint: 'Run the command again.',
      },
    );
  });
}

/**
 * Converts the data of PostgreSQL services for their images in the release `folder`. The app must be
 * stopped, and a `snapshot` step must have run, whose undo restores the data.
 *
 * Undo: removes the helper containers, the temporary files and the new volumes.
 */
export const convertStep = defineNodeStep({
  schema: convertSchema,
  fill: fillSnapshots,
  run: async (deps: DatabaseDeps, action, { signal, report }) => {
    const { databases, newVolumes, snapshotted, snapshots = {} } = action;
    const { store, compose, faults } = deps;
    const live = await liveSiteOf(deps, action, signal);
    const site: ConversionSite = {
      ...live,
      directoryOf: async (volume) => (snapshotted.includes(volume) ? live.directoryOf(volume) : undefined),
      provideVolume: async (volume) => {
        if (newVolumes.includes(volume)) await store.create(volume, { signal });
        else if (!snapshotted.includes(volume))
          throw new CoveyError('refused', `${volume} is not a replicated volume.`);
        return store.volumePath(volume);
      },
      onPhase: async (phase, detail) => {
        report(detail);
        await faults.reach(`convert:${phase}`, signal);
      },
    };
    const volumes = databases.map(({ volume }) => volume);
    await assertVolumesUnused(deps, volumes, signal);
    const warningDetails: Problem[] = [];
    try {
      for (const conversion of await findPlannedConversions(site, compose, action))
        warningDetails.push(...(await convertDatabase(site, conversion)));
    } catch (thrown) {
      // The undo would save the half-converted data, and offer it to the user. It repeats a failed restore.
      for (const [volume, snapshot] of Object.entries(snapshots).filter(([name]) => volumes.includes(name)))
        await store
          .restore(volume, snapshot, { keep: false })
          .catch((error) => report(asCoveyError(error).message));
      throw thrown;
    }
    return { warningDetails };
  },
  warnings: (result) => readWarnings(z.object({ warningDetails: warningDetailsSchema }).parse(result)),
  undo: async (deps, { project, databases, newVolumes }, _result, { signal, report }) => {
    const { engine, store } = deps;
    for (const role of ['old', 'new'] as const)
      await removeHelperContainer(engine, helperNameOf(project, role));
    // A restarted peer may have started them, and they must not change the paths that are removed.
    await stopContainers(engine, project, { signal, report });
    for (const { volume, subpath } of databases)
      if (await store.exists(volume)) await removeWorkDirectory(store.volumePath(volume), subpath);
    return removeAddedVolumes(deps, newVolumes, await engine.volumes({ signal }), signal, true);
  },
});
