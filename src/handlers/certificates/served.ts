import { readlink } from 'node:fs/promises';
import { connect as connectSocket } from 'node:net';
import { basename, join } from 'node:path';
import { connect, createSecureContext, type SecureContext } from 'node:tls';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { issuerNameOf } from '../../proxy/certificates/x509.ts';

/** The validity period of a certificate, in unix milliseconds. */
export interface ServedCertificateValidity {
  issuedAt: number;
  expiresAt: number;
}

export interface ServedCertificate extends ServedCertificateValidity {
  issuer: string;
}

/** Each Caddy configuration listens on its own socket. */
interface CaddyTlsSockets {
  directory: string;
  /** The symbolic link by which HAProxy finds the current socket. */
  link: string;
}

const HANDSHAKE_TIMEOUT_MS = 5_000;

/** All probes share one context, because creating it is a third of the cost of a probe. */
let secureContext: SecureContext | undefined;

/**
 * Returns the certificate that Caddy serves for a host, or null if it has none.
 * Unlike Caddy's storage, a handshake also shows certificates that a CADDYFILE loads from files.
 * @throws CoveyError `unavailable` if Caddy does not respond
 */
export async function probeServedCertificate(
  sockets: CaddyTlsSockets,
  host: string,
  signal: AbortSignal,
): Promise<ServedCertificate | null> {
  try {
    const socket = join(sockets.directory, basename(await readlink(sockets.link)));
    return await handshake(socket, host, signal);
  } catch (cause) {
    const message = `Cannot read the certificate of ${host} from Caddy: ${asCoveyError(cause).message}`;
    throw new CoveyError('unavailable', message, {
      cause,
      hint: 'Run `docker logs covey-caddy` to see the cause.',
    });
  }
}

function handshake(socket: string, host: string, signal: AbortSignal): Promise<ServedCertificate | null> {
  const limit = AbortSignal.any([signal, AbortSignal.timeout(HANDSHAKE_TIMEOUT_MS)]);
  const transport = connectSocket({ path: socket, signal: limit });
  secureContext ??= createSecureContext({ ca: [] });
  // Nothing is sent over the connection, and an expired certificate must be readable.
  const tls = connect({ socket: transport, servername: host, secureContext, rejectUnauthorized: false });
  return new Promise<ServedCertificate | null>((resolve, reject) => {
    tls.once('secureConnect', () => {
      const leaf = tls.getPeerX509Certificate();
      resolve(
        leaf
          ? {
              issuer: issuerNameOf(leaf),
              issuedAt: leaf.validFromDate.getTime(),
              expiresAt: leaf.validToDate.getTime(),
            }
          : null,
      );
    });
    tls.on('error', (cause: NodeJS.ErrnoException) => {
      // Caddy sends this alert if it has no certificate for the name.
      if (cause.code === 'ERR_SSL_TLSV1_ALERT_INTERNAL_ERROR') resolve(null);
      else reject(cause);
    });
  }).finally(() => tls.destroy());
}
