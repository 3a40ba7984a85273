import { expect, it } from 'vitest';
import { renderCaddyApp } from '../../../src/render/caddy.ts';
import { parseSiteAddress } from '../../../src/render/caddyfile/address.ts';
import { readCaddyfile } from '../../../src/render/caddyfile/app.ts';
import { word } from '../../../src/render/caddyfile/ast.ts';
import { validateCaddyfile } from '../../../src/render/caddyfile/validate.ts';

it.each([
  ['*.Example.com', '*.example.com'],
  ['http://*.bücher.example/api', '*.xn--bcher-kva.example'],
])('the address %s has the host %s', (text, host) => {
  expect(parseSiteAddress(word(text)).host).toBe(host);
});

it.each([
  ['*.a.org', '', false, true],
  ['*.a.org', 'tls ops@a.org', false, true],
  ['*.a.org', '', true, false],
  ['*.a.org', 'tls internal', false, false],
  ['*.a.org', 'tls /etc/ssl/a.crt /etc/ssl/a.key', false, false],
  ['http://*.a.org', '', false, false],
  ['x.a.org', '', false, false],
])('%s with "%s" and internal CA %s uses on-demand TLS: %s', (address, tls, internalCa, expected) => {
  const caddyfile = `# caddy v2\n${address} {\n\t${tls}\n\trespond ok\n}`;
  const text = renderCaddyApp({ name: 'a', master: 'n1', caddyfile, maintenance: false }, { internalCa });
  expect([/\bon_demand\b/.test(text), text.includes('on_demand_tls')]).toEqual([expected, expected]);
});

it.each([
  ['{labels.2}:80', 1],
  ['{host}:80', 1],
  ['{labels.1}:80', 0],
])('under a wildcard, the upstream %s has %i faults, because clients choose the first label', (to, count) => {
  const file = readCaddyfile(`*.shop.example {\n\treverse_proxy ${to}\n}`);
  expect(validateCaddyfile(file, [])).toHaveLength(count);
});
