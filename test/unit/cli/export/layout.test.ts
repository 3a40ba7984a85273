import { expect, test } from 'vitest';
import { layoutOf } from '../../../../src/app/export/layout.ts';
import { exportedPortsOf, exportedSitesOf } from '../../../../src/app/export/proxy.ts';
import { assertCombinable } from '../../../../src/cli/export/guard.ts';

const web = { networks: ['default'], variables: {}, mounts: [] };
const projectOf = (fields: object, summary: object = {}) => ({
  ...{
    app: 'shop',
    path: '',
    directory: '.',
    composeFiles: ['compose.yaml'],
    services: { web },
    secrets: {},
    values: {},
  },
  ...{
    volumes: ['shop_code', 'shop_db', 'shop_media'],
    entrances: [],
    summary: { paths: [], ports: [], siteLabels: [], ...summary },
  },
  ...fields,
});

test('data from the project stays in place, and any other replicated volume gets a directory', () => {
  const paths = [
    {
      path: './app/uploads',
      volume: 'shop_code',
      part: 'files/uploads',
      protection: 'replicated',
      mounts: ['web:/u'],
    },
    {
      path: './app',
      source: 'app',
      volume: 'shop_code',
      part: 'files',
      protection: 'code',
      mounts: ['web:/app'],
    },
    { path: 'db', volume: 'shop_db', protection: 'replicated', mounts: ['db:/var/lib/db'] },
    { path: '../media', volume: 'shop_media', protection: 'replicated', mounts: ['web:/media'] },
    { path: 'tmp', volume: 'shop_tmp', protection: 'cache', mounts: ['web:/tmp'] },
  ];
  expect(layoutOf(projectOf({}, { paths }))).toMatchObject({
    copies: [
      { volume: 'shop_code', part: 'files', to: 'app' },
      { volume: 'shop_db', part: '', to: 'covey-export/volumes/db' },
      { volume: 'shop_media', part: '', to: 'covey-export/volumes/media' },
    ],
    binds: [
      { service: 'db', target: '/var/lib/db' },
      { service: 'web', target: '/media' },
    ],
  });
});

test('an app that came from an export gets other names', () => {
  expect(layoutOf(projectOf({ composeFiles: ['compose.yaml', 'compose.export.yaml'] })).own).toBe(
    'covey-export-2',
  );
});

test('a host with any rule, and a closed or restricted port, are reachable only from the machine', () => {
  const site = (host: string, path: string, conditions: object[] = []) => ({
    site: { host, path },
    service: 'web',
    port: 80,
    clients: 'anyone',
    conditions,
  });
  const entrances = [
    site('a.example', ''),
    site('b.example', ''),
    site('b.example', '/admin', [{}]),
    { kind: 'port', service: 'web', port: 22, conditions: [{}] },
  ];
  const ports = [
    ['80', 'site'],
    ['22', 'every-node'],
    ['25', 'every-node'],
    ['5432', 'closed'],
  ].map(([port, reach]) => ({ service: 'web', published: port, target: port, protocol: 'tcp', reach }));
  const project = projectOf(
    { entrances },
    { ports, sites: ['a', 'b'].map((name) => ({ url: `https://${name}.example` })) },
  );
  const sites = exportedSitesOf(project);
  expect(sites.hosts.map(({ url }) => url)).toEqual(['https://a.example', 'http://127.0.0.1:18080']);
  expect(sites.caddyfile).not.toMatch(/^b\.example/m);
  expect(exportedPortsOf(project, sites.ports).get('web')).toEqual([
    '127.0.0.1:22:22/tcp',
    '25:25/tcp',
    '127.0.0.1:5432:5432/tcp',
  ]);
});

test.each([
  [{ services: { web } }, 'both have web'],
  [{ services: {}, values: { PASSWORD: 'other' } }, 'both have PASSWORD'],
])('refuses to combine an app with the target %j', (target, message) => {
  const projects = [projectOf({ values: { PASSWORD: 'one' } }), projectOf({ app: 'pg', ...target })];
  expect(() => assertCombinable(projects)).toThrow(message);
});

test('a site from a CADDYFILE is reachable only from the machine, because its directives are left out', () => {
  const entrances = [
    { site: { host: 'a.example', path: '' }, service: 'web', port: 80, clients: 'anyone', conditions: [] },
  ];
  expect(exportedSitesOf(projectOf({ entrances }, { sites: [] })).ports).toEqual(['127.0.0.1:18080:18080']);
});

test('a site loses the prefix that its proxy label strips', () => {
  const entrances = ['', '/api'].map((path, index) => ({
    site: { host: 'a.example', path },
    service: 'web',
    port: 80 + index,
    clients: 'anyone',
    conditions: [],
  }));
  const siteLabels = [{ site: 'a.example/api', applied: true, strips: '/api' }];
  const { caddyfile } = exportedSitesOf(projectOf({ entrances }, { sites: [], siteLabels }));
  expect(caddyfile).toMatch(/route "\/api\/\*" \{\s+uri strip_prefix "\/api"\s+reverse_proxy web:81/);
  expect(caddyfile.indexOf('web:81')).toBeLessThan(caddyfile.indexOf('web:80'));
});
