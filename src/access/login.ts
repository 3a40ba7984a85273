import { CoveyError } from '../lib/errors.ts';
import { isEmailAddress } from '../lib/input-rules.ts';
import type { Account } from './binding.ts';
import { foldCase, isUserName, type SessionClaims, STAFF_ROLES, type StaffRole } from './people.ts';

/** The claims that an OpenID Connect provider sends about a signed-in person. */
export type OidcClaims = Readonly<Record<string, unknown>>;

/** The settings that map claims to a user name and a role. */
export interface ClaimMapping {
  readonly issuer?: string | undefined;
  /** The claim that contains the user name. */
  readonly user: string;
  /** The domain that must follow the @ in each name. It is stripped from the name. */
  readonly domain?: string | undefined;
  readonly allowUnverifiedEmail?: boolean | undefined;
  /** The claim that contains the groups. */
  readonly groups: string;
  /** Maps a group to a role, or to the sites that its members may open. */
  readonly roles: Readonly<Record<string, StaffRole | readonly string[]>>;
}

/** The key in `roles` that matches everyone who signs in. */
const ANY_GROUP = '*';

const GOOGLE_ISSUER = /^https:\/\/accounts\.google\.com\/?$/i;

/** A longer list of groups is truncated in messages. */
const MAX_GROUPS_SHOWN = 20;

/** @param claims validated by the OpenID Connect library, which requires `iss` and `sub` */
export function accountFromClaims({ iss, sub }: OidcClaims): Account {
  if (typeof iss === 'string' && typeof sub === 'string' && sub !== '') return { issuer: iss, subject: sub };
  throw new CoveyError('denied', 'The provider did not identify your account: "iss" or "sub" is missing.');
}

/**
 * Returns the person's user name in the cluster, and the highest role of their groups.
 * @throws CoveyError `denied` if the claims cannot belong to a user of the cluster
 */
export function userFromClaims(
  claims: OidcClaims,
  mapping: ClaimMapping,
): { name: string; role: StaffRole | undefined } {
  const { user, domain, roles } = mapping;
  const claimed = claims[user];
  if (typeof claimed !== 'string' || claimed === '') {
    throw new CoveyError(
      'denied',
      `The provider did not send your user name: the claim "${user}" is missing.`,
      {
        hint: `Ask an admin to set \`login.user\` to another claim. The provider sent these claims: ${Object.keys(claims).join(', ')}.`,
      },
    );
  }
  if (user === 'email' && !mapping.allowUnverifiedEmail && !isEmailVerified(claims)) {
    throw new CoveyError('denied', `The provider has not verified the address ${claimed}.`, {
      hint: 'Verify it there and sign in again. If users cannot choose their address at this provider, an admin can set `login.allowUnverifiedEmail`.',
    });
  }
  const name = toUserName(claimed, domain);
  assertGoogleDomain(claims, mapping, claimed);
  return { name, role: roleOfGroups(groupsFromClaims(claims, mapping), roles) };
}

export const groupsFromClaims = (claims: OidcClaims, { groups }: Pick<ClaimMapping, 'groups'>): string[] =>
  [claims[groups]].flat().filter((group) => typeof group === 'string');

/** Returns the highest role that the mapping assigns to a member of these groups. */
export function roleOfGroups(groups: readonly string[], roles: ClaimMapping['roles']): StaffRole | undefined {
  const granted = [ANY_GROUP, ...groups].map((group) => Object.hasOwn(roles, group) && roles[group]);
  return STAFF_ROLES.find((role) => granted.includes(role));
}

/** Returns the sites of all of these groups. */
function sitesOfGroups(groups: readonly string[], roles: ClaimMapping['roles']): string[] {
  const granted = [ANY_GROUP, ...groups].map((group) => (Object.hasOwn(roles, group) ? roles[group] : []));
  return [...new Set(granted.flatMap((each) => (typeof each === 'object' ? each : [])))];
}

const MAX_FULL_NAME_CHARS = 200;

/**
 * Returns the sites of the person's groups, and the profile that those sites receive. Apps match
 * accounts by the address, so an unverified one is omitted.
 */
export function siteAccessFromClaims(
  claims: OidcClaims,
  mapping: ClaimMapping,
): Pick<SessionClaims, 'sites' | 'email' | 'full_name'> {
  const { email, name } = claims;
  const sites = sitesOfGroups(groupsFromClaims(claims, mapping), mapping.roles);
  const isTrusted = mapping.allowUnverifiedEmail || isEmailVerified(claims);
  const fullName = typeof name === 'string' ? name.replace(/[\p{Cc}\s]+/gu, ' ').trim() : '';
  return {
    ...(sites.length > 0 && { sites }),
    ...(isTrusted && typeof email === 'string' && isEmailAddress(email) && { email }),
    ...(fullName && { full_name: [...fullName].slice(0, MAX_FULL_NAME_CHARS).join('') }),
  };
}

/** Amazon Cognito sends the flag as a string. Entra has no such claim, but offers `xms_edov`. */
const isEmailVerified = (claims: OidcClaims): boolean =>
  [true, 'true'].some((yes) => (claims.email_verified ?? claims.xms_edov) === yes);

/**
 * Anyone who once received mail at an address can keep a private Google account under it. Only the
 * claim `hd` shows that the organization manages the account. Gmail accounts have no `hd`.
 */
function assertGoogleDomain(
  { hd }: OidcClaims,
  { issuer = '', domain }: ClaimMapping,
  address: string,
): void {
  if (!GOOGLE_ISSUER.test(issuer) || domain === undefined || foldCase(domain) === 'gmail.com') return;
  if (typeof hd === 'string' && foldCase(hd) === foldCase(domain)) return;
  throw new CoveyError(
    'denied',
    `The Google account ${address} is not managed by the organization ${domain}.`,
    {
      hint: 'Sign in with your Google Workspace account.',
    },
  );
}

/** Returns a sentence about the groups that the provider sent, to debug `login.roles`. */
export function describeGroups(claims: OidcClaims, { groups: claim }: Pick<ClaimMapping, 'groups'>): string {
  const groups = [claims[claim] ?? []].flat().map((group) => JSON.stringify(group));
  if (groups.length > 0) {
    const more = groups.length > MAX_GROUPS_SHOWN ? ` and ${groups.length - MAX_GROUPS_SHOWN} more` : '';
    return `The provider sent these groups: ${groups.slice(0, MAX_GROUPS_SHOWN).join(', ')}${more}.`;
  }
  if (Object.hasOwn(Object(claims._claim_names), claim) || claims.hasgroups === true)
    return `The provider left out the claim "${claim}" because the account has too many groups. Configure it to send only the groups assigned to covey, or use app roles.`;
  return `The provider sent no groups in the claim "${claim}".`;
}

/**
 * Strips the domain from a name. A name in another domain is a different person and is rejected.
 */
function toUserName(claimed: string, domain: string | undefined): string {
  const at = claimed.lastIndexOf('@');
  const isInDomain = domain !== undefined && foldCase(claimed.slice(at + 1)) === foldCase(domain);
  const name = at > 0 && isInDomain ? claimed.slice(0, at) : claimed;
  if (isUserName(name) && (domain === undefined || name !== claimed)) return name;
  throw new CoveyError(
    'denied',
    `You signed in as ${claimed}, which is not a valid user name for this cluster.`,
    {
      hint: domain
        ? `Sign in with an account in the domain ${domain}.`
        : 'Ask an admin to set `login.domain` to the domain after the @, or `login.user` to another claim.',
    },
  );
}
