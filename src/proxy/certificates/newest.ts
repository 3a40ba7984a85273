// An exact host can have two certificates: one that Caddy has ordered, which needs a connection from
// the CA, and one that the peer has ordered with a DNS-01 challenge. The one that expires later is in
// use. That depends only on Caddy's storage, so the choice follows moves, failovers and restores.
import type { CaddyStorage } from './storage.ts';
import { isPeerIssuer } from './wildcards.ts';
import { type KeyPair, parseLeafCertificate } from './x509.ts';

/** By default a certificate is renewed when this part of its lifetime is left. */
export const DEFAULT_RENEWAL_RATIO = 1 / 3;

/** The other challenge is tried when this part of the renewal window is left, before status warns. */
const FALLBACK_RATIO = 3 / 4;

/** Times are in Unix milliseconds. */
export interface NewestCertificate extends KeyPair {
  orderedBy: 'caddy' | 'peer';
  startsAt: number;
  expiresAt: number;
}

/**
 * Returns the host's ACME certificate that expires last, or undefined if it has none.
 * @param peerIssuer the issuer directory of the peer's orders at the current CA
 */
export async function findNewestCertificate(
  storage: Pick<CaddyStorage, 'certificatesNamed'>,
  host: string,
  peerIssuer: string,
): Promise<NewestCertificate | undefined> {
  const candidates = (await storage.certificatesNamed([host])).flatMap(
    ({ issuer, certificate, key }): NewestCertificate[] => {
      if (issuer === 'local' || (isPeerIssuer(issuer) && issuer !== peerIssuer)) return [];
      const leaf = parseLeafCertificate({ certificate, key });
      if (leaf === undefined) return [];
      const validity = { startsAt: leaf.validFromDate.getTime(), expiresAt: leaf.validToDate.getTime() };
      return [{ certificate, key, orderedBy: issuer === peerIssuer ? 'peer' : 'caddy', ...validity }];
    },
  );
  return candidates.toSorted((a, b) => b.expiresAt - a.expiresAt)[0];
}

/** Returns from when a certificate's renewal is considered to fail, in Unix milliseconds. */
export const fallbackTimeOf = (
  { startsAt, expiresAt }: Pick<NewestCertificate, 'startsAt' | 'expiresAt'>,
  renewalRatio: number = DEFAULT_RENEWAL_RATIO,
): number => expiresAt - (expiresAt - startsAt) * renewalRatio * FALLBACK_RATIO;
