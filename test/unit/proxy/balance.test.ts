import { describe, expect, it } from 'vitest';
import { parseRecord } from '../../../src/app/record.ts';
import type { BalanceState, ClusterView } from '../../../src/cluster/view.ts';
import { buildCaddyApp, buildHaproxyApp } from '../../../src/proxy/app-parts.ts';
import { spreadPorts, withBalanceState } from '../../../src/proxy/balance.ts';
import { createBalanceStates } from '../../../src/proxy/balance-states.ts';
import { renderCaddyPart } from '../../../src/render/caddy.ts';
import { renderHaproxyApp } from '../../../src/render/haproxy/config.ts';

const record = (more: object = {}) =>
  parseRecord(
    'shop',
    JSON.stringify({
      repo_url: 'u',
      branch: 'b',
      master: 'n1',
      ip: '192.0.2.1',
      domains: ['a.example.com', 'db.example.com'],
      urls: 'http://a.example.com,https://a.example.com,http://db.example.com',
      caddyfile:
        'http://a.example.com, https://a.example.com {\n\treverse_proxy shop-web-1:80\n}\n' +
        'http://db.example.com {\n\treverse_proxy shop-db-1:81\n}\n',
      ct: { web: 'shop-web-1', db: 'shop-db-1' },
      balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: ['a.example.com'] },
      ...more,
    }),
  );
const settings = { internalCa: true };
const text = (node: string, state?: BalanceState, maintenance = false) =>
  renderCaddyPart(
    withBalanceState(buildCaddyApp('shop', record(), maintenance, node), 7, state),
    settings,
  ).trimEnd();

const check = (body: string) => `http://shop.check.covey {
    bind unix//run/covey/caddy-http.sock|0600
${body}}`;
const checkHandlers = (port: number) => `    handle /0 {
        reverse_proxy shop-web-1:${port} {
            header_up Host a.example.com
            transport http {
                dial_timeout 400ms
                response_header_timeout 300ms
            }
            handle_response {
                respond 204
            }
        }
    }
${handshakes('/tls')}${handshakes('/tls/a.example.com')}    handle /tls/* {
        respond 404
    }
    respond 204
    handle_errors {
        @slow expression "{err.status_code} == 504 || ({err.message}.startsWith('dial tcp ') && {err.message}.endsWith('i/o timeout'))"
        @bare expression "{err.status_code} == 502 && path('/tls', '/tls/*')"
        respond @slow 204
        respond @bare 404
        respond 502
    }
`;
const handshakes = (path: string) => `    handle ${path} {
        route {
            reverse_proxy unix//run/covey/caddy-https.sock {
                transport http {
                    dial_timeout 400ms
                    response_header_timeout 300ms
                    tls
                    tls_insecure_skip_verify
                    tls_server_name a.example.com
                    versions 1.1
                }
                handle_response {
                    vars answered yes
                }
            }
            respond 204
        }
    }
`;

