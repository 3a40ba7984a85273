import type { CaddySettings } from '../../../src/render/caddy.ts';

export const CLIENT = '203.0.113.9';

/** The headers with which a proxy that has terminated TLS forwards a request to port 80. */
export const OFFLOADED = { 'x-forwarded-for': CLIENT, 'x-forwarded-proto': 'https' };

/** No site can get a certificate, because nothing listens at the CA's address in Caddy's container. */
export const WITHOUT_CERTIFICATES: CaddySettings = {
  internalCa: false,
  acme: { ca: 'https://127.0.0.1:1/directory' },
};
