import { expect, it } from 'vitest';
import { limitsSchema } from '../../../../../src/access/people.ts';
import { parseProjectModel } from '../../../../../src/app/compose/model.ts';
import { describeRelease } from '../../../../../src/app/definition/describe.ts';
import { portsOf } from '../../../../../src/app/definition/host-needs.ts';
import { withStoredRoutes } from '../../../../../src/app/entrances/record-routes.ts';
import { upstreamsOf } from '../../../../../src/app/entrances/upstreams.ts';
import type { PolicyScope } from '../../../../../src/app/tenant/rule.ts';
import { routeFaults } from '../../../../../src/app/tenant/sites.ts';
import { toPreviewModel } from '../../../../../src/docker/compose/preview.ts';
import { PREVIEW_NOTES } from '../../../../../src/docker/preview/model.ts';
import { readWarnings } from '../../../../../src/lib/warnings.ts';
import { indexesOfSitesNeeding } from '../../../../../src/render/caddyfile/site-traits.ts';
import { APP_ROOT, type RoutedAppOptions, routeApp, VOLUME_DRIVER } from '../../../../support/routed-app.ts';

const host = 'home.example.com';
const web = { network_mode: 'host' };
const options = { domains: [`${host}=web:8123`], settings: { keeps_host_network: true } };

const releaseOf = (config: unknown) =>
  describeRelease({ config, project: 'shop', commit: 'c', driver: VOLUME_DRIVER, hasUpdateScript: false });
function upstreamsIn(config: unknown) {
  const { caddyfile, haproxy, containers: ct, routes } = releaseOf(config);
  return upstreamsOf(withStoredRoutes({ caddyfile, haproxy, ct }, routes));
}

it("leads a domain to the node's port, and leaves the services on the host network", () => {
  const services = { web: { ...web, environment: { MQTT: 'localhost' } }, mqtt: web };
  const { model, summary, problems } = routeApp(services, options);
  expect([...summary.problems, ...problems]).toEqual([]);
  expect(model.services.web).toMatchObject(web);
  expect(upstreamsIn(model)).toEqual([{ container: 'shop-web-1', port: 8123, http: true, onHost: true }]);
  expect(indexesOfSitesNeeding(releaseOf(model), ['shop-web-1'])).toEqual([0]);
});

it('requires the port to be free on the node, and warns that it is open there', () => {
  const { model } = routeApp({ web }, { ...options, domains: [...options.domains, `www.${host}=web:8123`] });
  expect(portsOf(parseProjectModel(model))).toMatchObject([{ service: 'web', from: 8123, to: 8123 }]);
  const warnings = readWarnings(releaseOf(model));
  expect(warnings).toContainEqual(expect.objectContaining({ reason: 'host-network', subject: 'web:8123' }));
  expect(warnings).not.toContainEqual(expect.objectContaining({ reason: 'service-unreachable' }));
});

it.each<[string, RoutedAppOptions]>([
  ['a tenant owns the app', { owner: 'acme' }],
  ["the port is HAProxy's", { domains: [`${host}=web:80`] }],
  ["the port is Consul's", { domains: [`${host}=web:8500`] }],
  ['an earlier version deployed the release', { settings: {} }],
])('runs the service on a network of its own if %s', (_, changes) => {
  const { model } = routeApp({ web }, { ...options, ...changes });
  expect(model.services.web).not.toHaveProperty('network_mode');
  expect(upstreamsIn(model).map(({ onHost }) => onHost)).toEqual([undefined]);
});

it.each(['$CONTAINER', 'shop-web-1', 'web'])(
  "rejects the node's port as %s.host.covey for a tenant",
  (name) => {
    const environment = { CADDYFILE: `https://${host} {\n reverse_proxy ${name}.host.covey:8123\n}\n` };
    const scope = {
      project: 'shop',
      upstreamServices: ['web'],
      limits: limitsSchema.parse({ domains: [host] }),
    };
    expect(
      routeFaults({ services: { web: { environment } } }, scope as unknown as PolicyScope),
    ).toMatchObject([{ what: expect.stringContaining('is not a container of this app') }]);
  },
);

it.each([false, true])("leads a preview's domain to its own container (rehearsal: %s)", (isRehearsal) => {
  const marker = { hosts: { [host]: `next.${host}` }, offline: isRehearsal, isRehearsal };
  const preview = toPreviewModel(routeApp({ web }, options).model, {
    ...marker,
    project: 'shop',
    dir: APP_ROOT,
  });
  expect(preview).toHaveProperty([PREVIEW_NOTES, 'refusals'], []);
  expect(upstreamsIn(preview)).toEqual([{ container: 'shop-web-1', port: 8123, http: true }]);
  expect(portsOf(parseProjectModel(preview))).toEqual([]);
});

it("lists the domain's port among the live ports that a preview must not call", () => {
  const preview = toPreviewModel(routeApp({ web }, options).model, {
    hosts: {},
    project: 'shop',
    dir: APP_ROOT,
  });
  expect(preview).toHaveProperty([PREVIEW_NOTES, 'ports'], [{ service: 'web', from: 8123, to: 8123 }]);
});
