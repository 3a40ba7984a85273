import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { READERS } from '../../../access/rules.ts';
import type { AppRecord } from '../../../app/record.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { rulesForHost, splitProtectedSite } from '../../../render/protection.ts';
import { isInsidePath } from '../../../render/request-paths.ts';
import type { Caller } from '../../../rpc/handler.ts';

/** The host in lower case, and the path as the client sent it. */
type SiteAddress = { host: string; path: string };

/** Whether a caller may open an address of an app that requires covey's sign-in. */
export function mayOpenSite(
  { role, tenant, sites = [], deployScope }: Caller | AuthenticatedCaller,
  { owner }: Pick<AppRecord, 'owner'>,
  address: SiteAddress,
): boolean {
  if (deployScope) return false;
  if (['admin', ...READERS].includes(role)) return true;
  return (tenant !== undefined && tenant.name === owner) || sites.some((site) => covers(site, address));
}

/** Returns the authenticated user, or undefined if they are rejected or may not open the address. */
export function permittedUserOf(
  authenticate: () => AuthenticatedCaller,
  record: Pick<AppRecord, 'owner'>,
  address: SiteAddress,
): AuthenticatedCaller | undefined {
  try {
    const caller = authenticate();
    return mayOpenSite(caller, record, address) ? caller : undefined;
  } catch (thrown) {
    if (['denied', 'invalid'].includes(asCoveyError(thrown).code)) return undefined;
    throw thrown;
  }
}

/** Returns the path of the caller's site that contains the address, or `/` if their role permits it. */
export const permittedPathOf = ({ sites = [] }: AuthenticatedCaller, address: SiteAddress): string =>
  splitProtectedSite(sites.find((site) => covers(site, address)) ?? '').path || '/';

/** The path must be inside the site however a server decodes it, so `/wiki/../admin` is not. */
function covers(site: string, { host, path }: SiteAddress): boolean {
  return (
    rulesForHost([{ site }], host).length > 0 &&
    isInsidePath(path.toLowerCase(), splitProtectedSite(site).path)
  );
}
