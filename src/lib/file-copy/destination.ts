import { CoveyError } from '../errors.ts';
import { appendPath, type ByteString, quotePath } from './entries.ts';

/** The source of a copy, as far as it determines the destination. */
export interface CopySource {
  /** Empty if only the contents of a directory are copied, as for `theme/.`. */
  name: ByteString;
  isDirectory: boolean;
}

/** Returns the name under which a typed source path is copied into a directory. */
export function sourceNameOf(typed: string): string {
  const name = typed.split('/').findLast((each) => each !== '') ?? '';
  return name === '.' || name === '..' ? '' : name;
}

/** Returns whether a typed path can only refer to a directory, as `theme/` and `theme/.` do. */
export const demandsDirectory = (typed: string): boolean => typed.endsWith('/') || sourceNameOf(typed) === '';

/**
 * Returns the path that the root of the source gets, by the rules of `docker cp`.
 * @param destination its path has no symbolic links, and its parent exists
 * @throws CoveyError `not-found` or `conflict` if the destination is not the required directory
 */
export function chooseCopyTarget(
  source: CopySource,
  destination: { path: ByteString; kind: string | undefined; mustBeDirectory: boolean },
): ByteString {
  const { path, kind, mustBeDirectory } = destination;
  if (kind === 'DIRECTORY') return appendPath(path, source.name);
  if (kind === undefined && mustBeDirectory && !source.isDirectory)
    throw new CoveyError('not-found', `The destination directory ${quotePath(path)} does not exist.`, {
      hint: 'Create it first, or omit the trailing slash to copy to a file of that name.',
    });
  if (kind !== undefined && (mustBeDirectory || source.isDirectory))
    throw new CoveyError('conflict', `The destination ${quotePath(path)} is not a directory.`, {
      hint: 'Choose another destination.',
    });
  return path;
}
