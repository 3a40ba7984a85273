import { type AppProtection, clientAddressesOf } from '../../../app/protection.ts';
import { loadAddressListNames } from '../../../cluster/address-lists.ts';
import { hasVersion, type PeerReports, reportedPeers } from '../../../cluster/node-support.ts';
import type { AppRecords } from '../../../cluster/records.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Member } from '../../../consul/members.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import { isAddressListName } from '../../../render/client-addresses.ts';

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

/**
 * An older peer would open a protected port to everyone, and reject the listed clients of a site.
 * @throws CoveyError `refused`, naming the nodes
 */
export function assertAddressRulesSupported(
  gossip: PeerReports,
  { members, records }: { members: readonly Member[]; records: AppRecords },
): void {
  // The report of a node that is down can be lost. An existing rule shows that the node has passed this check.
  const hasPassed = records.readable.some(({ record }) => clientAddressesOf(record).length > 0);
  const older = reportedPeers(gossip, members)
    .filter(({ peer, isDown }) => (peer ? !hasVersion('0.5.0', peer.version) : !(isDown && hasPassed)))
    .map(({ member }) => member.name);
  if (older.length > 0)
    throw new CoveyError(
      'refused',
      `A protection by address needs a newer version of covey on ${older.join(', ')}, because every node must enforce it.`,
      { hint: 'Finish the upgrade of the cluster, and start the nodes that are down.' },
    );
}
