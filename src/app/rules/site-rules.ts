import { randomBytes } from 'node:crypto';
import { CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { EVERY_SITE } from '../../render/protection.ts';
import { keptCopyTitleOf } from '../preview.ts';
import { isAddressOnly, isException, NO_PASSWORD, overlapsOf, type ProtectionRule } from '../protection.ts';
import type { AppRecord, NamedRecord } from '../record.ts';
import { hashSitePassword } from './passwords.ts';

const ACCESS_KINDS = ['password', 'sign-in', 'addresses', 'unchanged', 'public', 'inherit'] as const;

/** A change of one site's rule. The fields are those of `ProtectRequest`. */
export interface RuleChange {
  site: string;
  access: (typeof ACCESS_KINDS)[number];
  /** Set for the access `password`. */
  passwordHash?: string;
  from: string[];
  requiresBoth?: boolean | undefined;
  exception?: boolean | undefined;
  replace?: boolean | undefined;
}

const newRuleId = (): string => randomBytes(8).toString('hex');

/** Returns a new rule that requires covey's sign-in. */
export const signInRule = (site: string): ProtectionRule => ({ site, id: newRuleId(), adds: true });

type RequestedAccess = Pick<RuleChange, 'requiresBoth' | 'exception' | 'replace'> & {
  access: string;
  password: string;
};

/**
 * Validates a request, and hashes its password.
 * @param from the result of `parseClientAddresses`
 * @throws CoveyError `invalid` for an unknown `access`, or a password or addresses that do not suit it
 */
export async function requestedRuleChange(
  site: string,
  { access: text, password, requiresBoth, exception, replace }: RequestedAccess,
  from: string[] = [],
): Promise<RuleChange> {
  const access = ACCESS_KINDS.find((kind) => kind === text);
  if (access === undefined)
    throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid kind of access.`, {
      hint: `Use one of these: ${ACCESS_KINDS.join(', ')}.`,
    });
  if (password && access !== 'password')
    throw new CoveyError('invalid', `A password cannot be used with the access "${access}".`, {
      hint: 'Omit the password, or use the access "password".',
    });
  if (access === 'addresses' && from.length === 0) throw missingAddressesError();
  if ((access === 'public' || access === 'inherit') && from.length > 0)
    throw new CoveyError('invalid', `Addresses cannot be used with the access "${access}".`, {
      hint: 'Omit `from`, or use the access "addresses".',
    });
  const hash = access === 'password' && { passwordHash: await hashSitePassword(password) };
  return { site, access, ...hash, from, requiresBoth, exception, replace };
}

/**
 * Returns the rule for a site that has none, or undefined if the request leaves it public.
 * @throws CoveyError the errors of `requestedRuleChange`
 */
export async function requestedProtectionRule(
  site: string,
  request: RequestedAccess,
): Promise<ProtectionRule | undefined> {
  const change = await requestedRuleChange(site, request);
  if (change.access === 'public') return undefined;
  if (change.access === 'password' || change.access === 'sign-in') return changedRule(undefined, change);
  throw new CoveyError('invalid', `A new site cannot have the access "${change.access}".`, {
    hint: 'Use "password", "sign-in" or "public".',
  });
}

/**
 * Returns rules with the same effect, in which a rule of 0.5.0 adds to the wider ones unless it replaces one
 * of them now. It would otherwise become an exception to the next wider rule.
 */
export const withoutIdleExceptions = (rules: readonly ProtectionRule[]): ProtectionRule[] =>
  rules.map((rule) => (rule.adds || isException(rule, rules) ? rule : { ...rule, adds: true }));

/** Each rule is part of the configuration of every site of the app. */
const MAX_RULES = 50;

/**
 * Returns an app's rules after a change. Only `requiresBoth: false`, `exception`, `replace`, other
 * addresses, other credentials and the removal of a rule can admit a client that was rejected before.
 * @throws CoveyError `not-found` if the change needs a rule that does not exist, `refused`, `invalid`
 */
export function withRuleChange(
  app: string,
  rules: readonly ProtectionRule[],
  change: RuleChange,
): ProtectionRule[] {
  const { site, access } = change;
  const isOwn = (rule: ProtectionRule) => rule.site.toLowerCase() === site.toLowerCase();
  if (access === 'inherit' || (access === 'public' && !change.exception)) {
    const own = rules.find(isOwn);
    if (own === undefined) throw missingRuleError(app, rules, change);
    return own.public && access === 'public' ? [...rules] : rules.filter((rule) => rule !== own);
  }
  const settled = withoutIdleExceptions(rules);
  const [current, others] = [settled.find(isOwn), settled.filter((rule) => !isOwn(rule))];
  const restricting = current?.public ? undefined : current;
  if (access === 'unchanged' && restricting === undefined) throw missingRuleError(app, rules, change);
  if (others.length >= MAX_RULES)
    throw new CoveyError('refused', `${app} already has ${MAX_RULES} protected sites, which is the limit.`, {
      hint: 'Protect a wildcard, a shorter path or the whole app instead.',
    });
  const rule = access === 'public' ? publicRule(app, site) : changedRule(restricting, change);
  return [...others, { ...rule, ...(current?.services && { services: current.services }) }];
}

function publicRule(app: string, site: string): ProtectionRule {
  if (site !== EVERY_SITE) return { site, id: newRuleId(), password_hash: NO_PASSWORD, public: true };
  throw new CoveyError('invalid', 'A public exception needs a host or a path.', {
    hint: `Name one, such as /webhook, or remove all rules with \`covey domain unprotect ${app}\`.`,
  });
}

