import { createHmac, timingSafeEqual } from 'node:crypto';

/** The header with which a health check proves to a protected site that it comes from the cluster. */
export const CHECK_PROOF_HEADER = 'Covey-Check';

/** Returns the secret that the nodes share for these proofs. */
export type CheckProofKey = () => string;

/** Returns a URL without its scheme and port, which a site does not see. */
export const checkedAddressOf = ({ hostname, pathname, search }: URL): string =>
  `${hostname}${pathname}${search}`;

/** A proof is valid for one address, because the server at that address receives it. */
export const checkProofFor = (key: string, address: string): string =>
  createHmac('sha256', key).update(`site check ${address}`).digest('base64url');

export function isValidCheckProof(key: string, address: string, proof: string): boolean {
  const [presented, expected] = [Buffer.from(proof), Buffer.from(checkProofFor(key, address))];
  return presented.length === expected.length && timingSafeEqual(presented, expected);
}
