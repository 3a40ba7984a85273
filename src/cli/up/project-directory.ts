import { realpath } from 'node:fs/promises';
import path from 'node:path';
import { findComposeFile } from '../../docker/compose/release-files.ts';
import { CoveyError, ignoreCode } from '../../lib/errors.ts';
import { isDirectory, pathExists } from '../../lib/files.ts';
import type { ProjectFlags } from './flags.ts';

/** The directory that is the source of an app. */
export interface SourceDirectory {
  /** The absolute path, without symbolic links. */
  root: string;
  /** The path as the user knows it, from which the app's default name is derived. */
  named: string;
}

/**
 * Returns the directory to deploy. Like compose, it searches the parent directories for a compose
 * file, but only inside a git repository, and only if no argument or flag names the project.
 * @throws CoveyError `not-found`
 */
export async function findSourceDirectory(
  argument: string | undefined,
  flags: ProjectFlags,
): Promise<SourceDirectory> {
  const given = path.resolve(argument ?? '.');
  if (!(await isDirectory(given)))
    throw new CoveyError('not-found', `The directory ${given} does not exist.`, {
      hint: (await pathExists(given))
        ? 'Specify the directory of the project. To choose a compose file, use `--file`.'
        : 'Check the path. On a node, run the command inside the project: it cannot read other directories.',
    });
  const isNamed = argument !== undefined || flags.file !== undefined || flags.path !== undefined;
  const named = isNamed ? given : ((await nearestProjectInRepository(given)) ?? given);
  return { root: await realpath(named), named };
}

async function nearestProjectInRepository(start: string): Promise<string | undefined> {
  let nearest: string | undefined;
  for (let dir = start; dir !== path.dirname(dir); dir = path.dirname(dir)) {
    if (nearest === undefined && (await hasComposeFile(dir))) nearest = dir;
    if (nearest === start || (await pathExists(path.join(dir, '.git')))) return nearest;
  }
  return undefined;
}

export async function hasComposeFile(dir: string): Promise<boolean> {
  return (await findComposeFile(dir).catch(ignoreCode('invalid'))) !== undefined;
}

export interface ProjectSelection {
  path: string;
  files: string[];
  profiles: string[];
}

/** Returns the compose project that the flags select. A flag that is absent changes nothing. */
export function selectProject(
  typed: ProjectFlags,
  stored: ProjectSelection | null | undefined,
): ProjectSelection {
  const flags = withDirectoryOfFirstFile(typed);
  const selected = path.posix
    .normalize(flags.path ?? stored?.path ?? '')
    .replace(/^\.$|^\.\/$|(?<=.)\/$/, '');
  return {
    path: selected,
    // File names are relative to the project's directory, so they do not apply to another one.
    files: (flags.file ?? (selected === stored?.path ? stored.files : [])).filter((file) => file !== ''),
    profiles: (flags.profile ?? stored?.profiles ?? []).filter((profile) => profile !== ''),
  };
}

/** Without `--path`, the project's directory is that of the first compose file, as in compose. */
function withDirectoryOfFirstFile(flags: ProjectFlags): ProjectFlags {
  const files = (flags.file ?? []).filter((file) => file !== '');
  const [first] = files;
  // Validating the settings rejects a file outside the source by its name.
  const isOutside = (file: string) => /^(\/|\.\.\/)/.test(path.posix.normalize(file));
  if (flags.path !== undefined || first === undefined || files.some(isOutside)) return flags;
  const directory = path.posix.dirname(path.posix.normalize(first));
  if (directory === '.') return flags;
  const file = files.map((each) => path.posix.relative(`/${directory}`, `/${each}`));
  return { ...flags, path: directory, file };
}

/**
 * Returns the flags with `--path` relative to the root, and each `--file` relative to that path.
 * A file that the project does not have is relative to the current directory, as in compose.
 */
export async function withRelativePaths<Flags extends ProjectFlags>(
  flags: Flags,
  root: string,
): Promise<Flags> {
  const resolveIn = async (base: string, written: string): Promise<string> => {
    if (written === '' || (!path.isAbsolute(written) && (await pathExists(path.join(base, written)))))
      return written;
    const absolute = path.resolve(written);
    if (!(await pathExists(absolute))) return written;
    return path.relative(base, path.join(await realpath(path.dirname(absolute)), path.basename(absolute)));
  };
  const directory = flags.path === undefined ? undefined : await resolveIn(root, flags.path);
  const base = path.join(root, directory ?? '');
  const files = flags.file && (await Promise.all(flags.file.map((file) => resolveIn(base, file))));
  return { ...flags, ...(directory !== undefined && { path: directory }), ...(files && { file: files }) };
}

/** Returns a path relative to `root`, or undefined if it is outside. The root itself is `.`. */
export function pathInRoot(root: string, absolute: string): string | undefined {
  const relative = path.relative(root, absolute);
  return relative === '..' || relative.startsWith('../') ? undefined : relative || '.';
}
