import { expect, it } from 'vitest';
import { closedHostPortsOf, withFormerHostPorts } from '../../../../src/app/entrances/host-ports.ts';
import { inheritAccess } from '../../../../src/app/entrances/record-change.ts';
import { withStoredRoutes } from '../../../../src/app/entrances/record-routes.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { admissionsOf } from '../../../support/simulated-app.ts';

const HOME = [{ service: 'home', port: 8123 }];
const rule = (site: string, fields = {}) => ({ protection: [{ site, id: 'a1', ...fields }] });

const site = ({ address = 'home.test', upstream = 'home-1.host.covey:8123', lines = '' } = {}) => ({
  caddyfile: `https://${address} {\n\t${lines}\n\treverse_proxy ${upstream}\n}`,
});

const recordOf = (...fields: object[]) =>
  parseRecord(
    'home',
    JSON.stringify(
      Object.assign(
        {
          repo_url: 'https://git.example.com/app',
          branch: 'main',
          master: 'n1',
          settings: {},
          ip: '10.0.0.1',
          ct: { home: 'home-1' },
        },
        ...fields,
      ),
    ),
  );

it.each<[string, boolean, object[]]>([
  ['a public site', false, [site()]],
  ['a rule for all sites', true, [site(), rule('*')]],
  ['a rule for a path', true, [site(), rule('home.test/admin')]],
  ['a rule for a host under its wildcard', true, [site({ address: '*.home.test' }), rule('a.home.test')]],
  ['a rule for another host', false, [site(), rule('other.test')]],
  ["a rule for another site's path", false, [site({ address: 'home.test/api' }), rule('home.test/admin')]],
  ['only a public path', false, [site(), rule('home.test/hook', { public: true })]],
  ["the project's own password", true, [site({ lines: 'basic_auth {\n\t\ta b\n\t}' })]],
  ['a protected site on a Docker network', false, [site({ upstream: 'home-1:8123' }), rule('*')]],
  ['a protected site that leads to SSH', false, [site({ upstream: 'home-1.host.covey:22' }), rule('*')]],
])('with %s, the port is closed: %s', (_, isClosed, fields) => {
  expect(closedHostPortsOf(recordOf(...fields))).toEqual(isClosed ? HOME : []);
});

it('a port stays closed without its domain, until it is opened or the service leaves the host network', () => {
  const removed = withFormerHostPorts(recordOf(rule('*')), recordOf(site(), rule('*')));
  const redeployed = withFormerHostPorts({ ...removed }, removed);
  expect([removed, redeployed].map(closedHostPortsOf)).toEqual([HOME, HOME]);
  expect(closedHostPortsOf({ ...removed, protection: null })).toEqual(HOME);
  expect(closedHostPortsOf(withFormerHostPorts({ ...removed }, removed, ['8123']))).toEqual([]);
  expect(closedHostPortsOf(withStoredRoutes(removed, { sites: [], ports: [], networks: [] }))).toEqual([]);
  expect(withFormerHostPorts({ ...removed, ...site() }, removed).former_host_ports).toBeNull();
});

it('a copy without the domain has the port closed too, and its list of entrances shows that', () => {
  const request = { old: recordOf(site(), rule('*')), next: recordOf(rule('*')), isCopy: true };
  expect(admissionsOf(inheritAccess(request))).toEqual({ 8123: 'node' });
});
