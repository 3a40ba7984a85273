import { unlessInvalid } from '../../lib/errors.ts';
import { parseSiteAddress, type SiteAddress } from './address.ts';
import { readCaddyfile } from './app.ts';
import { restrictedPathsOf } from './restrictions.ts';
import { withoutSnippets } from './snippets.ts';
import { type CaddyUpstream, proxiesIn, upstreamsOfProxy } from './upstreams.ts';

/** A site block as data. */
export interface CaddySiteDescription {
  readonly addresses: readonly SiteAddress[];
  readonly upstreams: readonly CaddyUpstream[];
  /** See `restrictedPathsOf`. */
  readonly restricted: readonly string[];
}

/** Describes the sites of a CADDYFILE. Returns none if it is invalid, which validation and rendering report. */
export function describeCaddyfile(text: string): CaddySiteDescription[] {
  const describe = () =>
    withoutSnippets(readCaddyfile(text)).sites.map(({ addresses, directives }) => ({
      addresses: addresses.map(parseSiteAddress),
      upstreams: proxiesIn(directives).flatMap(upstreamsOfProxy),
      restricted: restrictedPathsOf(directives),
    }));
  return unlessInvalid(describe) ?? [];
}
