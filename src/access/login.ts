import { CoveyError } from '../lib/errors.ts';
import type { Account } from './binding.ts';
import { foldCase, isUserName, STAFF, type StaffRole } from './people.ts';

/** What a provider says of who has signed in, by the names of its claims. */
export type Claims = Readonly<Record<string, unknown>>;

/** Which claims say who somebody is, as the settings have it. */
export interface Naming {
  readonly issuer?: string | undefined;
  /** Claim with his name. */
  readonly user: string;
  /** What stands behind the @ of each name, and is left out. */
  readonly domain?: string | undefined;
  readonly allowUnverifiedEmail?: boolean | undefined;
  /** Claim with his groups. */
  readonly groups: string;
  readonly roles: Readonly<Record<string, StaffRole>>;
}

/** In `roles`: whoever has signed in. */
const EVERYBODY = '*';

const GOOGLE_ISSUER = /^https:\/\/accounts\.google\.com\/?$/i;

/** A longer list of groups is truncated in messages. */
const MAX_GROUPS_SHOWN = 20;

/** @param claims validated by the OpenID Connect library, which requires `iss` and `sub` */
export function accountIn({ iss, sub }: Claims): Account {
  if (typeof iss === 'string' && typeof sub === 'string' && sub !== '') return { issuer: iss, subject: sub };
  throw new CoveyError('denied', 'The provider did not identify your account: "iss" or "sub" is missing.');
}

/**
 * The name that somebody has in the cluster, and the highest role of his groups.
 * @throws CoveyError `denied` for who can't be any of its users
 */
export function personIn(claims: Claims, naming: Naming): { name: string; role: StaffRole | undefined } {
  const { user, domain, groups, roles } = naming;
  const said = claims[user];
  if (typeof said !== 'string' || said === '') {
    throw new CoveyError(
      'denied',
      `The provider did not send your user name: the claim "${user}" is missing.`,
      {
        hint: `Ask an admin to set \`login.user\` to another claim. The provider sent these claims: ${Object.keys(claims).join(', ')}.`,
      },
    );
  }
  if (user === 'email' && !naming.allowUnverifiedEmail && !isEmailVerified(claims)) {
    throw new CoveyError('denied', `The provider has not verified the address ${said}.`, {
      hint: 'Verify it there and sign in again. If users cannot choose their address at this provider, an admin can set `login.allowUnverifiedEmail`.',
    });
  }
  const name = nameIn(said, domain);
  assertGoogleDomain(claims, naming, said);
  const own = [claims[groups]].flat();
  const given = [EVERYBODY, ...own].map((group) =>
    typeof group === 'string' && Object.hasOwn(roles, group) ? roles[group] : undefined,
  );
  return { name, role: STAFF.find((role) => given.includes(role)) };
}

/** Amazon Cognito sends the flag as a string. Entra has no such claim, but offers `xms_edov`. */
const isEmailVerified = (claims: Claims): boolean =>
  [true, 'true'].some((yes) => (claims.email_verified ?? claims.xms_edov) === yes);

/**
 * Anyone who once received mail at an address can keep a private Google account under it. Only the
 * claim `hd` shows that the organization manages the account. Gmail accounts have no `hd`.
 */
function assertGoogleDomain({ hd }: Claims, { issuer = '', domain }: Naming, address: string): void {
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
export function describeGroups(claims: Claims, { groups: claim }: Pick<Naming, 'groups'>): string {
  const groups = [claims[claim] ?? []].flat().map((group) => JSON.stringify(group));
  if (groups.length > 0) {
    const more = groups.length > MAX_GROUPS_SHOWN ? ` and ${groups.length - MAX_GROUPS_SHOWN} more` : '';
    return `The provider sent these groups: ${groups.slice(0, MAX_GROUPS_SHOWN).join(', ')}${more}.`;
  }
  if (Object.hasOwn(Object(claims._claim_names), claim) || claims.hasgroups === true)
    return `The provider left out the claim "${claim}" because the account has too many groups. Configure it to send only the groups assigned to covey, or use app roles.`;
  return `The provider sent no groups in the claim "${claim}".`;
}

/** Names of another domain are those of other people. */
function nameIn(said: string, domain: string | undefined): string {
  const at = said.lastIndexOf('@');
  const isThere = domain !== undefined && foldCase(said.slice(at + 1)) === foldCase(domain);
  const name = at > 0 && isThere ? said.slice(0, at) : said;
  if (isUserName(name) && (domain === undefined || name !== said)) return name;
  throw new CoveyError(
    'denied',
    `You signed in as ${said}, which is not a valid user name for this cluster.`,
    {
      hint: domain
        ? `Sign in with an account in the domain ${domain}.`
        : 'Ask an admin to set `login.domain` to the domain after the @, or `login.user` to another claim.',
    },
  );
}
