import { expect, it } from 'vitest';
import { createAppPartsBuilder } from '../../../src/proxy/app-parts.ts';
import { recordOnFirstNode, viewOfRecords } from '../../support/records.ts';

const UNREACHABLE = 'private.covey.invalid';
const siteOf = (host: string, lines: string) => `# caddy v2\nhttps://${host}.example.com {\n${lines}\n}\n`;

const wiki = {
  ...recordOnFirstNode('wiki'),
  settings: { own_proxy_network: true },
  ct: { pages: 'wiki-pages-1', db: 'wiki-db-1' },
  caddyfile: siteOf('wiki', 'reverse_proxy wiki-pages-1:80'),
};

const bridges = [
  { network: 'wiki_default', project: 'wiki', subnet: '172.18.0.0/22', gateway: '172.18.0.1' },
  { network: 'wiki_default', project: 'wiki', subnet: 'fd00:1::/64', gateway: 'fd00:1::1' },
  { network: 'covey-proxy-wiki', subnet: '172.19.0.0/16', gateway: '172.19.0.1' },
  { network: 'gateway_default', project: 'gateway', subnet: '172.18.4.0/22', gateway: '172.18.4.1' },
  { network: 'other_default', project: 'other', subnet: '172.20.0.0/16', gateway: '172.20.0.1' },
  { network: 'cluster_default', subnet: '172.29.0.0/16', gateway: '172.29.0.1' },
].map((each) => ({ ...each, isProxyNetwork: each.network.startsWith('covey-proxy-') }));

/** Returns the parts that node n1 applies for an app with these routes, next to `wiki`. */
function partsOf(routes: object, neighbor: object = wiki) {
  const gateway = { ...recordOnFirstNode('gateway'), ct: { web: 'gateway-web-1' }, ...routes };
  const settings = { internalCa: true, proxyNetworks: '172.16.128.0/17' };
  const build = createAppPartsBuilder({ node: 'n1', settings, caddyText: () => '', haproxyText: () => '' });
  const view = viewOfRecords(new Map(Object.entries({ gateway, wiki: { ...neighbor } })));
  const { caddy, haproxy } = build(view, { caddy: new Map(), haproxy: new Map() }, bridges);
  const partIn = (part: unknown) => Object(part).value;
  expect(partIn(caddy.get('wiki'))?.caddyfile ?? wiki.caddyfile).toBe(wiki.caddyfile);
  return { ...partIn(haproxy.get('gateway')), caddyfile: partIn(caddy.get('gateway')).caddyfile };
}

it.each([
  ['reverse_proxy wiki-pages-1:80', 'reverse_proxy wiki-pages-1.cluster_default:80'],
  ['reverse_proxy /a http://WIKI-pages-2.:80', 'reverse_proxy /a http://wiki-pages-2.cluster_default:80'],
  ['php_fastcgi pages:9000', 'php_fastcgi pages.cluster_default:9000'],
  ['forward_auth pages.wiki.covey.internal {\nuri /\n}', 'pages.wiki.covey.internal.cluster_default'],
  ['handle {\nreverse_proxy {\nto tcp/wiki-db-1:80\n}\n}', 'to tcp/wiki-db-1.cluster_default:80'],
  ['reverse_proxy {\ndynamic a pages 80\n}', 'dynamic a pages.cluster_default 80'],
  ['reverse_proxy 0123456789ab:80', '0123456789ab.cluster_default:80'],
  ['reverse_proxy any.covey-proxy-wiki:80', `${UNREACHABLE}:80`],
  ['reverse_proxy 172.16.130.2:80', `${UNREACHABLE}:80`],
  ['reverse_proxy [::ffff:172.16.130.2]:80', `${UNREACHABLE}:80`],
  ['map {host} {to} {\ndefault wiki\n}\nreverse_proxy {to}-pages-1:80', `reverse_proxy ${UNREACHABLE}`],
])("keeps a CADDYFILE with %j from another app's proxy network", (lines, expected) => {
  expect(partsOf({ caddyfile: siteOf('gateway', lines) }).caddyfile).toContain(expected);
});

it.each([
  ['its own container', 'gateway-web-1', wiki],
  ['an external host', 'wiki.example.org', wiki],
  ["an external host whose top-level domain is the app's name", 'example.wiki', wiki],
  ['a private address', '172.16.0.9', wiki],
  ['a host with the name of a service that has no route', 'db', wiki],
  ['an app that is still on cluster_default', 'wiki-pages-1', { ...wiki, settings: {} }],
  ['a host with the name of a service on another node', 'pages', { ...wiki, master: 'n2' }],
])('does not change a CADDYFILE that leads to %s', (_, host, neighbor) => {
  const caddyfile = siteOf('gateway', `reverse_proxy ${host}:80`);
  expect(partsOf({ caddyfile }, neighbor).caddyfile).toBe(caddyfile);
});

it.each([
  ['server a wiki-db-1:5432 check', 'server a wiki-db-1.cluster_default:5432 check'],
  [
    'server-template a 2 "wiki-"db-1:5432 cookie "a b"',
    "server-template a 2 wiki-db-1.cluster_default:5432 cookie 'a b'",
  ],
  ['server a ipv4@172.16.130.2:5432', `server a ipv4@${UNREACHABLE}:5432`],
  [`server a ${'a'.repeat(32)}.link.covey:5432`, `server a ${UNREACHABLE}:5432`],
  ['server a 172.18.0.2:5432', `server a ${UNREACHABLE}:5432`],
  ['server a [::ffff:172.18.0.2]:5432', `server a ${UNREACHABLE}:5432`],
  ['server a [fd00:1::2]:5432', `server a ${UNREACHABLE}:5432`],
  ['server a fd00:1::2:5432', `server a ${UNREACHABLE}:5432`],
  ['server a 172.19.0.2:5432', `server a ${UNREACHABLE}:5432`],
  // The node, the app's own network, a plain Compose project, the shared network and another machine.
  ...['172.18.0.1', '172.18.4.2', '172.20.0.2', '172.29.0.9', '172.21.0.2'].map((address) => [
    `server a ${address}:5432`,
    `server a ${address}:5432`,
  ]),
  ['server a "db.example.org:5432"', 'server a "db.example.org:5432"'],
])('applies the HAPROXY line %j as %j', (line, expected) => {
  const backend = { port: 1, peer_port: 2223, ct: 'gateway-web-1', options: [line] };
  const haproxy = { ssh: { frontend: { mode: 'tcp', bind: ['*:2222'] }, backends: [backend] } };
  expect(partsOf({ haproxy }).haproxy.ssh.backends[0].options).toEqual([expected]);
});
