import { isJsonObject } from '../../lib/json.ts';
import { PERMISSION_ADDRESS } from '../../render/caddyfile/on-demand.ts';
import type { CaddyConfig } from './config-schema.ts';

/** Returns the socket on which the peer decides whether Caddy may order a certificate. */
export const permissionSocket = (run: string): string => `${run}/certificate-permission.sock`;

/** The certificates in Caddy's storage, as its container sees them. */
const STORED_CERTIFICATES = '/data/caddy/certificates';

const DOMAIN = '{http.request.uri.query.domain}';

/**
 * Adds the server that Caddy asks before it loads or orders an on-demand certificate, if a site
 * needs it. Caddy can ask only over TCP, so this server passes the question to the peer's socket.
 * It approves stored certificates itself, so that their hosts do not depend on the peer.
 * @param run the socket directory, as Caddy sees it
 */
export function withPermissionServer(config: CaddyConfig, run: string): CaddyConfig {
  const { http, tls } = config.apps ?? {};
  const automation = isJsonObject(tls) ? tls.automation : undefined;
  if (http === undefined || !isJsonObject(automation) || automation.on_demand === undefined) return config;
  const isStored = { file: { root: STORED_CERTIFICATES, try_files: [`/*/${DOMAIN}/${DOMAIN}.crt`] } };
  const server = {
    listen: [PERMISSION_ADDRESS],
    automatic_https: { disable: true },
    routes: [
      { match: [isStored], handle: [{ handler: 'static_response', status_code: 200 }], terminal: true },
      { handle: [{ handler: 'reverse_proxy', upstreams: [{ dial: `unix/${permissionSocket(run)}` }] }] },
    ],
  };
  const servers = { ...http.servers, 'covey-permission': server };
  return { ...config, apps: { ...config.apps, http: { ...http, servers } } };
}
