import { readdir, readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { changeSettings } from '../../app/settings/change.ts';
import { type CoveyExtension, parseCoveyExtension } from '../../app/settings/extension.ts';
import { appNameFrom } from '../../app/settings/name.ts';
import { loadToolEnvironment } from '../../config/cli-environment.ts';
import { defaultDriver } from '../../config/schema.ts';
import { readProjectVariables } from '../../docker/compose/env-files.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { ifExists } from '../../lib/files.ts';
import { explainMissingCompose, loadLocalModel } from '../apps/check-model.ts';
import { COMPOSE_FILE } from '../apps/ignored-files.ts';
import { readExportMarker } from '../export/marker.ts';
import type { ProjectFlags, SettingsFlags } from './flags.ts';
import {
  findSourceDirectory,
  type SourceDirectory,
  selectProject,
  withRelativePaths,
} from './project-directory.ts';

/** A directory to deploy, with the flags of the command. */
export interface DirectoryToDeploy extends SourceDirectory {
  /** `path` is relative to the root, and each file is relative to `path` or else the root. */
  flags: SettingsFlags & { yes?: boolean; set?: string[] };
  extension: CoveyExtension;
  /** True if `covey app export` has written the directory. */
  isExport?: boolean;
}

/** Errors: `not-found` for a missing directory, and `invalid` for a flag. */
export async function openSource(
  argument: string | undefined,
  typed: DirectoryToDeploy['flags'],
  signal: AbortSignal,
): Promise<DirectoryToDeploy> {
  const directory = await findSourceDirectory(argument, typed);
  // An export also has a compose file for a machine without covey.
  const exported = typed.file || typed.path ? undefined : await readExportMarker(directory.root);
  if (exported?.isComplete === false)
    throw new CoveyError('refused', `The export in ${directory.root} is incomplete.`, {
      hint: 'Run the same `covey app export APP DIR` again.',
    });
  const selected = exported ? { ...typed, path: exported.path, file: exported.files } : typed;
  const flags = await withRelativePaths(selected, directory.root);
  const extension = await readCoveyExtension(directory.root, flags, signal);
  return { ...directory, flags, extension, ...(exported && { isExport: true }) };
}

/** Errors: `invalid` if the directory's name is needed and does not yield a name. */
export const defaultAppName = ({ flags, extension, named }: DirectoryToDeploy): string =>
  flags.name ?? extension.name ?? appNameFrom(named);

/**
 * Returns `x-covey` before the app's name and its stored settings are known. It is empty if the
 * project is invalid, which the analysis reports later.
 */
export async function readCoveyExtension(
  root: string,
  flags: ProjectFlags,
  signal: AbortSignal,
): Promise<CoveyExtension> {
  const settings = changeSettings(undefined, { project: selectProject(flags, undefined) });
  if (!(await mayHaveExtension(join(root, settings.path), settings.files))) return {};
  try {
    const local = {
      release: { app: 'app', settings },
      variables: await readProjectVariables(root, settings, signal, loadToolEnvironment()),
    };
    const project = { dir: root, project: 'app', driver: defaultDriver, local, ignored: [], signal };
    return parseCoveyExtension(Object(await loadLocalModel(project, {}))['x-covey']).extension;
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'invalid') throw await explainMissingCompose(thrown, signal);
    return {};
  }
}

/** Saves most projects several compose processes. */
async function mayHaveExtension(dir: string, files: readonly string[]): Promise<boolean> {
  const entries = (await ifExists(readdir(dir, { withFileTypes: true }))) ?? [];
  const defaults = entries.flatMap((entry) =>
    !entry.isDirectory() && (entry.name === '.env' || COMPOSE_FILE.test(entry.name)) ? [entry.name] : [],
  );
  for (const name of files.length > 0 ? files : defaults) {
    // The analysis reports a file that cannot be read.
    const text = await readFile(join(dir, name), 'utf8').catch(() => '');
    // In UTF-16, a zero byte accompanies each of these characters.
    if (/x-covey|COMPOSE_FILE/.test(text.replaceAll('\0', ''))) return true;
  }
  return false;
}
