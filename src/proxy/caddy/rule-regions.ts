// Divides an app's requests into regions in which the same rules apply, as matchers of Caddy.
import type { JsonObject } from '../../lib/json.ts';
import { EVERY_SITE, rulesForHost, rulesForPath, splitProtectedSite } from '../../render/protection.ts';
import type { SiteMarker } from '../../render/site-markers.ts';
import { isWildcardHost } from '../../render/wildcards.ts';

export interface RuleRegion {
  /** A request must satisfy all of these matcher sets. */
  readonly match: readonly JsonObject[];
  /** Undefined if servers read the path in different ways, so that the peer has to decide. */
  readonly rules?: readonly SiteMarker[];
}

/** Returns regions that cover all requests. A request belongs to the first one that it matches. */
export function ruleRegionsOf(markers: readonly SiteMarker[]): RuleRegion[] {
  const named = distinct(markers.map(({ site }) => splitProtectedSite(site).host));
  const hosts = [
    ...named.filter((host) => host !== EVERY_SITE && !isWildcardHost(host)),
    ...named.filter(isWildcardHost),
    EVERY_SITE,
  ];
  return hosts.flatMap((host) =>
    pathRegionsOf(rulesForHost(markers, host), host).map((region) =>
      host === EVERY_SITE ? region : { ...region, match: [{ host: [host] }, ...region.match] },
    ),
  );
}

function pathRegionsOf(markers: readonly SiteMarker[], host: string): RuleRegion[] {
  const pathsOf = (isPublic: boolean) =>
    distinct(
      markers
        .filter((marker) => Boolean(marker.public) === isPublic)
        .map(({ site }) => splitProtectedSite(site).path),
    ).filter(Boolean);
  const [publicPaths, prefixes] = [pathsOf(true), pathsOf(false)];
  const root = { match: [], rules: rulesForPath(markers, host, '/') };
  if (publicPaths.length + prefixes.length === 0) return [root];
  const firstSegments = distinct([...publicPaths, ...prefixes].map((path) => path.split('/')[1] ?? ''));
  const mentionsRule = matchPath([...firstSegments.map(ignoringCase), '%'].join('|'));
  const matchSegments = (path: string) => matchPath(`^${ignoringCase(path)}(?:/|$)`);
  const certain = [
    ...publicPaths.map((path) => ({ path, sample: path, match: matchSegments(path) })),
    // No rule has a blank, so the sample stands for the paths that only start like this one.
    ...prefixes.map((path) => ({ path, sample: `${path} `, match: matchPath(`^${ignoringCase(path)}`) })),
  ];
  return [
    { match: [IS_UNUSUAL_PATH, mentionsRule] },
    ...publicPaths.map((path) => ({ match: [matchSegments(path), { not: [matchPlainlyInside(path)] }] })),
    ...certain
      .toSorted((a, b) => b.path.length - a.path.length)
      .map(({ sample, match }) => ({ match: [match], rules: rulesForPath(markers, host, sample) })),
    root,
  ];
}

const distinct = (texts: readonly string[]): string[] => [...new Set(texts)];

/** Matches the path after one decoding. */
const matchPath = (pattern: string): JsonObject => ({
  vars_regexp: { '{http.request.uri.path}': { pattern } },
});

/** Matches the decoded paths that have more than one reading. */
const IS_UNUSUAL_PATH = matchPath('^(?:[^/]|$)|[%;\\\\]|//|/[.][.]?(?:/|$)');

/** Matches the undecoded paths for which `isInsidePath` is evidently true. */
const matchPlainlyInside = (path: string): JsonObject => ({
  vars_regexp: {
    '{http.request.uri}': { pattern: `^${escaped(path)}(?:/[\\w~@:+=,-][\\w.~@:+=,-]*)*/?(?:[?]|$)` },
  },
});

const escaped = (text: string): string => text.replace(/\W/g, '\\$&');

/** Returns a pattern that ignores the case of ASCII letters only. `(?i)` would read "ſ" as "s". */
const ignoringCase = (text: string): string =>
  escaped(text.toLowerCase()).replace(/[a-z]/g, (letter) => `[${letter}${letter.toUpperCase()}]`);
