/**
 * A path with one character for each of its bytes, so that a name that is not UTF-8 survives. Paths
 * in an upload are relative to its root, which is the empty path.
 */
export type BytePath = string;

export const toBytePath = (path: string): BytePath => Buffer.from(path).toString('latin1');

export const fromBytePath = (path: BytePath): string => Buffer.from(path, 'latin1').toString();

/** Returns the path for a message. It is quoted if it has control characters. */
export function displayPath(path: BytePath): string {
  const text = fromBytePath(path) || '.';
  return /\p{Cc}/u.test(text) ? JSON.stringify(text) : text;
}

const MAX_LISTED_PATHS = 5;

export function displayPaths(paths: readonly BytePath[]): string {
  const listed = paths.slice(0, MAX_LISTED_PATHS).map(displayPath).join(', ');
  return paths.length > MAX_LISTED_PATHS ? `${listed} and ${paths.length - MAX_LISTED_PATHS} more` : listed;
}

/** Returns the argument for a function of `node:fs`. */
export const pathOnDisk = (root: string, path: BytePath): Buffer =>
  Buffer.concat([Buffer.from(`${root}/`), Buffer.from(path, 'latin1')]);

export const childPath = (directory: BytePath, name: BytePath): BytePath =>
  directory === '' ? name : `${directory}/${name}`;

export const pathSegments = (path: BytePath): BytePath[] => (path === '' ? [] : path.split('/'));

export const lastSegment = (path: BytePath): BytePath => path.slice(path.lastIndexOf('/') + 1);

/** Whether `path` is `directory` or lies below it. */
export const isWithin = (path: BytePath, directory: BytePath): boolean =>
  directory === '' || path === directory || path.startsWith(`${directory}/`);
