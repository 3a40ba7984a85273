import { describe, expect, it } from 'vitest';
import {
  balancedBackend,
  balancedServerState,
  balanceSections,
  healthCheckHost,
} from '../../../../src/render/haproxy/balance.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import { renderDomainMap } from '../../../../src/render/haproxy/domains.ts';
import { haproxyDefaults } from '../../../../src/render/haproxy/settings.ts';
import { retainedServerState } from '../../../../src/render/haproxy/state.ts';
import { OUTAGE_ERRORS } from './apps.ts';

const balance = { nodes: ['n1', 'n2'], hosts: ['a.example.com'], tlsHosts: ['a.example.com'], checks: 1 };
const app = {
  name: 'shop_m.1',
  master: 'n1',
  ip: '192.0.2.1',
  domains: ['a.example.com', 'b.example.com'],
  maintenance: false,
  balance,
};
const members = [
  { name: 'n1', address: '192.0.2.1' },
  { name: 'n2', address: '192.0.2.2' },
  { name: 'n3', address: '192.0.2.3' },
];

describe('an app on several nodes', () => {
  it('gets a backend for each scheme, with a server for each node', () => {
    expect(balanceSections(app, members, 'n2', haproxyDefaults).join('\n')).toBe(`backend app-shop_m.1-http
    mode http
    option abortonclose
    ${OUTAGE_ERRORS}
    balance roundrobin
    timeout connect 1s
    retries 1
    option redispatch 1
    retry-on conn-failure empty-response 502 503
    http-request disable-l7-retry unless METH_GET
    use-server :last if { path_beg /.well-known/acme-challenge/ }
    option httpchk
    http-check disable-on-404
    http-check connect default
    http-check send meth HEAD uri /0 ver HTTP/1.1 hdr Host shop-5f-m.1.check.covey hdr User-Agent covey
    http-check expect status 204
    timeout check 750ms
    default-server inter 800ms fastinter 250ms downinter 800ms fall 2 rise 1 on-marked-down shutdown-sessions
    server n1 192.0.2.1:1080 send-proxy-v2 check port 1080 check-send-proxy
    server n2 unix@/var/lib/covey/haproxy/caddy-http.sock send-proxy-v2 check addr 127.0.0.1 port 1080 check-send-proxy
    server :last 192.0.2.1:1080 send-proxy-v2 backup

backend app-shop_m.1-https
    mode tcp
    filter bwlim-in covey-shutdown default-limit 2000m default-period 1s
    tcp-request content set-bandwidth-limit covey-shutdown
    balance roundrobin
    timeout connect 1s
    retries 3
    option redispatch 1
    use-server :last if { req.ssl_alpn acme-tls/1 }
    option httpchk
    http-check disable-on-404
    http-check connect default
    http-check send meth HEAD uri /0 ver HTTP/1.1 hdr Host shop-5f-m.1.check.covey hdr User-Agent covey
    http-check expect status 204
    http-check connect default
    http-check send meth HEAD uri /tls ver HTTP/1.1 hdr Host shop-5f-m.1.check.covey hdr User-Agent covey
    http-check expect status 204
    timeout check 750ms
    default-server inter 800ms fastinter 250ms downinter 800ms fall 2 rise 1 on-marked-down shutdown-sessions
    server n1 192.0.2.1:1443 send-proxy-v2 check port 1080 check-send-proxy
    server n2 unix@/var/lib/covey/haproxy/caddy-https.sock send-proxy-v2 check addr 127.0.0.1 port 1080 check-send-proxy
    server :last 192.0.2.1:1443 send-proxy-v2 backup
`);
  });

  it('gets no certificate check if it has no TLS site', () => {
    const plain = { ...app, balance: { ...balance, tlsHosts: [] } };
    expect(balanceSections(plain, members, 'n3', haproxyDefaults).join('')).not.toContain('/tls');
  });

  describe('with several TLS hosts', () => {
    const hosts = (count: number) => Array.from({ length: count }, (_, index) => `h${index}.example.com`);
    const withTlsHosts = (tlsHosts: string[], name = app.name) => ({
      ...app,
      name,
      balance: { ...balance, hosts: [...tlsHosts], tlsHosts },
    });
    const httpsBackends = (...args: Parameters<typeof withTlsHosts>) =>
      balanceSections(withTlsHosts(...args), members, 'n2', haproxyDefaults)
        .map((text) => ({
          name: /^backend (.*-https)$/m.exec(text)?.[1],
          checkPaths: [...text.matchAll(/uri (\S+)/g)].map(([, path]) => path),
        }))
        .filter(({ name }) => name !== undefined);

    it('gets a backend for each host, which checks the certificate of that host', () => {
      expect(httpsBackends(['a.example.com', 'b.example.com'])).toEqual([
        { name: 'app-shop_m.1-https', checkPaths: [] },
        { name: 'app-shop_m.1:a.example.com-https', checkPaths: ['/0', '/tls/a.example.com'] },
        { name: 'app-shop_m.1:b.example.com-https', checkPaths: ['/0', '/tls/b.example.com'] },
      ]);
    });

    it('sends HTTPS traffic for its other hosts to the master', () => {
      const [, rest] = balanceSections(
        withTlsHosts(['a.example.com', 'b.example.com']),
        members,
        'n2',
        haproxyDefaults,
      );
      expect(rest).toBe(`backend app-shop_m.1-https
    mode tcp
    server :last 192.0.2.1:1443 send-proxy-v2 backup
`);
    });

    it('uses one backend for all hosts if there are more than four or a name is not valid in HAProxy', () => {
      expect(httpsBackends(hosts(4))).toHaveLength(5);
      expect(httpsBackends(hosts(5))).toEqual([{ name: 'app-shop_m.1-https', checkPaths: ['/0', '/tls'] }]);
      for (const host of ['*.example.com', `${'x'.repeat(240)}.lab`])
        expect(httpsBackends([host, 'b.example.com'])).toHaveLength(1);
    });

    it('selects the per-host backends by SNI, and routes other hosts by the domain map', () => {
      const text = renderHaproxy({
        node: 'n2',
        members,
        apps: [withTlsHosts(['a.example.com', 'b.example.com'])],
      });
      expect(text).toContain(`    tcp-request content set-var(txn.sni) req.ssl_sni,lower
    tcp-request content reject`);
      expect(text).toContain(`
    use_backend %[var(txn.to),concat(:,txn.sni)]-https if { var(txn.to),concat(:,txn.sni) -m str app-shop_m.1:a.example.com app-shop_m.1:b.example.com }
    use_backend %[var(txn.to)]-https if { var(txn.to) -m found }
`);
      expect(renderHaproxy({ node: 'n2', members, apps: [app] })).not.toContain('txn.sni');
    });

    it("splits the rules so that no line exceeds HAProxy's word limit", () => {
      const apps = Array.from({ length: 12 }, (_, index) => withTlsHosts(hosts(4), `a${index}`));
      const text = renderHaproxy({ node: 'n2', members, apps });
      expect(text.match(/use_backend .*txn.sni/g)).toHaveLength(2);
      for (const line of text.split('\n')) expect(line.split(' ').length).toBeLessThan(64);
    });
  });

  it('maps its balanced hosts to its own backend, and its other hosts to the master', () => {
    expect(renderDomainMap({ apps: [app] }).text).toBe('a.example.com app-shop_m.1\nb.example.com node-n1\n');
  });

  it('sends traffic from other nodes to the local Caddy', () => {
    const text = renderHaproxy({ node: 'n2', members, apps: [app] });
    expect(text).toContain(
      'http-request set-var(txn.to) str(node-n2) if { so_id 2 100 } { var(txn.to) -m beg app- } or { so_id 2 100 } { req.hdr(host),host_only,lower -m end .check.covey }',
    );
    expect(text).toContain(
      'tcp-request content set-var(txn.to) str(node-n2) if { so_id 2 100 } { var(txn.to) -m beg app- }',
    );
    expect(renderHaproxy({ node: 'n2', members, apps: [{ ...app, balance: undefined }] })).not.toMatch(
      /app-/,
    );
  });

  it.each<[string, string, string]>([
    ['shop_feature+x.1', 'app-shop_feature:2b:x.1', 'shop-5f-feature-2b-x.1.check.covey'],
    ['Shop-a.1', 'app-Shop-a.1', '-53-hop-2d-a.1.check.covey'],
  ])('escapes the app name %s in its backend name and check host', (name, backend, host) => {
    expect(balancedBackend(name)).toBe(backend);
    expect(healthCheckHost(name)).toBe(host);
  });

  it('is rejected if its name is too long or a node name is not valid in HAProxy', () => {
    const long = 'x'.repeat(250);
    const render = (changed: object) => () =>
      renderHaproxy({ node: 'n2', members, apps: [{ ...app, ...changed }] });
    expect(render({ name: long })).toThrow(`The app name ${long} is too long for an HAProxy backend name.`);
    expect(render({ balance: { ...balance, nodes: ['n 1'] } })).toThrow(
      'The node name "n 1" is longer than 255 characters or contains characters',
    );
  });
});

