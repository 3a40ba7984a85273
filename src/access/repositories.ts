import { CoveyError } from '../lib/errors.ts';

/**
 * Where a repository is, as patterns are held against it: without user, default port and `.git`.
 * `git@host:path` is the same as `ssh://git@host/path`.
 */
interface Place {
  scheme: string;
  /** Lower case, with the port where that is not the scheme's own. */
  host: string;
  /** Without a slash at either end. Upper case stays: to many servers it is another path. */
  path: string;
}

const PORTS: Readonly<Record<string, string>> = { https: '443', http: '80', ssh: '22', git: '9418' };

const LONGEST = 500;
const USER = /^[A-Za-z0-9_%.~+][^@/\\?#\s]*$/;
const HOST =
  /^(?:[a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?(?:[.][a-z0-9_](?:[a-z0-9_-]*[a-z0-9_])?)*|\[[0-9a-f:.]+\])$/;
const HOST_PATTERN = /^[a-z0-9_*.-]+$/;
const SEGMENT = /^[\p{L}\p{N}._~+!$&'(),;=:*-]+$/u;

/**
 * Undefined for whatever two programs may read in two ways, such as `..`, an escaped slash or a
 * backslash: that is like no pattern.
 */
function placeOf(url: string, host: RegExp): Place | undefined {
  const text = url.trim();
  if (text.length > LONGEST) return undefined;
  const [, scheme = '', rest = ''] = /^([a-z]+):\/\/(.*)$/is.exec(text) ?? [];
  const known = scheme.toLowerCase();
  if (scheme !== '') return known in PORTS ? split(known, rest, /^([^/]*)\/(.*)$/s, host) : undefined;
  // As git reads it: a colon before any slash ends the host, and there is no port.
  const [, server, path] = /^([^/:]*):(?!\/\/|:)(.*)$/s.exec(text) ?? [];
  return server === undefined
    ? undefined
    : split('ssh', `${server}/${path?.replace(/^\//, '')}`, /^([^/]*)\/(.*)$/s, host);
}

function split(scheme: string, rest: string, form: RegExp, isHost: RegExp): Place | undefined {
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
  const host = port === '' || Number(port) === Number(PORTS[scheme]) ? name : `${name}:${Number(port)}`;
  return { scheme, host, path: segments.join('/') };
}

function unescaped(segment: string): string {
  try {
    return decodeURIComponent(segment);
  } catch {
    return ''; // no UTF-8, and so like no pattern
  }
}

const isPlain = (segment: string): boolean => SEGMENT.test(segment) && segment !== '.' && segment !== '..';

interface Pattern extends Place {
  /** Empty: whichever. */
  scheme: string;
}

function patternOf(text: string): Pattern | undefined {
  if (text === '**') return { scheme: '', host: '**', path: '**' };
  const hasScheme = /^[a-z]+:\/\//i.test(text) || /^(?:[^/:]*@[^/:]*|covey):/.test(text);
  const place = placeOf(hasScheme ? text : `https://${text}`, HOST_PATTERN);
  return place && { ...place, scheme: hasScheme ? place.scheme : '' };
}

/** A text with its URLs as they are for everybody: without who fetches, and by which password. */
export const withoutUsers = (text: string): string => text.replace(/(https?:\/\/)[^/\s]*@/gi, '$1');

/** @throws CoveyError `invalid` for a pattern that no repository can be like */
export function assertRepositoryPattern(text: string): void {
  if (patternOf(text)) return;
  throw new CoveyError('invalid', `"${text}" is not a valid repository pattern.`, {
    hint: 'Use a URL with or without a scheme, such as "git.example.com/agency/*". "*" matches anything except "/", and "**" matches anything.',
  });
}

/** The host, with a port of its own, and the path; undefined for what may be read in two ways. */
export const repositoryAt = (url: string): Place | undefined => placeOf(url, HOST);

/** Whether somebody may deploy from there. */
export function isRepositoryAllowed(url: string, patterns: readonly string[]): boolean {
  const place = placeOf(url, HOST);
  if (place === undefined) return false;
  return patterns.some((text) => {
    const pattern = patternOf(text);
    return (
      pattern !== undefined &&
      (pattern.scheme === '' || pattern.scheme === place.scheme) &&
      isLike(place.host, pattern.host) &&
      isLike(place.path, pattern.path)
    );
  });
}

/** By all ways at once: time grows with the two lengths, whatever stars there are. */
function isLike(text: string, pattern: string): boolean {
  const parts = pattern.match(/\*\*|./gsu) ?? [];
  const isStar = (at: number) => parts[at] === '*' || parts[at] === '**';
  const reached = (from: Iterable<number>): Set<number> => {
    const all = new Set<number>();
    for (const start of from)
      for (let at = start; !all.has(at); at++) {
        all.add(at);
        if (!isStar(at)) break; // a star may stand for nothing
      }
    return all;
  };
  let states = reached([0]);
  for (const char of text) {
    const next = [...states].flatMap((at) => {
      if (parts[at] === '**' || (parts[at] === '*' && char !== '/' && char !== ':')) return [at];
      return parts[at] === char ? [at + 1] : [];
    });
    states = reached(next);
  }
  return states.has(parts.length);
}
