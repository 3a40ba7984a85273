// The servers behind Caddy read a request's path in different ways, and a rule must hold for each.

/** How often a path is decoded. Each server behind Caddy may decode it once more. */
const MAX_DECODINGS = 4;

/** Each byte becomes one character. */
const decodeOnce = (path: string): string =>
  path.replace(/%([\da-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)));

/** Returns the path, and the result of each decoding that changes it. */
function decodingsOf(path: string, rounds = MAX_DECODINGS): string[] {
  const decoded = decodeOnce(path);
  return rounds === 0 || decoded === path ? [path] : [path, ...decodingsOf(decoded, rounds - 1)];
}

const decodeFully = (path: string): string => decodingsOf(path).at(-1) ?? path;

const withoutParameters = (path: string): string => path.replace(/;[^/]*/g, '');

const normalize = (path: string): string =>
  withoutParameters(`/${path}`.replaceAll('\\', '/')).replace(/\/+/g, '/');

/**
 * Returns the paths that a server could read in a request, in lower case. Dot segments are not resolved.
 * @param rawPath as the client sent it, without the query
 */
export function readingsOfPath(rawPath: string): string[] {
  const stages = decodingsOf(rawPath);
  const readings = [
    ...decodingsOf(decodeOnce(rawPath), MAX_DECODINGS - 1).flatMap((path) => [path, normalize(path)]),
    // Tomcat removes parameters before it decodes, so an encoded slash does not end them.
    ...stages.map((path) => normalize(decodeFully(withoutParameters(path)))),
  ];
  return [...new Set(readings.map((path) => path.toLowerCase()))];
}

export const hasDotSegment = (reading: string): boolean => /\/\.\.?(?:\/|$)/.test(reading);

/**
 * Whether every server reads a path as `prefix` or as a path below it, by whole segments.
 * @param rawPath as the client sent it, without the query
 * @param prefix empty for the root. Its case matters, because it does for most servers.
 */
export function isInsidePath(rawPath: string, prefix: string): boolean {
  if (prefix === '') return true;
  if (!`${rawPath}/`.startsWith(`${prefix}/`)) return false;
  const bytes = Uint8Array.from(decodeFully(rawPath.slice(prefix.length)), (char) => char.charCodeAt(0));
  // Some servers drop blanks and control characters, or read lookalikes and invalid UTF-8 as dots.
  const rest = new TextDecoder()
    .decode(bytes)
    .normalize('NFKC')
    .replace(/[\p{Cc}\s]/gu, '');
  return !/[/\\]\.\.|%u?[\da-f]{2}|\uFFFD/i.test(rest);
}
