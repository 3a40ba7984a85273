import type { JsonObject } from '../../lib/json.ts';
import { RELAY_HOST_SUFFIX } from '../../render/haproxy/shared-hosts.ts';
import type { KeyPair } from '../certificates/x509.ts';

// A request is offloaded if a trusted proxy has terminated its TLS and sent it to port 80. Caddy's
// HTTP server passes it to the TLS server (`trusted-proxies.ts`).

/** The TLS server name of that connection. No app can claim it, and HAProxy routes no client to it. */
export const OFFLOAD_SERVER_NAME = `offload${RELAY_HOST_SUFFIX}`;

const OFFLOADED_VARIABLE = 'covey_offloaded';

export const markOffloaded: JsonObject = { handler: 'vars', [OFFLOADED_VARIABLE]: 'yes' };

/** Matches an offloaded request in the TLS server. */
export const isOffloaded: JsonObject = { vars: { [OFFLOADED_VARIABLE]: ['yes'] } };

/** Creates the certificate for `OFFLOAD_SERVER_NAME`. With it, a site needs no certificate of its own. */
export async function createOffloadCertificate(): Promise<KeyPair> {
  // The certificate library is large, and most clusters have no trusted proxy.
  const { createSelfSignedCertificate } = await import('../certificates/self-signed.ts');
  return createSelfSignedCertificate(OFFLOAD_SERVER_NAME);
}
