/**
 * A release directory is named `APP-ID`. An ID may contain hyphens, so `shop-staging-1` could be a
 * release of `shop`. A name that a user chose is therefore followed by `@` if it has a hyphen. A
 * name that covey derived from a repository is never ambiguous: it has a dot, which no ID does.
 */
const separatorAfter = (app: string): string => (/^[a-z0-9]+-[a-z0-9-]+$/.test(app) ? '@' : '-');

export const releaseDirectoryName = (app: string, id: string): string => `${app}${separatorAfter(app)}${id}`;

/** Whether a directory is a release of the app. The oldest releases are named `APP@DATE`. */
export function isReleaseOf(app: string, directory: string): boolean {
  if (!directory.startsWith(app)) return false;
  const suffix = directory.slice(app.length);
  return /^@[0-9T:.-]+$/.test(suffix) || (suffix.startsWith(separatorAfter(app)) && /^.[\w-]+$/.test(suffix));
}

/** Returns the app of a release directory's name, or undefined if it is not such a name. */
export function appOfReleaseName(directory: string): string | undefined {
  const patterns = [/^.+\.[0-9a-f]{5}(?=[-@])/, /^[a-z0-9-]+(?=@)/, /^[a-z0-9]+(?=-)/];
  return patterns.map((pattern) => pattern.exec(directory)?.[0]).find((app) => app !== undefined);
}
