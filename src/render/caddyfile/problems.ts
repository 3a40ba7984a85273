import { asCoveyError, type CoveyError } from '../../lib/errors.ts';
import { readCaddyfile } from './app.ts';
import { type Caddyfile, type Directive, type Word, word } from './ast.ts';
import { parseCaddyfile } from './parser.ts';
import { checkCaddyfileRules } from './rules.ts';
import { type CaddyfileSyntax, detectCaddyfileSyntax } from './syntax.ts';
import { convertCaddy1File } from './v1/convert.ts';
import { findMissingCaddyModules, validateCaddyfile } from './validate.ts';

/** Limits the report to a readable length, and guarantees that the search ends. */
const MAX_PROBLEMS = 50;

/**
 * Returns all errors in a CADDYFILE as messages with line and column. The list is empty if
 * `readCaddyfile` accepts the text, and otherwise starts with the error that it throws. A syntax
 * error is reported alone.
 */
export function caddyfileProblems(text: string): string[] {
  if (text.trim() === '') return [];
  let file: Caddyfile;
  try {
    file = parseCaddyfile(text);
  } catch (thrown) {
    return [formatProblem(thrown)];
  }
  let syntax: CaddyfileSyntax | undefined;
  const problems: string[] = [];
  // Report the first error and remove the faulty part, until the rest is valid.
  while (problems.length < MAX_PROBLEMS) {
    try {
      checkCaddyfileRules(file);
      syntax ??= detectCaddyfileSyntax(file, text);
      if (syntax === 'v1') convertCaddy1File(file);
      return problems;
    } catch (thrown) {
      const fault = formatProblem(thrown);
      problems.push(fault);
      const rest = withoutFaultyPart(file, fault);
      if (rest === undefined) return problems;
      file = rest;
    }
  }
  return problems;
}

/**
 * Returns the allowlist violations in a CADDYFILE, in the same format and each with an alternative.
 * Returns an empty list for an invalid file, which `caddyfileProblems` reports. Only new commits
 * are rejected for violations: a running release passed the rules of its time and is served
 * unchanged.
 * @param nodes the addresses of the cluster's nodes, whose own ports are not valid upstreams
 */
export function caddyfileViolations(text: string, nodes: readonly string[] = []): string[] {
  return faultsOfValidFile(text, (file) => validateCaddyfile(file, nodes));
}

/**
 * Like `caddyfileViolations`, for the directives and modules that covey's own Caddy does not
 * include. A deploy leaves this check to the node's Caddy, which may be a custom build.
 */
export function caddyfileMissingModules(text: string): string[] {
  return faultsOfValidFile(text, findMissingCaddyModules);
}

function faultsOfValidFile(text: string, find: (file: Caddyfile) => CoveyError[]): string[] {
  if (caddyfileProblems(text).length > 0) return [];
  return [...new Set(find(readCaddyfile(text)).map(formatProblem))].slice(0, MAX_PROBLEMS);
}

function formatProblem(thrown: unknown): string {
  const error = asCoveyError(thrown);
  if (error.code !== 'invalid') throw error;
  return error.hint === undefined ? error.message : `${error.message}. ${error.hint}`;
}

/**
 * Returns the file without the directive or address at the error's position. Returns undefined if
 * the error concerns the entire file.
 */
function withoutFaultyPart(file: Caddyfile, fault: string): Caddyfile | undefined {
  const [, line, column] = /^CADDYFILE line (\d+), column (\d+): /.exec(fault) ?? [];
  let found = false;
  const isAtFault = ({ position }: Pick<Word, 'position'>) => {
    const hit = position.line === Number(line) && position.column === Number(column);
    found ||= hit;
    return hit;
  };
  const cleaned = (directives: readonly Directive[]): Directive[] =>
    directives.flatMap((item) => {
      if ([item.name, ...item.args].some(isAtFault)) return [];
      return [item.block === undefined ? item : { ...item, block: cleaned(item.block) }];
    });
  const { options = [], ...blocks } = file;
  if (options.some(({ name }) => isAtFault(name))) return blocks;
  const rest: Caddyfile = {
    snippets: file.snippets.map((item) => ({ ...item, directives: cleaned(item.directives) })),
    sites: file.sites.map((site, index) => {
      const addresses = site.addresses.filter((address) => !isAtFault(address));
      // A placeholder address lets validation continue in a site that has no valid address left.
      const placeholder = word(`http://site-${index}.invalid`);
      return {
        addresses: addresses.length > 0 ? addresses : [placeholder],
        directives: cleaned(site.directives),
      };
    }),
  };
  return found ? rest : undefined;
}
