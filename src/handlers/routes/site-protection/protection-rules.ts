import { randomBytes } from 'node:crypto';
import type { ProtectionRule } from '../../../app/protection.ts';
import { assertSupportedByAllNodes, type PeerReports, reportedPeers } from '../../../cluster/node-support.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { Member } from '../../../consul/members.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { hashSitePassword } from './passwords.ts';

/** Returns a new rule that requires covey's sign-in. */
export const signInRule = (site: string): ProtectionRule => ({ site, id: randomBytes(8).toString('hex') });

/**
 * Returns the rule for a request, or undefined if the request makes the site public.
 * @throws CoveyError `invalid` for an unknown `access` or an unsuitable password
 */
export async function requestedProtectionRule(
  site: string,
  { access, password }: { access: string; password: string },
): Promise<ProtectionRule | undefined> {
  if (!['password', 'sign-in', 'public'].includes(access))
    throw new CoveyError('invalid', `${JSON.stringify(access)} is not a valid kind of access.`, {
      hint: 'Use "password", "sign-in" or "public".',
    });
  if (password && access !== 'password')
    throw new CoveyError('invalid', `A password cannot be used with the access "${access}".`, {
      hint: 'Omit the password, or use the access "password".',
    });
  if (access === 'public') return undefined;
  const rule = signInRule(site);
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

/** An older peer would serve a protected site to everyone. Errors: `refused`. */
export function assertProtectionSupported(
  gossip: PeerReports,
  { members, records }: { members: readonly Member[]; records: AppRecords },
): void {
  assertSupportedByAllNodes(
    {
      subject: 'A protected site',
      feature: 'the protection of sites',
      meanwhile: 'Until then, use `basic_auth` in CADDYFILE.',
    },
    reportedPeers(gossip, members),
    records,
  );
}
