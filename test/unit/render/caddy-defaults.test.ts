import { describe, expect, it } from 'vitest';
import type { CaddySettings } from '../../../src/render/caddy.ts';
import { app, parts, site } from './caddy-parts.ts';

describe("site defaults in a node's Caddyfile", () => {
  it('adds the defaults that the app does not set', () => {
    const proxied = (inside: string) => `bind unix//run/covey/caddy-https.sock|0600
vars covey_aside "acd772706c4a"
tls internal
log foo_master.ddb14
encode zstd gzip
${inside}`;
    expect(site('reverse_proxy https://c:443')).toBe(
      proxied(`reverse_proxy https://c:443 {
    header_up X-Real-IP {http.vars.client_ip}
    stream_close_delay 30m
    transport http {
        tls_insecure_skip_verify
    }
}`),
    );
    expect(
      site('handle /x {\n reverse_proxy {\n to c:80\n header_up x-real-ip 1\n stream_close_delay 1m\n}\n}'),
    ).toContain(
      'reverse_proxy {\n        to c:80\n        header_up x-real-ip 1\n        stream_close_delay 1m\n    }',
    );
    expect(site('reverse_proxy c:80\nreverse_proxy h2c://c:80')).not.toContain('transport');
    expect(site('reverse_proxy c:9000 {\n transport fastcgi\n}')).toContain('transport fastcgi\n');
  });

  it('does not add a default that the app sets itself', () => {
    expect(
      site('log {\n output discard\n}\nencode gzip\ntls internal'),
    ).toBe(`bind unix//run/covey/caddy-https.sock|0600
vars covey_aside "acd772706c4a"
log foo_master.ddb14/(1) {
    output discard
}
encode gzip
tls internal`);
    expect(site('', { internalCa: false })).not.toContain('tls');
    const own = site('reverse_proxy https://c {\n transport http {\n tls_server_name x\n}\n}');
    expect(own).not.toContain('tls_insecure_skip_verify');
    expect(site('handle /x {\n encode gzip\n}')).not.toContain('zstd');
  });

  const all = ['encode gzip', 'log', 'tls internal', 'reverse_proxy c:80 {', 'header_up X-Real-IP 1', '}'];
  it.each([
    ['a snippet', 'import s', `(s) {\n${all.join('\n')}\n}`],
    ['a block', `import s {\n${all.join('\n')}\n}`, '(s) {\n {block}\n}'],
    [
      'arguments and nested snippets',
      'import s encode gzip',
      `(s) {\n {args[:]}\n import t s-IP\n}\n(t) {\n${all.slice(1, 4).join('\n')}\n import {args[0]}\n}\n}\n(s-IP) {\n${all[4]}\n}`,
    ],
  ])('does not add a default that the app sets through %s', (_, inside, snippets) => {
    const text = parts([app(`${snippets}\nhttps://a {\n${inside}\n}`)]);
    expect(text.match(/encode|^ +log|tls internal|X-Real-IP/gm)).toHaveLength(4);
    expect(text).not.toMatch(/import|\(s\)/);
  });

  it.each([
    ['request_header X-Real-IP {client_ip}', 0],
    ['handle {\n request_header -x-real-ip\n}', 0],
    ['forward_auth c:90 {\n uri /\n copy_headers Remote-IP>X-Real-IP\n}', 0],
    ['request_header X-Other {http.request.header.X-Real-IP}', 1],
  ])('adds X-Real-IP only if the app does not set that header itself: %s', (line, times) => {
    const added = site(`${line}\nreverse_proxy c:80`).match(/header_up X-Real-IP/g) ?? [];
    expect(added).toHaveLength(times);
  });
});

describe('a site with TLS settings', () => {
  const acme = { ca: 'https://ca.example.com/dir' };
  const head = (tls: string, changes: Partial<CaddySettings> = {}) =>
    site(`    ${tls}\n    respond x`, { internalCa: false, ...changes })
      .split('\n')
      .filter((line) => !/^(log|encode|respond)/.test(line))
      .join('\n');
  const socket = 'unix//run/covey/caddy-https.sock|0600';
  const mark = 'vars covey_aside "acd772706c4a"';

  it.each([
    ['tls me@example.com', 'tls me@example.com'],
    ['tls /a.pem /a.key', 'tls /a.pem /a.key'],
    ['tls {\n        issuer acme\n    }', 'tls {\n    issuer acme\n}'],
  ])('binds loopback for ACME challenges before its socket: %s', (tls, printed) => {
    expect(head(tls)).toBe(`bind 127.0.0.1 ${socket}\n${mark}\n${printed}`);
  });

  it('does not bind loopback with `tls internal` or without a `tls` directive', () => {
    expect(head('tls internal')).toBe(`bind ${socket}\n${mark}\ntls internal`);
    expect(head('')).toBe(`bind ${socket}\n${mark}`);
  });

  it("uses only the cluster's ACME server for `tls EMAIL`, also in a snippet", () => {
    expect(head('tls me@example.com', { acme })).toContain(
      'tls me@example.com {\n    ca https://ca.example.com/dir\n}',
    );
    const snippet = 'https://a.example.com {\n    import s\n}\n(s) {\n    tls me@example.com\n}';
    const text = parts([app(snippet)], { internalCa: false, acme });
    expect(text).toContain('tls me@example.com {\n        ca https://ca.example.com/dir');
    expect(text).toContain('bind 127.0.0.1 unix');
  });

  it.each(['ca https://other.example.com', 'issuer internal'])(
    'does not override the CA or issuer that the site sets: %s',
    (line) => {
      expect(head(`tls me@example.com {\n        ${line}\n    }`, { acme })).not.toContain(acme.ca);
    },
  );
});
