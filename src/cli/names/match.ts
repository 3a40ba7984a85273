/** The fields of an app that determine its short names. Only `name` is known for a removed app. */
export interface NamedApp {
  readonly name: string;
  readonly repo?: string;
  /** Set for a preview. `of` is the full name of the app that it is a copy of. */
  readonly trial?: { readonly of: string } | null;
}

/**
 * The prefixes that a command accepts in addition to short names. `word` is a prefix that ends
 * before a `_` or a `.`.
 */
export type PrefixRule = 'none' | 'word' | 'any';

/** The hash at the end of a full app name. */
const HASH_SUFFIX = /\.[0-9a-f]{5}$/;

export const isFullName = (name: string): boolean => HASH_SUFFIX.test(name);

/** Returns the full names of the apps for which `typed` is the full name or a short name. */
export function matchName(typed: string, apps: readonly NamedApp[]): string[] {
  if (apps.some(({ name }) => name === typed)) return [typed];
  return [...new Set(apps.filter((app) => shortNamesOf(app).includes(typed)).map(({ name }) => name))];
}

/** Returns the full names that start with `typed`. Previews of a matching app are omitted. */
export function matchPrefix(typed: string, apps: readonly NamedApp[], rule: PrefixRule): string[] {
  if (rule === 'none') return [];
  const matches = apps.filter(
    ({ name }) => name.startsWith(typed) && (rule === 'any' || /^[_.]/.test(name.slice(typed.length))),
  );
  const names = new Set(matches.map(({ name }) => name));
  return matches.filter(({ trial }) => !trial || !names.has(trial.of)).map(({ name }) => name);
}

/** Maps each app's full name to the shortest name for which `matchName` returns only that app. */
export function shortestNames(apps: readonly NamedApp[]): Map<string, string> {
  const uses = Map.groupBy(
    apps.flatMap((app) => [app.name, ...shortNamesOf(app)]),
    (name) => name,
  );
  return new Map(
    apps.map((app) => {
      const names = shortNamesOf(app);
      // With more than two names, the repository is unknown and most of them are fragments of it.
      const readable = names.length > 2 ? names.slice(-1) : names;
      return [app.name, readable.find((name) => uses.get(name)?.length === 1) ?? app.name];
    }),
  );
}

/**
 * Returns `REPO` and `REPO_BRANCH` for the app `REPO_BRANCH.HASH`, shortest first. A preview has
 * only `REPO_BRANCH`, so that `REPO` refers to the same app whether or not previews exist.
 */
function shortNamesOf({ name, repo = '', trial }: NamedApp): string[] {
  if (!isFullName(name)) return [];
  const stem = name.replace(HASH_SUFFIX, '');
  const names = trial ? [stem] : [...repoNamesOf(stem, repo), stem];
  return names.filter((each) => each !== '' && !isFullName(each));
}

/** Repositories and branches may contain `_`. Without the URL, each `_` may be the separator. */
function repoNamesOf(stem: string, repo: string): string[] {
  const candidates = [...stem.matchAll(/_/g)].map(({ index }) => stem.slice(0, index));
  const path = repo.toLowerCase().replace(/(\.git)?\/*$/, '');
  const name = candidates.findLast((candidate) => path.endsWith(candidate));
  return name === undefined ? candidates : [name];
}
