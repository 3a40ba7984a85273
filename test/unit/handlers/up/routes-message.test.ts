import { expect, test } from 'vitest';
import { withStoredRoutes } from '../../../../src/app/entrances/record-routes.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { routesMessageOf } from '../../../../src/handlers/up/routes-message.ts';
import { publish, routeApp } from '../../../support/routed-app.ts';

const domains = ['shop.test=web:80', 'shop.test/api=web:3000'];
const { release } = routeApp({ web: publish('2222:22', '53:53/udp', '8080:80') }, { domains });
const recordOf050 = parseRecord(
  'shop',
  JSON.stringify({
    repo_url: 'repo',
    branch: 'main',
    master: 'node1',
    caddyfile: release?.caddyfile,
    haproxy: release?.haproxy,
    ct: release?.containers,
    urls: release?.urls.join(),
    settings: {},
    protection: [{ site: 'shop.test/admin', id: 'a', password_hash: 'scrypt$secret' }],
  }),
);
const record = withStoredRoutes(recordOf050, release?.routes);

test('the routes have every entrance, without the hashes of passwords', () => {
  const routes = routesMessageOf({ name: 'shop', record }, undefined);
  expect(routes.entrances?.map(({ name, reach, conditions }) => [name, reach, conditions?.length])).toEqual(
    expect.arrayContaining([
      ['shop.test', '', 0],
      ['shop.test/admin', '', 1],
      ['2222', 'every-node', 0],
      ['53/udp', 'master', 0],
      ['8080', 'site', 0],
    ]),
  );
  expect(JSON.stringify(routes)).not.toContain('secret');
});

test.each([
  ['this version', record, false],
  ['0.5.0', recordOf050, true],
])('the routes of a record of %s have its sites and its forwarded ports', (_, each, isPartial) => {
  expect(routesMessageOf({ name: 'shop', record: each }, undefined)).toMatchObject({
    sites: [
      { url: 'https://shop.test', service: 'web', port: 80 },
      { url: 'https://shop.test/api', service: 'web', port: 3000 },
      { url: 'https://shop.test/api/', service: 'web', port: 3000 },
    ],
    ports: [{ service: 'web', published: '2222', target: '22', protocol: 'tcp', reach: 'every-node' }],
    isPartial,
  });
});
