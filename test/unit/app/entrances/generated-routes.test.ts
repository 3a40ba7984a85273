import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { routesInRecordTexts } from '../../../../src/app/entrances/old-routes.ts';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';

const HOSTS = ['a.example.com', 'b.example.com', '*.c.example.com'];
const MIDDLEWARES = {
  'traefik.http.middlewares.auth.basicauth.users': `bob:$$2y$$05$$${'a'.repeat(53)}`,
  'traefik.http.middlewares.office.ipallowlist.sourcerange': '10.0.0.0/8',
  'traefik.http.middlewares.strip.stripprefix.prefixes': '/v1',
};

const router = fc.record({
  host: fc.constantFrom(...HOSTS.slice(0, 2)),
  path: fc.constantFrom('', '/admin', '/admin/', '/v1', '/v1/a.b+c', '/v1/Admin'),
  middlewares: fc.subarray(['auth', 'office', 'strip']),
});

const labels = fc
  .tuple(fc.array(router, { minLength: 1, maxLength: 3 }), fc.constantFrom('http', 'http', 'https', 'h2c'))
  .map(([routers, scheme]) => ({
    ...MIDDLEWARES,
    'traefik.http.services.web.loadbalancer.server.scheme': scheme,
    ...Object.fromEntries(
      routers.flatMap(({ host, path, middlewares }, index) => [
        [`traefik.http.routers.r${index}.rule`, `Host(\`${host}\`)${path && ` && PathPrefix(\`${path}\`)`}`],
        [`traefik.http.routers.r${index}.middlewares`, middlewares.join()],
      ]),
    ),
  }));

const web = fc.record({
  ports: fc.subarray(['80:80', '443:443', '8080:8080', '8443:8443', '2222:22', '5432:5432', '53:53/udp']),
  labels: fc.option(labels, { nil: {} }),
  more: fc.constantFrom<object>(
    {},
    {},
    { network_mode: 'host' },
    { network_mode: 'service:api' },
    { image: 'traefik:3', command: ['--entrypoints.websecure.http.tls=true'] },
  ),
});

const domain = fc
  .tuple(
    fc.constantFrom(...HOSTS),
    fc.constantFrom('', '', '/v1'),
    fc.constantFrom('web:80', 'web:8080', 'web:8443', 'api:3000'),
  )
  .map(([host, path, upstream]) => `${host}${path}=${upstream}`);

test('the routes of generated sites and ports equal those in their rendered text', () => {
  const seen = new Set<string>();
  fc.assert(
    fc.property(web, fc.array(domain, { minLength: 1, maxLength: 4 }), ({ ports, labels, more }, domains) => {
      const { release, problems } = routeApp(
        { web: { ...publish(...ports), labels, ...more }, api: publish('7000:7001') },
        { domains, settings: { keeps_host_network: true } },
      );
      expect(problems).toEqual([]);
      const { caddyfile = '', haproxy = {}, containers: ct = {}, routes } = release ?? {};
      const inText = routesInRecordTexts({ caddyfile, haproxy, ct, settings: appSettingsSchema.parse({}) });
      expect(routes?.sites).toEqual(inText.sites);
      expect(routes?.ports.filter(({ is_proxied }) => is_proxied)).toEqual(inText.ports);
      for (const site of inText.sites)
        for (const feature of [...Object.keys(site), site.protocol ?? '', ...site.restricted])
          seen.add(feature);
    }),
    { numRuns: 250, seed: 6 },
  );
  expect([...seen]).toEqual(expect.arrayContaining(['is_fallback', 'on_host', 'h2c', 'https', '/admin']));
});
