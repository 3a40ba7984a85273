import { caPinOf, readToken } from '../access/token.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { PeerTarget } from '../rpc/dial.ts';
import { fetchPinnedCa } from '../rpc/pinned-ca.ts';
import type { TlsKeys } from '../rpc/tls.ts';

/**
 * Returns the connection keys for a token. If `ca` is not given, fetches the CA certificate from a
 * peer.
 * @throws CoveyError `invalid` if the token is malformed or belongs to another CA, and
 * `unavailable` if no peer of the token's cluster responds
 */
export async function loadKeysForToken(
  text: string,
  { ca, peers }: { ca: string | undefined; peers: () => Promise<readonly PeerTarget[]> },
): Promise<TlsKeys> {
  const { pin } = readToken(text);
  if (ca !== undefined && caPinOf(ca) !== pin) {
    throw new CoveyError('invalid', 'The token and the CA certificate belong to different clusters.', {
      hint: "Select the token's cluster with `--cluster`, or log in to it with `covey login NODE`.",
    });
  }
  return { ca: ca ?? (await fetchCaCertificate(await peers(), pin)), cert: '', key: '', token: text.trim() };
}

async function fetchCaCertificate(peers: readonly PeerTarget[], pin: string): Promise<string> {
  const failures: string[] = [];
  for (const peer of peers) {
    try {
      return await fetchPinnedCa(peer, pin);
    } catch (thrown) {
      failures.push(asCoveyError(thrown).message);
    }
  }
  throw new CoveyError(
    'unavailable',
    `Cannot reach any peer of the token's cluster:\n  ${failures.join('\n  ')}`,
    {
      hint: 'Check that the address belongs to a node of the cluster. The person who issued the token can confirm it.',
    },
  );
}
