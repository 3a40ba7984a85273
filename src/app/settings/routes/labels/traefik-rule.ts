import { isPlainPath, type LabelledRoute } from './route.ts';

/** One alternative of a rule. */
export type RuleTerm = Pick<LabelledRoute, 'host' | 'path' | 'isInexact'>;

const ANY: RuleTerm = { host: undefined, path: '' };
const INEXACT: RuleTerm = { ...ANY, isInexact: true };

/** These limits bound the recursion, and the alternatives, which multiply with each `&&`. */
const MAX_TOKENS = 1_000;
const MAX_TERMS = 200;

const TOKEN = /&&|\|\||\w+\s*\((?:`[^`]*`|"[^"]*"|[\s,])*\)|\S/g;

/**
 * Returns the alternatives of a rule of Traefik 2 or 3. Only `Host` and `PathPrefix` are exact, and
 * only without negation.
 */
export function parseTraefikRule(rule: string): RuleTerm[] {
  const tokens = [...(rule.match(TOKEN) ?? [])];
  const hosts = tokens.flatMap(termsOfMatcher).filter(({ host }) => host !== undefined);
  let isValid = tokens.length <= MAX_TOKENS;
  const accept = (token: string): boolean => isValid && tokens[0] === token && tokens.shift() !== undefined;

  function operand(): RuleTerm[] {
    if (accept('!')) {
      operand();
      return [INEXACT];
    }
    if (!accept('(')) return termsOfMatcher(tokens.shift() ?? '');
    const terms = alternatives();
    isValid &&= accept(')');
    return terms;
  }

  function conjunction(): RuleTerm[] {
    let terms = operand();
    while (accept('&&')) {
      const others = operand();
      terms = terms.flatMap((term) => others.map((other) => bothTerms(term, other)));
      isValid &&= terms.length <= MAX_TERMS;
    }
    return terms;
  }

  function alternatives(): RuleTerm[] {
    const terms = conjunction();
    while (accept('||')) terms.push(...conjunction());
    return terms;
  }

  const terms = alternatives();
  if (isValid && tokens.length === 0) return terms;
  return [INEXACT, ...hosts.map((term) => ({ ...term, isInexact: true }))];
}

function termsOfMatcher(token: string): RuleTerm[] {
  const name = /^\w+/.exec(token)?.[0].toLowerCase() ?? '';
  const values = [...token.matchAll(/`([^`]*)`|"([^"]*)"/g)].map(([, raw, quoted]) => raw ?? quoted ?? '');
  if (values.length === 0) return [INEXACT];
  if (name === 'host' || name === 'hostheader')
    return values.flatMap((hosts) => hosts.split(',')).map((host) => ({ ...ANY, host: host.trim() }));
  if (name === 'hostsni')
    return values.map((host) => ({ ...INEXACT, host: host === '*' ? undefined : host }));
  if (name === 'pathprefix') return values.map((path) => (isPlainPath(path) ? { ...ANY, path } : INEXACT));
  return [INEXACT];
}

function bothTerms(one: RuleTerm, other: RuleTerm): RuleTerm {
  const isRepeated = (one.host !== undefined && other.host !== undefined) || (one.path && other.path);
  return {
    host: one.host ?? other.host,
    path: one.path || other.path,
    isInexact: Boolean(one.isInexact || other.isInexact || isRepeated),
  };
}
