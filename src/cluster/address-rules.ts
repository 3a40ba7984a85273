import { type AppProtection, clientAddressesOf } from '../app/protection.ts';
import type { Kv } from '../consul/kv.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { isAddressListName } from '../render/client-addresses.ts';
import { loadAddressListNames } from './address-lists.ts';

async function missingLists(
  kv: Pick<Kv, 'get'>,
  from: readonly string[],
  signal: AbortSignal,
): Promise<string[]> {
  const names = from.filter(isAddressListName);
  if (names.length === 0) return [];
  const existing = await loadAddressListNames(kv, signal);
  return names.filter((name) => !existing.includes(name));
}

const creationHint = (name: string): string =>
  `An admin creates it with \`covey cluster config set addresses.${name} ADDRESSES\`.`;

/**
 * Checks the address lists that a request names. A tenant may not read the cluster's settings, and
 * would see a list's addresses in the configuration of their app.
 * @throws CoveyError `denied` for a tenant, `not-found`
 */
export async function assertAddressListsUsable(
  kv: Pick<Kv, 'get'>,
  from: readonly string[],
  { isTenant, signal }: { isTenant: boolean; signal: AbortSignal },
): Promise<void> {
  if (isTenant && from.some(isAddressListName))
    throw new CoveyError('denied', "A tenant cannot use the cluster's address lists.", {
      hint: 'Specify the addresses and networks themselves.',
    });
  const [missing] = await missingLists(kv, from, signal);
  if (missing !== undefined)
    throw new CoveyError('not-found', `The cluster has no address list ${missing}.`, {
      hint: `${creationHint(missing)} A host name cannot be used.`,
    });
}

/** Returns a warning for each list that the rules of a restored app name and that the cluster does not have. */
export async function missingAddressListWarnings(
  kv: Pick<Kv, 'get'>,
  rules: AppProtection,
  signal: AbortSignal,
): Promise<Problem[]> {
  return (await missingLists(kv, clientAddressesOf(rules), signal)).map((name) =>
    createWarning('address-list-missing', {
      subject: name,
      message: `The app's protection names the address list ${name}, which does not exist and admits no client.`,
      fix: creationHint(name),
    }),
  );
}
