/**
 * A release directory is named after its app, followed by `-ID` or `@DATE`. An ID may contain `-`,
 * so `shop-staging-1` could be a release of `shop`. Names that `covey up` accepts therefore have `_`
 * in place of `-`. Every other name contains a dot, which no ID does.
 */
const CHOSEN_NAME = /^[a-z0-9-]+$/;

/** Returns the start of the names of an app's release directories. */
export const releasePrefixOf = (app: string): string =>
  CHOSEN_NAME.test(app) ? app.replaceAll('-', '_') : app;

/** Whether a directory name is that of a release of the app. */
export function isReleaseOf(app: string, directory: string): boolean {
  const prefix = releasePrefixOf(app);
  return (
    directory.startsWith(prefix) && /^(-[A-Za-z0-9_-]+|@[0-9T:.-]+)$/.test(directory.slice(prefix.length))
  );
}

/** Returns the app of a release directory's name, or undefined if it is not such a name. */
export function appOfReleaseName(directory: string): string | undefined {
  const derived = /^.+\.[0-9a-f]{5}(?=[-@])/.exec(directory)?.[0];
  return derived ?? /^[a-z0-9_]+(?=[-@])/.exec(directory)?.[0].replaceAll('_', '-');
}
