import { expect, test } from 'vitest';
import { forwardedPortsOf, servedSitesOf } from '../../../../src/handlers/up/settings-handler.ts';

const ct = { web: 'shop-web-1' };

test.each([
  [
    'a.example {\n route {\n reverse_proxy https://shop-web-1:443\n }\n}',
    [{ url: 'a.example', service: 'web', port: 443 }],
  ],
  ['a.example {\n redir https://b.example\n}', []],
  ['a.example {', []],
])('the Caddyfile %j has the targets %j', (caddyfile, sites) => {
  expect(servedSitesOf({ caddyfile, ct })).toEqual(sites);
});

test('lists each port of the HAProxy entries with their own listener once', () => {
  const backends = [{ ct: 'shop-web-1', port: 22 }];
  const haproxy = {
    ssh: { frontend: { bind: ['*:2222', ':::2222 v6only'] }, backends },
    'https-in': { backends },
  };
  expect(forwardedPortsOf({ haproxy, ct })).toMatchObject([
    { service: 'web', published: '2222', target: '22' },
  ]);
});
