import { posix } from 'node:path';
import { z } from 'zod';
import { isCodeFile, isDatabaseName, isPlaceholderFile } from './settings/data/classify.ts';
import { isDisposableDirectory } from './settings/data/disposable.ts';
import { databaseOfCompanion } from './settings/data/file-volumes.ts';
import { ancestorsOf } from './settings/data/inner-data.ts';

/** A report lists this many paths. The others appear once these are protected or ignored. */
export const MAX_WRITTEN_PATHS = 10;

/** The data that an app has written into its release directory, where nothing protects it. */
export const releaseWritesSchema = z.object({
  /** The files and directories, as `--data` spells them. */
  paths: z.array(z.string()),
  /** Those of `paths` that have a volume, but whose link the app has replaced by another file. */
  replaced: z.array(z.string()),
});
export type ReleaseWrites = z.output<typeof releaseWritesSchema>;

/** The files of a release. All paths are relative to its directory, which is `.`. */
interface ReleaseLayout {
  /** The files of the commit. */
  committed: readonly string[];
  /** The directories that cannot become a volume: the project's directory and those above it. */
  projectDirectories: readonly string[];
  /** The mounted file or directory that contains the changed file. */
  mount: string;
}

/**
 * Returns a function that finds the path to protect for a changed file in a mount: the outermost
 * directory that only the app has filled, else its directory if that has no code, else the file.
 */
export function createProtectablePathFinder({
  committed,
  projectDirectories,
  mount,
}: ReleaseLayout): (file: string) => string {
  const sources = committed.filter((file) => !isPlaceholderFile(posix.basename(file)));
  const withSources = new Set(sources.flatMap(ancestorsOf));
  const withCode = new Set(sources.filter(isCodeFile).flatMap(ancestorsOf));
  return (file) => {
    // A build must still be able to replace a directory such as `dist`.
    const directories = ancestorsOf(file)
      .filter((each) => isWithinPath(each, mount) && !projectDirectories.includes(each))
      .filter((each) => !isDisposableDirectory(posix.basename(each)));
    const database = databaseOfCompanion(file);
    const parent = directories.at(-1);
    const own = directories.find((each) => !withSources.has(each));
    if (own !== undefined) return own;
    // SQLite follows a link, so a database needs no directory, and its neighbors keep being deployed.
    const isDatabase = database !== file || isDatabaseName(posix.basename(file).replace(/[.]json$/, ''));
    return parent === undefined || withCode.has(parent) || isDatabase ? database : parent;
  };
}

/** Whether a path of a release is a directory or is inside it. The release itself is `.`. */
export const isWithinPath = (path: string, directory: string): boolean =>
  directory === '.' || path === directory || path.startsWith(`${directory}/`);
