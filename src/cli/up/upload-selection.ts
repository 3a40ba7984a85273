import { readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import type { ProjectModel } from '../../app/compose/model.ts';
import { definingFilesOf } from '../../app/definition/defining-files.ts';
import { numericUserOf } from '../../app/settings/data/bind-mounts.ts';
import type { AppSettings } from '../../app/settings/settings.ts';
import type { SummaryPath } from '../../app/settings/summary.ts';
import { ifExists } from '../../lib/files.ts';
import type { DirectoryAnalysis } from './analyze.ts';
import type { DirectoryInVolume } from './local-data-changes.ts';
import { pathInRoot } from './project-directory.ts';
import { referencedPathsOf } from './referenced-paths.ts';
import type { WritableMount } from './upload/owners.ts';
import type { UploadPaths } from './upload/project-needs.ts';

/** The paths that an upload treats specially. All of them are relative to the root. */
export interface SelectedUploadPaths {
  /** The data directories that are not needed, because they fill no new volume. */
  omitted: string[];
  /** The directories that fill new volumes. */
  data: string[];
  required: string[];
  defining: string[];
  mounted: string[];
  writable: WritableMount[];
  /** The directories and the data files whose data is already in a replicated volume. */
  inVolumes: DirectoryInVolume[];
}

interface SelectionInput {
  root: string;
  settings: Pick<AppSettings, 'path' | 'files' | 'paths'>;
  /** The model, with the settings applied. */
  config: ProjectModel | undefined;
  paths: readonly SummaryPath[];
  app: StoredData | undefined;
}

/** The full names of an app's volumes, and its path settings. */
export interface StoredData {
  volumes: readonly string[];
  paths: readonly { path: string; use: string }[];
}

/** Whether the app already has the data of a path, so that the upload need not fill it. */
export const isStoredIn = (app: StoredData | undefined, { path, volume = '', part }: SummaryPath): boolean =>
  (part === undefined
    ? app?.volumes.includes(volume)
    : app?.paths.some((each) => each.path === path && each.use === 'data')) ?? false;

const VOLUME_PROTECTIONS: readonly string[] = ['replicated', 'per-node', 'cache'];

/**
 * Returns the paths for the upload of an analyzed directory.
 * @param app undefined for a new app
 */
export async function uploadPathsOf(
  root: string,
  { result, config, settings, variables }: DirectoryAnalysis,
  app: StoredData | undefined,
): Promise<Omit<SelectedUploadPaths, 'omitted'> & Pick<UploadPaths, 'omit' | 'envFiles'>> {
  const { omitted, ...selection } = selectUploadPaths({
    root,
    // `x-covey` may have overridden a stored path that was only inferred to be data.
    settings: { ...settings, paths: result.summary?.resolvedPaths ?? settings.paths },
    config,
    paths: result.summary?.paths ?? [],
    app,
  });
  const stored = (variables.changes.files ?? []).flatMap(({ path }) => path ?? []);
  const imported = variables.files.filter((file) => !stored.includes(file));
  return {
    ...selection,
    envFiles: { stored, imported },
    omit: [...variables.files, ...(await omitExceptNeeded(root, omitted, selection))],
  };
}

/** Leaves out each data directory, unless it fills a volume that does not exist yet. */
export function selectUploadPaths(input: SelectionInput): SelectedUploadPaths {
  const { root, settings, config, paths, app } = input;
  const inSource = (path: string): string[] => {
    const relative = pathInRoot(root, posix.resolve(root, settings.path, path));
    return relative === undefined ? [] : [relative];
  };
  // The project's own directory is always needed, even if it is also data.
  const directoryOf = ({ path }: { path: string }): string[] =>
    /^\.\.?\//.test(path)
      ? inSource(path).filter(
          (each) => pathInRoot(posix.join(root, each), posix.join(root, settings.path)) === undefined,
        )
      : [];
  const exists = (path: SummaryPath) => isStoredIn(app, path);
  const data = paths.flatMap((path) => (path.seed && !exists(path) ? [path.seed] : []));
  const stored = [
    ...paths.filter(({ protection }) => VOLUME_PROTECTIONS.includes(protection)),
    ...settings.paths.filter(({ use }) => use === 'data' || use === 'cache'),
  ]
    // A Dockerfile often names a data file, so it stays in the upload.
    .filter(({ file }) => file === undefined)
    .flatMap(directoryOf);
  const referenced = referencedPathsOf(config);
  const mounted = referenced.filter(({ kind }) => kind === 'mounted path');
  const defining = unique(definingFilesOf(config));
  return {
    defining,
    omitted: unique(stored.filter((path) => !data.includes(path))),
    data: unique(data),
    required: unique([
      ...referenced.flatMap(({ path }) => inSource(path)),
      ...settings.files.flatMap(inSource),
      ...defining,
    ]),
    mounted: unique(mounted.flatMap(({ path }) => inSource(path))),
    writable: writableMountsOf(config).flatMap((mount) =>
      inSource(mount.path).map((path) => ({ ...mount, path })),
    ),
    inVolumes: paths
      .filter(
        (path) => path.protection !== 'code' && exists(path) && app?.volumes.includes(path.volume ?? ''),
      )
      .flatMap((path) =>
        // A named volume that is bound to a directory has that directory only as its seed.
        (path.seed === undefined ? directoryOf(path) : [path.seed]).map((directory) => ({
          directory,
          volume: path.volume ?? '',
          mounts: path.mounts,
          ...(path.part && { part: path.part }),
          ...(path.file && { file: path.file }),
        })),
      ),
  };
}

/** Returns the writable bind mounts of a model, with absolute paths. */
function writableMountsOf(config: ProjectModel | undefined): WritableMount[] {
  const services = Object.values(config?.services ?? {});
  return services.flatMap((service) =>
    (service.volumes ?? []).flatMap(({ type, source, target, read_only: readOnly }) =>
      type === 'bind' && source && target && !readOnly
        ? [{ path: source, target, user: numericUserOf(service) }]
        : [],
    ),
  );
}

/**
 * Returns the paths to leave out so that, of each omitted directory, only the needed paths
 * are uploaded. An example is ./data/config.yml, if a service also mounts it on its own.
 */
export async function omitExceptNeeded(
  root: string,
  omitted: readonly string[],
  { required, data }: Pick<SelectedUploadPaths, 'required' | 'data'>,
): Promise<string[]> {
  const needed = [...required, ...data];
  const expand = async (path: string): Promise<string[]> => {
    if (needed.includes(path)) return [];
    if (!needed.some((each) => each.startsWith(`${path}/`))) return [path];
    const names = (await ifExists(readdir(posix.join(root, path)))) ?? [];
    return (await Promise.all(names.map((name) => expand(`${path}/${name}`)))).flat();
  };
  return (await Promise.all(omitted.map(expand))).flat();
}

const unique = (paths: readonly string[]): string[] => [...new Set(paths)];