function changedRule(current: ProtectionRule | undefined, change: RuleChange): ProtectionRule {
  const { site, access, exception, replace } = change;
  const keepsCredentials = access === 'unchanged' || (access === 'addresses' && !replace);
  const newHash = access === 'addresses' ? NO_PASSWORD : change.passwordHash;
  const { id, password_hash: hash } =
    current && keepsCredentials ? current : { id: newRuleId(), password_hash: newHash };
  const from = change.from.length > 0 ? change.from : replace ? undefined : current?.from;
  if (hash === NO_PASSWORD && from === undefined) throw missingAddressesError();
  const hasBothParts = hash !== NO_PASSWORD && from !== undefined;
  if (change.requiresBoth && !hasBothParts && !replace)
    throw new CoveyError(
      'invalid',
      `The rule for ${site} cannot require both an address and credentials, because it has only one of them.`,
      {
        hint: 'Specify `--from`, and `--password` or `--sign-in`.',
      },
    );
  const adds = exception === undefined ? (current ? current.adds : true) : !exception;
  return {
    site,
    id,
    ...(hash !== undefined && { password_hash: hash }),
    ...(from && { from }),
    ...(hasBothParts &&
      (change.requiresBoth ?? requiresBothByDefault(current, change)) && { requires_both: true }),
    ...(adds !== undefined && { adds }),
  };
}

/** Decides for a change that leaves a rule with addresses and credentials, and does not say how they combine. */
function requiresBothByDefault(current: ProtectionRule | undefined, change: RuleChange): boolean {
  if (current === undefined) return false;
  if (current.requires_both) return true;
  const admitsEither = !isAddressOnly(current) && current.from !== undefined;
  const hasAddresses = change.from.length > 0;
  const hasCredentials = change.access === 'password' || change.access === 'sign-in';
  if (change.replace) return !admitsEither && !hasCredentials;
  if (!hasAddresses || !hasCredentials) return hasAddresses || !admitsEither;
  if (admitsEither) return false;
  throw new CoveyError(
    'refused',
    `The rule for ${change.site} would admit more clients if either an address or the credentials sufficed.`,
    {
      hint: 'Add `--both` to require both, or `--either` to admit a client that has one of them.',
    },
  );
}

const missingAddressesError = (): CoveyError =>
  new CoveyError('invalid', 'The access "addresses" needs at least one address.', {
    hint: 'Specify the clients in `from`.',
  });

function missingRuleError(
  app: string,
  rules: readonly ProtectionRule[],
  { site, access }: RuleChange,
): CoveyError {
  const wider = access === 'public' ? overlapsOf(signInRule(site), rules)[0] : undefined;
  if (wider === undefined)
    return new CoveyError('not-found', `${app} has no protected site ${site}.`, {
      hint: `Run \`covey domain list ${app}\` to list the protected sites and ports.`,
    });
  const scope = wider.site === EVERY_SITE ? `all sites of ${app}` : wider.site;
  return new CoveyError('refused', `${site} has no rule of its own. The rule for ${scope} protects it.`, {
    hint: `To open only this site to everyone, run \`covey domain unprotect ${app} ${shellQuote(site.replace(/^\*\//, '/'))} --public\`.`,
  });
}

/** Returns the record unless it is that of a kept rehearsal with a public site. Errors: `refused`. */
export function assertRehearsalPrivate({ name: app, record }: NamedRecord): AppRecord {
  const rules = record.protection ?? [];
  const isPrivate = rules.some(({ site }) => site === EVERY_SITE) && !rules.some((rule) => rule.public);
  if (isPrivate || !record.trial?.rehearsal) return record;
  throw new CoveyError(
    'refused',
    `${app} is ${keptCopyTitleOf(record.trial)} with real secrets, so it cannot become public.`,
    {
      hint: `To admit people who have no covey user, run \`covey domain protect ${app}\`, which prints a password.`,
    },
  );
}
