import type { Caddyfile } from './ast.ts';
import { parseCaddyfile } from './parser.ts';
import { checkCaddyfileRules } from './rules.ts';
import { detectCaddyfileSyntax } from './syntax.ts';
import { convertCaddy1File } from './v1/convert.ts';

/**
 * Parses and validates an app's CADDYFILE in either syntax. Returns a Caddy 2 tree that can be
 * combined with other apps, without any defaults yet. An empty text yields a file without sites.
 * @throws CoveyError `invalid` with line and column
 */
export function readCaddyfile(text: string): Caddyfile {
  if (text.trim() === '') return { snippets: [], sites: [] };
  const file = parseCaddyfile(text);
  checkCaddyfileRules(file);
  return detectCaddyfileSyntax(file, text) === 'v1' ? convertCaddy1File(file) : file;
}
