import type { AuthenticatedCaller } from '../../../access/authenticate.ts';
import { READERS } from '../../../access/rules.ts';
import type { AppRecord } from '../../../app/record.ts';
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

/** The path must be inside the site however a server decodes it, so `/wiki/../admin` is not. */
function covers(site: string, { host, path }: SiteAddress): boolean {
  return (
    rulesForHost([{ site }], host).length > 0 &&
    isInsidePath(path.toLowerCase(), splitProtectedSite(site).path)
  );
}
