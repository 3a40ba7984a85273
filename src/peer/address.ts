import type { ConsulMembers, Member } from '../consul/members.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';

/**
 * Throws if the configured address differs from the one that Consul advertises, which is
 * authoritative.
 */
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

/**
 * Returns a function that resolves a member's name to its IP address. Consul is queried unless it has just
 * listed the member as alive, because a node that was down may come back with another address.
 * @param lastKnown returns the nodes to use while Consul's agent is unavailable
 */
export function createAddressResolver(
  members: Pick<ConsulMembers, 'list' | 'recent'>,
  lastKnown: () => readonly Pick<Member, 'name' | 'address'>[] = () => [],
): (node: string) => Promise<string | undefined> {
  return async (node) => {
    const alive = members.recent()?.find(({ name, state }) => name === node && state === 'alive');
    try {
      return (alive ?? (await members.list()).find(({ name }) => name === node))?.address;
    } catch (thrown) {
      const known = lastKnown().find(({ name }) => name === node);
      if (known && asCoveyError(thrown).code === 'unavailable') return known.address;
      throw thrown;
    }
  };
}

/**
 * Compares the configured address, if any, with Consul's. Only logs a warning if Consul does not
 * respond.
 */
export async function checkConfiguredAddress(
  members: Pick<ConsulMembers, 'self'>,
  configured: string | undefined,
  { logger, signal }: { logger: Logger; signal: AbortSignal },
): Promise<void> {
  if (configured === undefined) return;
  const self = await members.self(signal).catch((thrown) => {
    logger.warn(`Cannot compare the configured address with Consul's: ${asCoveyError(thrown).message}`);
  });
  if (self) assertSameAddress(self.address, configured);
}