describe('Caddy for an app on several nodes', () => {
  it('has only the balanced sites and the check site on a node that is not the master', () => {
    const rendered = text('n2');
    expect(rendered).toContain('https://a.example.com {');
    expect(rendered).not.toContain('db.example.com');
    expect(rendered.endsWith(check(checkHandlers(80)))).toBe(true);
  });

  it('has all sites and the check site on the master', () => {
    const rendered = text('n1');
    expect(rendered).toContain('http://db.example.com {');
    expect(rendered).toContain('http://a.example.com {');
    expect(rendered.endsWith(check(checkHandlers(80)))).toBe(true);
  });

  it('responds to checks with 404 when leaving, and also closes client connections when gone', () => {
    const leaving = text('n1', { out: 'leaving' });
    expect(leaving).toContain('http://a.example.com {');
    expect(leaving.endsWith(check('    respond 404\n'))).toBe(true);
    const gone = text('n1', { out: 'gone' });
    expect(gone.match(/header @covey-out Connection close/g)).toHaveLength(2);
    expect(gone.split('http://db.example.com {')[1]).not.toContain('@covey-out');
    expect(leaving).not.toContain('@covey-out');
    expect(gone.endsWith(check('    respond 404\n'))).toBe(true);
  });

  it('serves a release that is not committed yet, but only until the record changes', () => {
    const next = record({ caddyfile: 'http://a.example.com {\n\treverse_proxy shop-web-1:8080\n}\n' });
    const rendered = text('n2', { record: next, index: 7 });
    expect(rendered.endsWith(check(checkHandlers(8080)))).toBe(true);
    expect(text('n2', { record: next, index: 6 })).toBe(text('n2'));
    expect(text('n2', { record: record({ balanced: null }), index: 7 })).toBe(text('n2'));
  });

  it('checks the certificate of each host, except the new hosts of an uncommitted release', () => {
    const hosts = ['a.example.com', 'b.example.com'];
    const both = (...more: string[]) => {
      const all = [...hosts, ...more];
      const urls = all.map((host) => `https://${host}`).join();
      return record({ domains: all, urls, balanced: { nodes: ['n1', 'n2'], services: ['web'], hosts: all } });
    };
    const app = buildCaddyApp('shop', both(), false, 'n2');
    expect(app.balance?.tlsHosts).toEqual(hosts);
    const rendered = renderCaddyPart(app, settings);
    // One check covers all hosts, and each host has its own.
    expect(rendered.match(/tls_server_name .*/g)).toEqual(
      [...hosts, ...hosts].map((host) => `tls_server_name ${host}`),
    );
    expect(rendered.match(/handle \/tls.*(?= \{)/g)).toEqual([
      ...['handle /tls', 'handle /tls/a.example.com', 'handle /tls/b.example.com', 'handle /tls/*'],
    ]);
    const next = withBalanceState(app, 7, { record: both('c.example.com'), index: 7 });
    expect(next.balance).toMatchObject({ hosts: [...hosts, 'c.example.com'], tlsHosts: hosts });
  });

  it('has no load balancing on an unlisted node, or if the app has only one node', () => {
    expect(buildCaddyApp('shop', record(), false, 'n3')).toMatchObject({ master: 'n1' });
    expect(buildCaddyApp('shop', record(), false, 'n3')).not.toHaveProperty('balance');
    const alone = record({ balanced: { nodes: ['n1'], services: ['web'], hosts: ['a.example.com'] } });
    expect(buildCaddyApp('shop', alone, false, 'n1')).not.toHaveProperty('balance');
  });
});

describe('HAProxy for an app on several nodes', () => {
  it('gets the nodes, hosts, TLS hosts and number of checks from the record', () => {
    const hosts = ['a.example.com'];
    expect(buildHaproxyApp('shop', record(), false).balance).toEqual({
      nodes: ['n1', 'n2'],
      hosts,
      tlsHosts: ['a.example.com'],
      checks: 1,
    });
    expect(buildHaproxyApp('shop', record({ urls: 'http://a.example.com' }), false).balance).toEqual({
      nodes: ['n1', 'n2'],
      hosts,
      tlsHosts: [],
      checks: 1,
    });
  });

  it('routes only to the master in maintenance', () => {
    expect(buildHaproxyApp('shop', record(), true)).not.toHaveProperty('balance');
  });
});

describe('the port of a balanced service without a site', () => {
  const haproxy = {
    db: {
      frontend: { mode: 'tcp', bind: ['*:5432'] },
      backends: [
        {
          name: 'db',
          ct: 'shop-db-1',
          port: 5433,
          peer_port: 5433,
          options: ['option httpchk GET /primary'],
          server_option: 'check port 8008',
        },
      ],
    },
  };
  const balanced = { nodes: ['n1', 'n2'], services: ['db'], hosts: [], ports: ['db'] };
  const members = ['n1', 'n2', 'n3'].map((name, index) => ({
    name,
    address: `192.0.2.${index + 1}`,
    state: 'alive' as const,
    server: true,
  }));

  it('routes from every node to all nodes that run the service', () => {
    const app = record({ domains: [], urls: '', caddyfile: '', haproxy, balanced });
    const spread = spreadPorts(app, members);
    const texts = ['n1', 'n3'].map((node) => {
      const { sections } = renderHaproxyApp(
        { ...buildHaproxyApp('shop', app, false), ...(spread && { spread }) },
        node,
      );
      return sections.find(({ kind }) => kind === 'backend')?.text;
    });
    expect(texts[0]).toBe(texts[1]);
    expect(texts[0]).toContain(`    option httpchk GET /primary
    server n1 192.0.2.1:5433 check port 8008
    server n2 192.0.2.2:5433 check port 8008
`);
    expect(buildHaproxyApp('shop', app, false)).not.toHaveProperty('balance');
  });
});

describe('the local balance state of a node', () => {
  const view = (index = 7, more: object = {}): ClusterView => ({
    apps: [
      { name: 'shop', index, record: record(more) },
      { name: 'bad', index: 1, error: 'unreadable' },
    ],
    maintenance: new Set(),
    members: [],
  });
  it('is added to each view until it is cleared', () => {
    const states = createBalanceStates('n2');
    const before = view();
    expect(states.addTo(before)).toBe(before);
    states.set('shop', { out: 'leaving' });
    const added = states.addTo(before);
    expect(added.balance).toEqual(new Map([['shop', { out: 'leaving' }]]));
    states.set('shop', undefined);
    expect(states.addTo(added)).not.toHaveProperty('balance');
  });

  it.each<[string, ClusterView, BalanceState]>([
    ['the record has a newer generation', view(8), { record: record(), index: 7 }],
    ['the app no longer runs on this node', view(7, { balanced: null }), { out: 'gone' }],
    ['the app is removed', { ...view(), apps: [] }, { out: 'gone' }],
  ])('is dropped when %s', (_why, next, state) => {
    const states = createBalanceStates('n2');
    states.set('shop', state);
    expect(states.addTo(view())).toHaveProperty('balance');
    expect(states.addTo(next)).not.toHaveProperty('balance');
    expect(states.addTo(view())).not.toHaveProperty('balance');
  });
});
