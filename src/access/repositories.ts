import { CoveyError } from '../lib/errors.ts';

/**
 * A repository URL in the form that patterns are matched against: without the user, the default
 * port and `.git`. `git@host:path` is the same as `ssh://git@host/path`.
 */
interface RepositoryLocation {
  /** Empty in a pattern that matches any scheme. */
  scheme: string;
  /** The host in lower case, with the port unless it is the scheme's default. */
  host: string;
  /**
   * The path without leading or trailing slash. Case is preserved, because many servers respect it.
   */
  path: string;
}

const DEFAULT_PORTS: Readonly<Record<string, string>> = { https: '443', http: '80', ssh: '22', git: '9418' };

const MAX_URL_CHARS = 500;
const USER = /^[A-Za-z0-9_%.~+][^@/\\?#\s]*$/;
const HOST =
  /^(?:[a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?(?:[.][a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?)*|\[[0-9a-f:.]+\])$/;
const HOST_PATTERN = /^[a-z0-9_*.-]+$/;
const SEGMENT = /^[\p{L}\p{N}._~+!$&'(),;=:*-]+$/u;

/**
 * Returns `covey:NAME` for `covey://apps/NAME`, and any other URL unchanged. A tenant who may push
 * to a name may also upload to it.
 */
export const asPushedAddress = (url: string): string => url.replace(/^covey:\/\/apps\/(?=[^/]+$)/, 'covey:');

/**
 * Parses a repository URL. Returns undefined for anything that two programs might read differently,
 * such as `..`, an escaped slash or a backslash. Such a URL matches no pattern.
 */
function parseLocation(url: string, host: RegExp): RepositoryLocation | undefined {
  const text = asPushedAddress(url.trim());
  if (text.length > MAX_URL_CHARS) return undefined;
  const [, scheme = '', rest = ''] = /^([a-z]+):\/\/(.*)$/is.exec(text) ?? [];
  const lowerScheme = scheme.toLowerCase();
  if (scheme !== '')
    return lowerScheme in DEFAULT_PORTS ? split(lowerScheme, rest, /^([^/]*)\/(.*)$/s, host) : undefined;
  // As in git, a colon before the first slash ends the host, and there is no port.
  const [, server, path] = /^([^/:]*):(?!\/\/|:)(.*)$/s.exec(text) ?? [];
  return server === undefined
    ? undefined
    : split('ssh', `${server}/${path?.replace(/^\//, '')}`, /^([^/]*)\/(.*)$/s, host);
}

function split(scheme: string, rest: string, form: RegExp, isHost: RegExp): RepositoryLocation | undefined {
  const [, authority = '', path = ''] = form.exec(rest) ?? [];
  const [user, server, ...more] = authority.includes('@') ? authority.split('@') : [undefined, authority];
  if (server === undefined || more.length > 0 || (user !== undefined && !USER.test(user))) return undefined;
  const [, name = '', port = ''] = /^(.*?)(?::(\d{1,5}))?$/s.exec(server.toLowerCase()) ?? [];
  const segments = path
    .replace(/\/$/, '')
    .replace(/[.]git$/, '')
    .split('/')
    .map(unescaped);
  if (!isHost.test(name) || !segments.every(isPlain)) return undefined;
  const host =
    port === '' || Number(port) === Number(DEFAULT_PORTS[scheme]) ? name : `${name}:${Number(port)}`;
  return { scheme, host, path: segments.join('/') };
}

function unescaped(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return ''; // invalid UTF-8 matches no pattern
  }
}

const isPlain = (segment: string): boolean => SEGMENT.test(segment) && segment !== '.' && segment !== '..';

function patternOf(text: string): RepositoryLocation | undefined {
  if (text === '**') return { scheme: '', host: '**', path: '**' };
  const hasScheme = /^[a-z]+:\/\//i.test(text) || /^(?:[^/:]*@[^/:]*|covey):/.test(text);
  const location = parseLocation(hasScheme ? text : `https://${text}`, HOST_PATTERN);
  return location && { ...location, scheme: hasScheme ? location.scheme : '' };
}

/** Removes the user names and passwords from all HTTP URLs in a text. */
export const withoutUrlCredentials = (text: string): string => text.replace(/(https?:\/\/)[^/\s]*@/gi, '$1');

/** @throws CoveyError `invalid` if the pattern cannot match any repository */
export function assertRepositoryPattern(text: string): void {
  if (patternOf(text)) return;
  throw new CoveyError('invalid', `"${text}" is not a valid repository pattern.`, {
    hint: 'Use a URL with or without a scheme, such as "git.example.com/agency/*". "*" matches anything except "/", and "**" matches anything.',
  });
}

/** Returns the scheme, host and path of a repository URL, or undefined if it is ambiguous. */
export const parseRepositoryUrl = (url: string): RepositoryLocation | undefined => parseLocation(url, HOST);

/** Whether the URL matches one of the allowed patterns. */
export function isRepositoryAllowed(url: string, patterns: readonly string[]): boolean {
  const location = parseLocation(url, HOST);
  if (location === undefined) return false;
  return patterns.some((text) => {
    const pattern = patternOf(text);
    return (
      pattern !== undefined &&
      (pattern.scheme === '' || pattern.scheme === location.scheme) &&
      matchesGlob(location.host, pattern.host) &&
      matchesGlob(location.path, pattern.path)
    );
  });
}

/**
 * Matches a glob by tracking all possible positions at once. The time depends on the two lengths,
 * not on the number of stars.
 */
function matchesGlob(text: string, pattern: string): boolean {
  const parts = pattern.match(/\*\*|./gsu) ?? [];
  const isStar = (at: number) => parts[at] === '*' || parts[at] === '**';
  const expandStars = (from: Iterable<number>): Set<number> => {
    const all = new Set<number>();
    for (const start of from)
      for (let at = start; !all.has(at); at++) {
        all.add(at);
        if (!isStar(at)) break; // a star may match the empty string
      }
    return all;
  };
  let states = expandStars([0]);
  for (const char of text) {
    const next = [...states].flatMap((at) => {
      if (parts[at] === '**' || (parts[at] === '*' && char !== '/' && char !== ':')) return [at];
      return parts[at] === char ? [at + 1] : [];
    });
    states = expandStars(next);
  }
  return states.has(parts.length);
}
