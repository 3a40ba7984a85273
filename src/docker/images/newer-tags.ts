export type VersionChange = 'patch' | 'minor' | 'major';

const VERSION_CHANGES: readonly VersionChange[] = ['patch', 'minor', 'major'];

interface TagVersion {
  /** The tag with a placeholder for each part that may differ in a newer tag. */
  pattern: string;
  /** A date is a single number. */
  numbers: number[];
  /** The number of a rebuild of the same version, or 0. */
  revision: number;
  isPrerelease: boolean;
}

const DATE = String.raw`20\d\d(?:-\d\d-\d\d(?:T\d\d-\d\d-\d\d)?|[01]\d[0-3]\d(?:[-T]?\d{4}(?:\d\d)?)?)(?![\d.])`;

/** The version is the first number that starts a word, so `arm64v8` and `php8.2` do not contain one. */
const VERSIONED_TAG = new RegExp(
  String.raw`^(?<prefix>(?:.*?(?:-|[a-z][._]))??(?:v|pg)?)(?:(?<date>${DATE})|(?<version>\d+(?:[._]\d+)*))(?<suffix>.*)$`,
  'i',
);

/** Matches the start of a suffix, as in `18beta1`, `2.0.0-rc.1` and Python's `3.14.0a7`. */
const PRERELEASE_SUFFIX = /^(?:[-._]?(?:alpha|beta|rc|preview|pre)(?:[-.]?\d+)?|[ab]\d+)(?![a-z\d])/i;

/** Matches the tags of unreleased code, wherever the word is. */
const UNRELEASED = /(?<![a-z])(?:alpha|beta|rc|pre|preview|nightly|snapshot|canary|pr|mr)(?![a-z])/i;

const COMMIT_HASH = /(?<=^|-g?)(?=\d*[a-f])[\da-f]{7,}(?=$|-)/g;

/** The rebuilds of linuxserver.io (`-ls123`), Bitnami (`-r5`), GitLab (`-ce.0`) and packages (`-1`). */
const REVISION = /(?<=-ls|-r|-[ce]e\.|^-)\d{1,5}$/;

/** A longer number that is not a date may be a commit hash without letters. */
const MAX_FIRST_NUMBER = 999_999;

function parseTag(tag: string): TagVersion | undefined {
  // `#` and `*` cannot occur in a tag.
  const groups = VERSIONED_TAG.exec(tag.replace(COMMIT_HASH, '*'))?.groups;
  if (groups === undefined) return undefined;
  const { prefix, date, version = '', suffix = '' } = groups;
  const numbers = (date ? [date.replace(/\D/g, '')] : version.split(/[._]/)).map(Number);
  if (!date && (numbers[0] ?? 0) > MAX_FIRST_NUMBER) return undefined;
  const variant = suffix.replace(PRERELEASE_SUFFIX, '');
  const shape = date ? date.replace(/\d/g, '#') : version.replace(/\d+/g, '#');
  return {
    pattern: `${prefix}${shape}${variant.replace(REVISION, '#')}`,
    numbers,
    revision: Number(REVISION.exec(variant)?.[0] ?? 0),
    isPrerelease: variant !== suffix || UNRELEASED.test(tag),
  };
}

/** Whether a tag contains a version or a date, unlike `latest` or a commit hash. */
export const isVersionTag = (tag: string): boolean => parseTag(tag) !== undefined;

const firstDifference = (a: TagVersion, b: TagVersion): number =>
  a.numbers.findIndex((number, at) => number !== b.numbers[at]);

/** Compares two versions of the same pattern. The result is positive if `a` is newer. */
function compareVersions(a: TagVersion, b: TagVersion): number {
  const at = firstDifference(a, b);
  if (at >= 0) return (a.numbers[at] ?? 0) - (b.numbers[at] ?? 0);
  return Number(b.isPrerelease) - Number(a.isPrerelease) || a.revision - b.revision;
}

/** Whether a candidate is too far ahead to be in the same series, like the build `4711` next to `17`. */
function isOtherSeries({ numbers: [from = 0] }: TagVersion, { numbers: [to = 0] }: TagVersion): boolean {
  return to > Math.max(2 * from, from + 50);
}

function changeBetween(repository: string, from: TagVersion, to: TagVersion): VersionChange {
  // Before version 10, a major version of PostgreSQL had two numbers.
  const isOldPostgres = /(?:^|\/)(?:postgres|postgresql|postgis)$/.test(repository) && from.numbers[0] === 9;
  const changes: VersionChange[] = ['major', isOldPostgres ? 'major' : 'minor'];
  return changes[firstDifference(from, to)] ?? 'patch';
}

/**
 * Returns the newest patch, minor and major version among `tags` that have the pattern of `tag`: the
 * same count of numbers, and the same text around them. Prereleases are never returned.
 */
export function findNewerTags(
  { repository, tag }: { repository: string; tag: string },
  tags: readonly string[],
): { change: VersionChange; tag: string }[] {
  const current = parseTag(tag);
  if (current === undefined) return [];
  const newest = new Map<VersionChange, { tag: string; version: TagVersion }>();
  for (const candidate of tags) {
    const version = parseTag(candidate);
    if (version?.pattern !== current.pattern || version.isPrerelease) continue;
    if (isOtherSeries(current, version)) continue;
    const change = changeBetween(repository, current, version);
    if (compareVersions(version, newest.get(change)?.version ?? current) > 0)
      newest.set(change, { tag: candidate, version });
  }
  return VERSION_CHANGES.flatMap((change) => {
    const found = newest.get(change);
    return found ? [{ change, tag: found.tag }] : [];
  });
}
