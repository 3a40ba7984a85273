import { expect, it } from 'vitest';
import type { CaddyConfig } from '../../../src/proxy/caddy/config-schema.ts';
import { withManagedCertificates } from '../../../src/proxy/caddy/managed.ts';

/**
 * Returns the adapted configuration of a site with `tls CERT KEY`, a second site of the same app,
 * and a site of another app.
 */
function config(certificates: object): CaddyConfig {
  const server = {
    listen: ['unix//run/covey/caddy-https.sock'],
    routes: [],
    tls_connection_policies: [
      { match: { sni: ['a.x.test'] }, certificate_selection: { any_tag: ['cert0'] } },
      {},
    ],
    logs: { logger_names: { 'a.x.test': ['shop'], 'b.x.test': ['shop/(1)'], 'c.x.test': ['blog'] } },
  };
  return { apps: { http: { servers: { srv0: server } }, tls: { certificates } } };
}

const load_files = [{ certificate: '/srv/x.pem', key: '/srv/x.key', tags: ['cert0'] }];

it('makes Caddy obtain certificates for other apps if one app loads its own', () => {
  expect(withManagedCertificates(config({ load_files })).apps?.tls).toEqual({
    certificates: { load_files, automate: ['c.x.test'] },
  });
});

it.each([
  ['no certificate is loaded', {}],
  ['certificates are being reissued', { load_files, load_pem: [] }],
])('changes nothing if %s', (_, certificates) => {
  expect(withManagedCertificates(config(certificates))).toEqual(config(certificates));
});
