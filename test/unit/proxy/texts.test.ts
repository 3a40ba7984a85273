import { describe, expect, it } from 'vitest';
import type { HaproxyConfigPart } from '../../../src/proxy/swarm.ts';
import {
  diffProxyFile,
  type ProxyParts,
  renderProxyFiles,
  renderProxyFilesOfApp,
} from '../../../src/proxy/texts.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';

const settings = { node: 'n1', caddy: { internalCa: false }, haproxy: haproxyDefaults };
const members = [{ name: 'n1', address: '192.0.2.1' }];

const parts: ProxyParts = {
  caddy: new Map(
    ['foo', 'bar'].map((name) => [
      name,
      {
        name,
        master: 'n1',
        maintenance: false,
        caddyfile: `http://${name}.example.com {\n\trespond ${name}\n}`,
      },
    ]),
  ),
  haproxy: new Map(
    ['foo', 'bar'].map((name) => [
      name,
      {
        name,
        master: 'n1',
        ip: '192.0.2.1',
        maintenance: false,
        domains: [`${name}.example.com:8080`],
        haproxy: {
          'http-in': {
            backends: [{ port: 80, peer_port: 80, ct: name, use_backend_option: 'if { path /x }' }],
          },
          [`git-${name}`]: {
            frontend: { mode: 'tcp' as const, bind: ['*:2222'] },
            backends: [{ port: 22, peer_port: 2222, ct: name }],
          },
        },
      },
    ]),
  ),
};

describe("one app's share of the proxy files", () => {
  it('contains its rules, sections, map entries and sites', () => {
    expect(renderProxyFilesOfApp('foo', parts, [], settings)).toEqual({
      'haproxy.cfg': `frontend http-in
    use_backend http-foo if { path /x }

backend http-foo
    mode http
    option abortonclose
    server n1 foo:80 resolvers dns check inter 3s

frontend front-git-foo
    tcp-request session set-var(sess.covey_now) date
    tcp-request session reject if { src,map_ip(/var/lib/covey/haproxy/blocks.map),param(2c26b46b68ffc68f),sub(sess.covey_now) gt 0 }
    tcp-request session reject if { src,map_ip(/var/lib/covey/haproxy/blocks.map),param(all),sub(sess.covey_now) gt 0 }
    mode tcp
    bind *:2222
    use_backend backend-foo

backend backend-foo
    mode tcp
    server n1 foo:22
`,
      'domains.map': 'foo.example.com node-n1\n',
      Caddyfile: `# app foo
http://foo.example.com {
    bind unix//run/covey/caddy-http.sock|0600
    vars covey_aside "2c26b46b68ff"
    log foo
    encode zstd gzip
    respond foo
}
`,
    });
  });

  it('has no sites on a node that is not the master, and is empty for an unknown app', () => {
    expect(renderProxyFilesOfApp('foo', parts, [], { ...settings, node: 'n2' })).toMatchObject({
      'haproxy.cfg': expect.stringContaining('server n1 192.0.2.1:2222'),
      Caddyfile: '',
    });
    expect(renderProxyFilesOfApp('none', parts, [], settings)).toEqual({
      'haproxy.cfg': '',
      'domains.map': '',
      Caddyfile: '',
    });
  });

  it('has only lines that the complete files also contain', () => {
    const complete = renderProxyFiles(parts, members, settings);
    for (const app of ['foo', 'bar']) {
      const share = renderProxyFilesOfApp(app, parts, [], settings);
      for (const name of ['haproxy.cfg', 'domains.map', 'Caddyfile'] as const)
        for (const line of share[name].split('\n')) expect(complete[name].split('\n')).toContain(line);
    }
  });
});

describe("a swarm key's share of the proxy files", () => {
  const swarm = {
    key: 'team/shop',
    domains: ['Shop.example.com', 'foo.example.com'],
    haproxy: {
      'http-in': { backends: [{ name: 'shop', port: 80, ct: 's', use_backend_option: 'if { path /s }' }] },
      raw: { frontend: { mode: 'tcp' as const, bind: ['*:3333'] }, backends: [{ port: 22, ct: 's' }] },
    },
  };
  const both: ProxyParts = {
    ...parts,
    haproxy: new Map<string, HaproxyConfigPart>([...parts.haproxy, ['swarm/team/shop', swarm]]),
  };

  it('contains its rules, sections and map entries, and an app wins a shared host', () => {
    const share = renderProxyFilesOfApp('swarm/team/shop', both, [], settings);
    expect(share['haproxy.cfg']).toMatch(
      /^frontend http-in\n {4}use_backend http-swarm-shop if \{ path \/s \}\n\nbackend http-swarm-shop\n/,
    );
    expect(share['haproxy.cfg']).toContain('frontend swarm-front-raw\n    mode tcp\n    bind *:3333\n');
    expect(share).toMatchObject({
      'domains.map': 'foo.example.com node-n1\nshop.example.com swarm\n',
      Caddyfile: '',
    });
    const complete = renderProxyFiles(both, members, settings);
    for (const name of ['haproxy.cfg', 'domains.map'] as const)
      for (const line of share[name].split('\n')) expect(complete[name].split('\n')).toContain(line);
  });
});

describe('diffProxyFile', () => {
  it('returns an empty string for equal files, and otherwise a unified diff', () => {
    expect(diffProxyFile('Caddyfile', 'a\n', 'a\n')).toBe('');
    expect(diffProxyFile('domains.map', 'a 1\nb 1\n', 'a 1\nb 2\n')).toBe(
      '--- live/domains.map\n+++ records/domains.map\n@@ -1,2 +1,2 @@\n a 1\n-b 1\n+b 2\n',
    );
  });

  it('finishes in time for two long files with no common lines', () => {
    const lines = (word: string) => Array.from({ length: 30_000 }, (_, i) => `${word} ${i}\n`).join('');
    const text = diffProxyFile('Caddyfile', lines('one'), lines('two'));
    expect(text.match(/^-one/gm)).toHaveLength(30_000);
    expect(text.match(/^\+two/gm)).toHaveLength(30_000);
  });
});
