// Validates the parts of a user that concern protected sites.
import type { User, UserRole } from '../../access/people.ts';
import type { User__Output as GivenUser } from '../../generated/covey/v1/User.ts';
import { CoveyError } from '../../lib/errors.ts';
import { isEmailAddress, isGrantedSite } from '../../lib/input-rules.ts';

const MAX_SITES = 100;

/**
 * Returns the sites and the email address to store. Those that the request omits stay as they are.
 * @throws CoveyError `invalid`
 */
export function validateSiteFields(
  { name, role }: { name: string; role: UserRole },
  requested: Partial<Pick<GivenUser, 'sites' | 'email'>>,
  current: Pick<User, 'sites' | 'email'>,
): Pick<User, 'sites' | 'email'> {
  const email = requested.email ?? current.email;
  if (email && !isEmailAddress(email))
    throw new CoveyError('invalid', `${JSON.stringify(email)} is not a valid email address.`, {
      hint: 'Use an address such as anna@example.com.',
    });
  const given = requested.sites ?? [];
  if (role !== 'site-user') {
    if (given.length === 0) return email ? { email } : {};
    throw new CoveyError('invalid', `Only site users have sites, and ${name} would have the role ${role}.`, {
      hint: 'Omit `--site`, or use `--role site-user`.',
    });
  }
  const sites = given.length > 0 ? [...new Set(given.map(parseGrantedSite))] : (current.sites ?? []);
  if (sites.length === 0 || sites.length > MAX_SITES)
    throw new CoveyError('invalid', `The site user ${name} needs 1 to ${MAX_SITES} sites.`, {
      hint: 'Name each site with `--site HOST`. A wildcard such as "*.example.com" covers several hosts.',
    });
  return { sites, ...(email && { email }) };
}

/** Also accepts the URL of a site. */
function parseGrantedSite(text: string): string {
  const site = text.toLowerCase().replace(/^https?:\/\/|\/$/g, '');
  if (isGrantedSite(site)) return site;
  throw new CoveyError('invalid', `${JSON.stringify(text)} is not a valid site.`, {
    hint: 'Use HOST or HOST/PATH without a port, such as wiki.example.com or "*.example.com".',
  });
}
