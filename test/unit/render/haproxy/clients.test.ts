import { describe, expect, it } from 'vitest';
import { bindsForIPv6 } from '../../../../src/render/haproxy/binds.ts';
import { readHaproxy } from '../../../../src/render/haproxy/checks.ts';
import { renderHaproxy, renderHaproxyApp } from '../../../../src/render/haproxy/config.ts';
import { forwardedForRules } from '../../../../src/render/haproxy/frame.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';
import { app, members, sections, ssh } from './apps.ts';

describe('IPv6 binds', () => {
  it.each<[string[], string[]]>([
    [['*:2222'], ['[::]:2222 v6only']],
    [[':2222'], ['[::]:2222 v6only']],
    [
      ['*:25,*:587', '*:465 ssl crt /x'],
      ['[::]:25,[::]:587 v6only', '[::]:465 ssl crt /x v6only'],
    ],
    [['*:5000-5010'], ['[::]:5000-5010 v6only']],
    // The app already configures IPv6, or explicitly binds IPv4.
    [['*:2222', ':::2222 v6only'], []],
    [['*:2222', 'ipv6@:2222'], []],
    [[':::2222 v4v6'], []],
    [['0.0.0.0:2222', '192.0.2.7:2223', 'ipv4@*:2224'], []],
    // `accept-proxy` depends on a firewall, and an ID can belong to only one socket.
    [['*:2222', '*:2223 accept-proxy'], ['[::]:2222 v6only']],
    [['*:2222 id 7'], []],
  ])('for %j are %j', (binds, added) => {
    expect(bindsForIPv6(binds)).toEqual(added);
  });

  it('follow the IPv4 binds, and are added only on a host with IPv6', () => {
    const part = (ipv6: boolean) =>
      sections(renderHaproxyApp(app({ haproxy: ssh }), 'node1', { ...haproxyDefaults, ipv6 }));
    expect(part(true)).toBe(part(false).replace('bind *:2222\n', 'bind *:2222\n    bind [::]:2222 v6only\n'));
    const text = renderHaproxy({
      node: 'node1',
      members,
      apps: [],
      settings: { ...haproxyDefaults, ipv6: true },
    });
    expect(text.match(/^ +bind (?!unix@).*$/gm)?.map((line) => line.trim())).toEqual([
      ...['bind *:80', 'bind [::]:80 v6only', 'bind *:1080 accept-proxy id 2'],
      ...['bind *:443', 'bind [::]:443 v6only', 'bind *:1443 accept-proxy id 2'],
    ]);
  });

  it('are not added for a port that another frontend of the app binds for IPv6', () => {
    const port = (bind: string) => ({
      frontend: { mode: 'tcp', bind: [bind] },
      backends: [{ ct: 'web', port: 53, peer_port: 53 }],
    });
    const haproxy = readHaproxy({ four: port('*:53'), six: port('[::]:53 v6only') });
    const part = renderHaproxyApp(app({ haproxy }), 'node1', { ...haproxyDefaults, ipv6: true });
    expect(sections(part).match(/bind .*/g)).toEqual(['bind *:53', 'bind [::]:53 v6only']);
  });
});

describe('a client that disconnects', () => {
  const text = renderHaproxy({
    node: 'node1',
    members,
    apps: [
      app({ waits: 'closed', balance: { nodes: ['node1', 'node2'], hosts: ['a'], tlsHosts: [], checks: 1 } }),
    ],
    swarm: [{ key: 's', domains: ['s.example.com'], haproxy: {} }],
  });

  it('aborts its request in every HTTP backend', () => {
    const backends = text
      .split(/^(?=frontend |backend )/m)
      .filter((each) => /^backend .*\n *mode http$/m.test(each));
    expect(backends.length).toBeGreaterThan(4);
    for (const backend of backends) expect(backend).toContain('    option abortonclose\n');
  });

  it('leaves a half-closed connection open for at most an hour', () => {
    expect(text.match(/timeout \S+-fin .*/g)).toEqual(['timeout client-fin 1h', 'timeout server-fin 1h']);
  });
});

describe('trusted proxies', () => {
  it("are split over lines within HAProxy's length and word limits", () => {
    const many = Array.from({ length: 250 }, (_, index) => `2001:db8:1111:2222:3333:4444:5555:${index}/128`);
    const settings = { ...haproxyDefaults, trusted: many, proxyProtocol: many };
    const lines = renderHaproxy({ node: 'node1', members, apps: [], settings }).split('\n');
    for (const line of lines) {
      expect(line.length).toBeLessThan(2_000);
      expect(line.split(' ').length).toBeLessThan(64);
    }
    const named = (name: string) => lines.filter((line) => line.trim().startsWith(`acl ${name} `)).join(' ');
    for (const network of many) {
      expect(named('is-trusted')).toContain(network);
      // Once for port 80 and once for port 443.
      expect(named('tells-visitor').split(network)).toHaveLength(3);
    }
  });

  /** Simulates HAProxy's evaluation of the rules, and returns the resulting client address. */
  const clientAddress = (forwarded: string, trusted: readonly string[]) => {
    const entries = forwarded.split(', ');
    const address = (back: string | undefined) => entries.at(-Number(back))?.match(/^[\d.]+$/)?.[0];
    let src = trusted[0];
    for (const rule of forwardedForRules({ ...haproxyDefaults, trusted })) {
      const [to, ...found] = [...rule.matchAll(/x-forwarded-for,-(\d)/g)].map(([, back]) => address(back));
      if (to && src && trusted.includes(src) && !found.includes(undefined)) src = to;
    }
    return src;
  };

  it.each([
    ['192.0.2.66, 203.0.113.9', '203.0.113.9'],
    ['192.0.2.66, 203.0.113.9, 198.51.100.7, 198.51.100.8', '203.0.113.9'],
    // An entry that HAProxy cannot parse ends the search, so earlier entries are ignored.
    ['192.0.2.66, unknown', '198.51.100.7'],
    ['192.0.2.66, 192.0.2.67, [2001:db8::9]:4711, 198.51.100.8', '198.51.100.8'],
  ])('are skipped in X-Forwarded-For %s, so the client is %s', (forwarded, expected) => {
    expect(clientAddress(forwarded, ['198.51.100.7', '198.51.100.8'])).toBe(expected);
  });

  it('add no rules if none are configured', () => {
    const text = renderHaproxy({ node: 'node1', members, apps: [] });
    expect(text).not.toMatch(/forwarded-for|expect-proxy/);
  });
});

it("sets explicit limits on HAProxy's buffers, open files and old processes instead of relying on Docker's", () => {
  const text = renderHaproxy({ node: 'node1', members, apps: [] });
  expect(text.slice(text.indexOf('global\n'), text.indexOf('# The peer resolves'))).toBe(`global
    log stdout format raw local0 notice
    stats socket /run/covey/haproxy.sock mode 600 level admin expose-fd listeners
    stats timeout 2m
    server-state-file /var/lib/covey/haproxy/server-state
    tune.bufsize 65536
    tune.http.maxhdr 4096
    tune.stick-counters 4
    fd-hard-limit 100000
    # Without this limit, the first health checks are spread over the longest check interval.
    max-spread-checks 800
    # After a reload, old processes continue to serve their connections for a limited time.
    hard-stop-after 24h
    mworker-max-reloads 200

`);
});
