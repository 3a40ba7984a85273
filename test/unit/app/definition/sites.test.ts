import { expect, it } from 'vitest';
import { hasOwnPorts, type Upstream, upstreamsOf } from '../../../../src/app/definition/sites.ts';

const ct = { web: 'shop-web-1', api: 'Shop-Api-1', php: 'shop-php-1' };
const plain = (container: string, port: number): Upstream => ({ container, port, http: true });
const notPlain = (container: string, port: number): Upstream => ({ container, port, http: false });

it.each<[string, string, Upstream[]]>([
  ['nothing for an empty CADDYFILE', '', []],
  [
    'the container of a simple site',
    'shop.example.com {\n reverse_proxy shop-web-1:8080\n}',
    [plain('shop-web-1', 8080)],
  ],
  [
    'the container of a Caddy 1 proxy',
    'http://shop\nproxy / http://shop-web-1:80 {\n websocket\n}',
    [plain('shop-web-1', 80)],
  ],
  [
    'the container of a Caddy 1 FastCGI directive',
    'shop\nfastcgi / shop-php-1:9000 php',
    [notPlain('shop-php-1', 9000)],
  ],
  [
    'each upstream once if some are repeated',
    'a {\n handle /api/* {\n reverse_proxy http://shop-api-1 shop-web-1:1\n }\n reverse_proxy {\n to shop-web-1:1\n }\n}\nb {\n reverse_proxy /x shop-web-1:2\n}',
    [plain('Shop-Api-1', 80), plain('shop-web-1', 1), plain('shop-web-1', 2)],
  ],
  [
    'an upstream in a nested snippet import',
    '(up) {\n reverse_proxy shop-web-1:8080\n}\nshop {\n route {\n import up\n }\n}',
    [plain('shop-web-1', 8080)],
  ],
  [
    'upstreams that are not plain HTTP',
    'a {\n reverse_proxy https://shop-web-1\n}\nb {\n reverse_proxy h2c://shop-api-1:81\n}\nc {\n php_fastcgi shop-php-1:9000\n}\nd {\n reverse_proxy shop-web-1:8443 {\n transport http {\n tls_server_name shop.test\n }\n }\n}',
    [
      { ...notPlain('shop-web-1', 443), protocol: 'https' },
      { ...notPlain('Shop-Api-1', 81), protocol: 'h2c' },
      notPlain('shop-php-1', 9000),
      { ...notPlain('shop-web-1', 8443), protocol: 'https', serverName: 'shop.test' },
    ],
  ],
  [
    'nothing for matchers, placeholders, sockets, other hosts and static responses',
    'shop {\n @x path /x\n reverse_proxy @x {env.A}:1 unix//run/a.sock other.example.com:443\n respond /ok 200\n}',
    [],
  ],
  ['nothing for an invalid CADDYFILE', 'shop {', []],
])('upstreamsOf returns %s', (_, caddyfile, upstreams) => {
  expect(upstreamsOf({ caddyfile, ct })).toEqual(upstreams);
});

it.each<[string, Record<string, unknown>, boolean]>([
  ['false for an empty HAPROXY', {}, false],
  ['false if there are only rules for sites', { 'http-in': {}, 'https-in': {} }, false],
  ['true if the app has its own frontend', { 'http-in': {}, ssh: {} }, true],
])('hasOwnPorts returns %s', (_, haproxy, expected) => {
  expect(hasOwnPorts(haproxy)).toBe(expected);
});
