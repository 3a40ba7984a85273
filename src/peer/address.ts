import type { Members } from '../consul/members.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';

/** The node's address is the one that Consul advertises: another in the settings is a mistake. */
export function assertSameAddress(advertised: string, configured: string): void {
  if (advertised === configured) return;
  throw new CoveyError(
    'invalid',
    `Consul advertises ${advertised}, but the address in the settings is ${configured}.`,
    {
      hint: "Correct `address` or `interface` in /etc/covey/covey.yml, or Consul's `bind_addr`.",
    },
  );
}

/** IP of a member by name, asked anew each time: a node may come back with another address. */
export function addressBook(members: Pick<Members, 'list'>): (node: string) => Promise<string | undefined> {
  return async (node) => (await members.list()).find((member) => member.name === node)?.address;
}

/** Where the settings name an address; without an answer of Consul it is not checked. */
export async function checkAddress(
  members: Pick<Members, 'self'>,
  configured: string | undefined,
  { logger, signal }: { logger: Logger; signal: AbortSignal },
): Promise<void> {
  if (configured === undefined) return;
  const self = await members.self(signal).catch((thrown) => {
    logger.warn(`Cannot compare the configured address with Consul's: ${asCoveyError(thrown).message}`);
  });
  if (self) assertSameAddress(self.address, configured);
}
