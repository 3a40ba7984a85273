import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { isIP } from 'node:net';
import { connect, type DetailedPeerCertificate } from 'node:tls';
import { caPinOf } from '../access/token.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { joinSentences } from '../lib/output-block.ts';
import { DEFAULT_DIAL_TIMES, formatPeerTarget, type PeerTarget } from './dial.ts';

/**
 * Fetches the cluster's CA certificate in PEM format, for a client that has only its pin. A peer
 * sends the CA certificate in its TLS chain. This function neither verifies that peer nor sends it
 * any data. Open later connections with the result, which verifies the peer as usual.
 * @throws CoveyError `unavailable` if the target is unreachable or belongs to another CA
 */
export async function fetchPinnedCa(target: PeerTarget, pin: string): Promise<string> {
  const where = formatPeerTarget(target);
  const socket = connect({
    host: target.host,
    port: target.port,
    ALPNProtocols: ['h2'],
    minVersion: 'TLSv1.3',
    servername: isIP(target.host) === 0 ? target.host : 'covey',
    rejectUnauthorized: false,
  });
  socket.on('error', () => undefined); // The `once` calls below receive the error too.
  try {
    await once(socket, 'connect', { signal: AbortSignal.timeout(DEFAULT_DIAL_TIMES.connect) });
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(DEFAULT_DIAL_TIMES.greeting) });
    const found = presentedChain(socket.getPeerCertificate(true)).find((each) => isPinned(each, pin));
    if (found) return found.toString();
  } catch (cause) {
    const why = asCoveyError(cause).code === 'timeout' ? 'the connection timed out' : String(cause);
    throw new CoveyError('unavailable', joinSentences([`Cannot connect to ${where}: ${why}`]), {
      cause,
      hint: 'Check that the address is correct, and that the node and its peer are running.',
    });
  } finally {
    socket.destroy();
  }
  throw new CoveyError('unavailable', `${where} is not a node of the cluster that issued the token.`, {
    hint: 'Ask the admin who created the token for the address of a node.',
  });
}

/** Returns the certificate chain that the peer presented, up to the self-signed root. */
function presentedChain(first: DetailedPeerCertificate): X509Certificate[] {
  const chain: X509Certificate[] = [];
  let next: DetailedPeerCertificate | undefined = first;
  for (const seen = new Set(); next?.raw && !seen.has(next.fingerprint256); next = next.issuerCertificate) {
    seen.add(next.fingerprint256);
    chain.push(new X509Certificate(next.raw));
  }
  return chain;
}

/** Requires a self-signature by the pinned key, so that the dates and names cannot be forged. */
const isPinned = (certificate: X509Certificate, pin: string): boolean =>
  certificate.ca && certificate.verify(certificate.publicKey) && caPinOf(certificate.toString()) === pin;
