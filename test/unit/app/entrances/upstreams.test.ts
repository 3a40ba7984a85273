import { expect, it } from 'vitest';
import { canReplaceUpstreams, type Upstream, upstreamsOf } from '../../../../src/app/entrances/upstreams.ts';
import { hasOwnPorts } from '../../../../src/render/haproxy/sections.ts';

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
  [
    'no upstream that only handles the response of another',
    'a {\n reverse_proxy shop-web-1 {\n handle_response {\n reverse_proxy shop-api-1\n }\n }\n}',
    [plain('shop-web-1', 80)],
  ],
  ['nothing for an invalid CADDYFILE', 'shop {', []],
])('upstreamsOf returns %s', (_, caddyfile, upstreams) => {
  expect(upstreamsOf({ caddyfile, haproxy: {}, ct })).toEqual(upstreams);
});

it.each<[string, Record<string, unknown>, boolean]>([
  ['false for an empty HAPROXY', {}, false],
  ['false if there are only rules for sites', { 'http-in': {}, 'https-in': {} }, false],
  ['true if the app has its own frontend', { 'http-in': {}, ssh: {} }, true],
])('hasOwnPorts returns %s', (_, haproxy, expected) => {
  expect(hasOwnPorts(haproxy)).toBe(expected);
});

it.each<[string, boolean, string]>([
  ['allows a plain HTTP upstream', true, 'foo.example.com {\n reverse_proxy foo-web-1:8080\n}'],
  ['allows a Caddy 1 proxy', true, 'foo.example.com {\n proxy / foo-web-1:8080\n}'],
  ['allows a site without upstreams', true, 'foo.example.com {\n respond hello\n}'],
  ['allows an empty CADDYFILE', true, ''],
  ['rejects a TLS upstream', false, 'foo.example.com {\n reverse_proxy https://foo-web-1\n}'],
  ['rejects a FastCGI upstream', false, 'foo.example.com {\n php_fastcgi foo-web-1:9000\n}'],
  [
    'rejects a container that is also named in a header',
    false,
    'foo.example.com {\n reverse_proxy foo-web-1:80 {\n header_up Host foo-web-1\n }\n}',
  ],
  [
    'rejects a container that is used by forward_auth',
    false,
    'foo.example.com {\n forward_auth foo-web-1:80 {\n uri /a\n }\n}',
  ],
  ['rejects an invalid CADDYFILE', false, 'foo.example.com {'],
])('canReplaceUpstreams %s', (_, expected, caddyfile) => {
  expect(canReplaceUpstreams({ caddyfile, haproxy: {}, ct: { web: 'foo-web-1' } }, ['web'])).toBe(expected);
});