describe('the server state of a balanced app', () => {
  const line = (backend: string, server: string, address: string, state: number, port: string) =>
    `4 ${backend} 2 ${server} ${address} ${state} 0 1 1 2 16 4 2 6 0 0 0 - ${port} -`;
  const targets = new Map([
    ['app-x-http/n1', 'unix@/s'],
    ['app-x-http/n2', '192.0.2.2:1080'],
    ['app-x-http/n3', '[2001:db8::3]:1080'],
    ['app-x-http/:last', 'unix@/s'],
    ['app-new-http/n1', '192.0.2.1:1080'],
    ['app-new-http/n2', '192.0.2.2:1080'],
    ['app-new-http/:last', '192.0.2.1:1080'],
    ['node-n1-http/n1', '192.0.2.1:1080'],
  ]);
  const down = (backend: string, server: string, address: string) =>
    `0 ${backend} 0 ${server} ${address} 0 0 1 1 0 1 0 0 6 0 0 0 - 1080 -`;

  it('is retained across a reload, and new servers start as down', () => {
    const previous = [
      line('app-x-http', 'n1', '-', 2, '0'),
      line('app-x-http', 'n2', '192.0.2.2', 3, '1080'),
    ];
    expect(balancedServerState(previous.join('\n'), targets)).toEqual([
      ...previous,
      down('app-x-http', 'n3', '2001:db8::3'),
      down('app-new-http', 'n1', '192.0.2.1'),
      down('app-new-http', 'n2', '192.0.2.2'),
    ]);
  });

  it('is retained without the saved TLS and check options if encryption changes the port', () => {
    const previous = `${line('app-x-http', 'n2', '192.0.2.2', 2, '1080')} 0 1080 - - 0`;
    expect(balancedServerState(previous, new Map([['app-x-http/n2', '192.0.2.2:1443']]))).toEqual([
      line('app-x-http', 'n2', '192.0.2.2', 2, '1443'),
    ]);
  });

  it("is reset to down if the server's address has changed", () => {
    const previous = [
      line('app-x-http', 'n1', '-', 2, '0'),
      line('app-x-http', 'n2', '192.0.2.9', 2, '1080'),
    ];
    expect(balancedServerState(previous.join('\n'), targets)).toContain(
      down('app-x-http', 'n2', '192.0.2.2'),
    );
  });

  it('is included in the state for the next HAProxy process', () => {
    const config = 'backend app-x-http\n    server n2 192.0.2.2:1080 send-proxy-v2\n';
    const previous = line('app-x-http', 'n2', '192.0.2.2', 3, '1080');
    expect(retainedServerState(`1\n# be_id\n${previous}\n`, config)).toBe(`1\n# be_id\n${previous}\n`);
  });
});
