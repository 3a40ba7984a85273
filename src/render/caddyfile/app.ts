import type { Caddyfile } from './ast.ts';
import { renameLoggers } from './loggers.ts';
import { parseCaddyfile } from './parser.ts';
import { printCaddyfile } from './printer.ts';
import { checkCaddyfileRules } from './rules.ts';
import { renameSnippets } from './snippets.ts';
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

/**
 * Joins the CADDYFILEs of several services into one text for the record. A single file is returned
 * unchanged. Several files are converted to Caddy 2, because each can have its own syntax, its own
 * snippets and loggers, and a single site without braces.
 * @throws CoveyError `invalid` like `readCaddyfile`, and if two files have the same address
 * (positions then refer to the joined text)
 */
export function joinCaddyfiles(texts: readonly string[]): string {
  const [only, ...more] = texts.filter((text) => text.trim() !== '');
  if (only === undefined) return '';
  if (more.length === 0) return only;
  const files = [only, ...more].map((text, index) => {
    const rename = (name: string) => `${name}-${index + 1}`;
    return renameLoggers(renameSnippets(readCaddyfile(text), rename), rename);
  });
  const joined = `# caddy v2\n${printCaddyfile({
    snippets: files.flatMap(({ snippets }) => snippets),
    sites: files.flatMap(({ sites }) => sites),
  })}`;
  readCaddyfile(joined);
  return joined;
}
