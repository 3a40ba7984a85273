import { parse, TomlError } from 'smol-toml';
import type { JsonObject } from '../../../lib/json.ts';
import { templateError } from '../template.ts';

/** The first group is a string of several lines, and the second one the key of an empty list. */
const TOKEN =
  /("""(?:[^\\]|\\.)*?(?:"""|$))|\b(mounts|domains|env) *= *\[ *\]|#[^\n]*|'''.*?(?:'''|$)|"(?:[^\\"\n]|\\.)*"?|'[^'\n]*'?/gs;
const ESCAPE = /\\(?:([btnfr"\\]|u[\da-fA-F]{4}|U[\da-fA-F]{8}|\r?\n)|.)/gs;

/**
 * Parses template.toml. Dokploy's parser accepts two things that TOML does not: an unknown escape in a string
 * of several lines keeps its backslash, and an empty list can later get tables. Errors: `invalid`.
 */
export function parseDokployToml(text: string): JsonObject {
  const withTables = new Set(text.match(/(?<=^[ \t]{0,40}\[\[config\.)\w+/gm));
  const strict = text.replace(TOKEN, (token, longString?: string, key = '') => {
    if (longString === undefined) return withTables.has(key) ? '' : token;
    return longString.replace(ESCAPE, (sequence, known) => (known ? sequence : `\\${sequence}`));
  });
  try {
    return parse(strict);
  } catch (cause) {
    if (!(cause instanceof TomlError)) throw cause;
    const reason = cause.message.split('\n', 1)[0]?.replace(/^Invalid TOML document: /, '');
    throw templateError(`template.toml is not valid TOML in line ${cause.line}: ${reason}.`, cause);
  }
}
