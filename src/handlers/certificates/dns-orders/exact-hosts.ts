import { fallbackTimeOf, findNewestCertificate } from '../../../proxy/certificates/newest.ts';
import type { CaddyStorage } from '../../../proxy/certificates/storage.ts';
import type { MissingCertificates } from '../orders/orders.ts';
import type { DnsOrderSite } from './sites.ts';

export interface ExactHostDeps {
  storage: Pick<CaddyStorage, 'certificatesNamed'>;
  /** The issuer directory of the peer's orders at the current CA. */
  issuer: string;
  missing: MissingCertificates;
  now: number;
}

/**
 * Returns who is responsible for the next certificate of an exact host, or undefined while Caddy's
 * first order may still succeed. A node cannot test whether the CA reaches it, so Caddy always has
 * its turn, and the peer orders only if there is evidence against it.
 */
export async function chooseOrderer(
  { storage, issuer, missing, now }: ExactHostDeps,
  { host, renewalRatio }: DnsOrderSite,
): Promise<'caddy' | 'peer' | undefined> {
  const newest = await findNewestCertificate(storage, host, issuer);
  if (newest === undefined) return missing.get(host) === 'unreachable' ? 'peer' : undefined;
  return newest.orderedBy === 'peer' || now >= fallbackTimeOf(newest, renewalRatio) ? 'peer' : 'caddy';
}
