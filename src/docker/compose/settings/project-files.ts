import { lstat } from 'node:fs/promises';
import { posix } from 'node:path';
import type { AppSettings } from '../../../app/settings/settings.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { ignoreMissing } from '../../../lib/files.ts';
import { COMPOSE_FILES } from '../../../lib/input-rules.ts';
import { COMPOSE_OVERRIDE_FILES } from '../release-files.ts';

/**
 * Returns a project's compose files and the directory that their paths start from, relative to the
 * root of the source. Errors: `invalid` if there is no compose file.
 * @param values the variables of the project's `.env`
 */
export async function selectComposeFiles(
  project: { root: string; settings: Pick<AppSettings, 'path' | 'files'>; isTenant: boolean },
  values: ReadonlyMap<string, string>,
): Promise<{ directory: string; composeFiles: string[] }> {
  const { root, settings, isTenant } = project;
  const directory = posix.join(settings.path, '.');
  const inProject = (names: readonly string[]) =>
    names.map((name) => (posix.isAbsolute(name) ? name : posix.join(directory, name)));
  if (settings.files.length > 0) return { directory, composeFiles: inProject(settings.files) };
  const listed = values.get('COMPOSE_FILE');
  if (listed) {
    // The tenant policy validates the files that the settings name.
    if (isTenant)
      throw new CoveyError('denied', 'Tenants may not select compose files with `COMPOSE_FILE`.', {
        hint: 'Remove the variable, and name the files with `--file`.',
      });
    const composeFiles = inProject(listed.split(values.get('COMPOSE_PATH_SEPARATOR') || ':'));
    return { directory: posix.dirname(composeFiles[0] ?? ''), composeFiles };
  }
  const firstOf = async (names: readonly string[]) => {
    for (const file of inProject(names))
      if (await lstat(posix.join(root, file)).catch(ignoreMissing)) return [file];
    return [];
  };
  const main = await firstOf(COMPOSE_FILES);
  if (main.length === 0)
    throw new CoveyError('invalid', `There is no compose file in ${posix.join(root, directory)}.`, {
      hint: `Add one of these files: ${COMPOSE_FILES.join(', ')}. Or select another with \`--file\` or \`--path\`.`,
    });
  return { directory, composeFiles: [...main, ...(await firstOf(COMPOSE_OVERRIDE_FILES))] };
}
