import { randomBytes } from 'node:crypto';
import { NO_PASSWORD, type ProtectionRule } from '../../../app/protection.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { hashSitePassword } from './passwords.ts';

/** Returns a new rule that requires covey's sign-in. */
export const signInRule = (site: string): ProtectionRule => ({ site, id: randomBytes(8).toString('hex') });

/** Returns a new rule that admits only these clients. */
export const addressOnlyRule = (site: string, from: string[]): ProtectionRule => ({
  ...signInRule(site),
  password_hash: NO_PASSWORD,
  from,
});

/**
 * Returns the rule for a request, or undefined if the request makes the site public.
 * @param from the result of `parseClientAddresses`
 * @throws CoveyError `invalid` for an unknown `access`, or a password or addresses that do not suit it
 */
export async function requestedProtectionRule(
  site: string,
  { access, password }: { access: string; password: string },
  from: string[] = [],
): Promise<ProtectionRule | undefined> {
  if (!['password', 'sign-in', 'addresses', 'public'].includes(access))
    throw new CoveyError('invalid', `${JSON.stringify(access)} is not a valid kind of access.`, {
      hint: 'Use "password", "sign-in", "addresses" or "public".',
    });
  if (password && access !== 'password')
    throw new CoveyError('invalid', `A password cannot be used with the access "${access}".`, {
      hint: 'Omit the password, or use the access "password".',
    });
  if (access === 'addresses' && from.length === 0)
    throw new CoveyError('invalid', 'The access "addresses" needs at least one address.', {
      hint: 'Specify the clients in `from`.',
    });
  if (access === 'public' && from.length > 0)
    throw new CoveyError('invalid', 'Addresses cannot be used with the access "public".', {
      hint: 'Omit `from`, or use the access "addresses".',
    });
  if (access === 'public') return undefined;
  if (access === 'addresses') return addressOnlyRule(site, from);
  const rule = { ...signInRule(site), ...(from.length > 0 && { from }) };
  return access === 'password' ? { ...rule, password_hash: await hashSitePassword(password) } : rule;
}

/** Each rule is part of the configuration of every site of the app. */
const MAX_RULES = 50;

/** Returns the rules with `rule`, which replaces one for the same site. Errors: `refused`. */
export function withProtectionRule(
  app: string,
  rules: readonly ProtectionRule[],
  rule: ProtectionRule,
): ProtectionRule[] {
  const others = rules.filter(({ site }) => site !== rule.site);
  if (others.length < MAX_RULES) return [...others, rule];
  throw new CoveyError('refused', `${app} already has ${MAX_RULES} protected sites, which is the limit.`, {
    hint: 'Protect a wildcard, a shorter path or the whole app instead.',
  });
}
