// An app belongs to the user who creates it, but an operator may have given a tenant's app further settings.
import { isDeepStrictEqual } from 'node:util';
import { parseClientAddresses } from '../../app/client-addresses.ts';
import { parseLink } from '../../app/description/link-row.ts';
import type { Description } from '../../app/description/table.ts';
import { splitBlock } from '../../lib/blocks.ts';
import { isAddressListName } from '../../render/client-addresses.ts';

/** No connection comes from this address. A rule without any address would ask for the sign-in instead. */
const NO_CLIENT = '0.0.0.0';

function withoutLists(from: readonly string[]): string[] {
  const addresses = parseClientAddresses(from).filter((each) => !isAddressListName(each));
  return addresses.length > 0 ? addresses : [NO_CLIENT];
}

/**
 * Splits the settings of a new app into those with which its tenant can create it, and those that only an
 * operator can set afterwards. The first part admits no client that the complete rules reject.
 * @param isOwnApp whether the tenant may link to this app
 */
export function splitForTenant(
  settings: Description,
  isOwnApp: (app: string) => boolean,
): { byTenant: Description; byOperator: Description } {
  const { protect, block, links, follow } = settings;
  const narrowed: Description = {
    protect: protect?.map((rule) => (rule.from ? { ...rule, from: withoutLists(rule.from) } : rule)),
    block: block?.filter((entry) => !isAddressListName(splitBlock(entry).client)),
    links: links?.filter((link) => isOwnApp(parseLink(link).target)),
    // A tenant may report only to the host of the repository.
    follow: typeof Object(follow).report === 'string' ? undefined : follow,
  };
  const differs = ([key, value]: [string, unknown]) =>
    key in narrowed && !isDeepStrictEqual(value ?? undefined, Object(narrowed)[key] ?? undefined);
  return {
    byTenant: { ...settings, ...narrowed },
    byOperator: Object.fromEntries(Object.entries(settings).filter(differs)),
  };
}
