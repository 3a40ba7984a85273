import { type Word, word } from '../ast.ts';
import { type CaddyfilePosition, caddyfileError } from '../lexer.ts';

export interface V1Upstreams {
  readonly words: readonly Word[];
  /** The path that all upstreams have in common. */
  readonly base: string;
  readonly secure: boolean;
}

/**
 * Converts the upstreams of a `proxy`.
 * @throws CoveyError `invalid` for an upstream that Caddy 2 cannot express
 */
export function readV1Upstreams(targets: readonly Word[], position: CaddyfilePosition): V1Upstreams {
  const read = targets.map(readUpstream);
  const base = read[0]?.base ?? '';
  if (read.some((upstream) => upstream.base !== base)) {
    throw caddyfileError(position, 'all upstreams of a "proxy" must have the same path');
  }
  return {
    words: read.map((upstream) => word(upstream.text, upstream.position)),
    base,
    secure: read.some(({ text }) => text.startsWith('https://')),
  };
}

function readUpstream({ text, position }: Word): { text: string; base: string; position: CaddyfilePosition } {
  if (text.startsWith('unix:')) return { text: `unix/${text.slice('unix:'.length)}`, base: '', position };
  const match = /^((?:[a-z0-9+]+:\/\/)?[^/]+)(\/.*)?$/i.exec(text);
  const scheme = /^([a-z0-9+]+):\/\//i.exec(text)?.[1]?.toLowerCase();
  if (match === null || (scheme !== undefined && scheme !== 'http' && scheme !== 'https')) {
    throw caddyfileError(position, `the upstream "${text}" must be an http:// or https:// URL, or host:port`);
  }
  const host = match[1] ?? '';
  if (/[@?#]/.test(text)) {
    throw caddyfileError(position, 'an upstream with a user, a query or a fragment is not supported');
  }
  // In Caddy 1, an upstream without a scheme and a port used port 80.
  const authority = scheme === undefined && !/:\d+(-\d+)?$/.test(host) ? `${host}:80` : host;
  return { text: authority, base: match[2] ?? '', position };
}
