// `wiki` has a private site and a database with an allowlist. `blog` is an unrelated app on the same node, and
// `gateway` has handwritten routes on cluster_default. The tests run in order.

import { readFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { dump } from 'js-yaml';
import { beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, NODES, requestVia, rootCertificate } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { ON_NODES, useProject } from './use-project.ts';

const DATABASE_PORT = 18_711;

/** Responds with the address of its client. A connection stays open until it has sent a request. */
const SERVER = `
use IO::Socket::INET;
$SIG{CHLD} = 'IGNORE';
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 64, ReuseAddr => 1);
while (1) {
  my $client = $server->accept or next;
  next if fork;
  while (<$client>) { last if /^\\r?$/ }
  my $body = $client->peerhost;
  print {$client} "HTTP/1.1 200 OK\\r\\nContent-Length: " . length($body) . "\\r\\nConnection: close\\r\\n\\r\\n$body";
  exit;
}`;

const service = (more: object = {}) => ({
  image: 'debian:trixie-slim',
  init: true,
  command: ['perl', '/server.pl'],
  volumes: ['./server.pl:/server.pl:ro'],
  expose: [8000],
  ...more,
});
const project = (services: object, networks: object = {}) => ({
  'server.pl': SERVER,
  'compose.yaml': dump({ services, networks }),
});
const wikiProject = (more: object = {}, networks: object = {}) =>
  project(
    {
      wikiweb: service({ hostname: 'pages.internal', ...more }),
      wikidb: service({ ports: [`${DATABASE_PORT}:8000`], ...more }),
    },
    networks,
  );
const SHARED = { cluster_default: { external: true } };

const wiki = useProject('wiki');
const blog = useProject('blog');
const gateway = useProject('gateway');

const inspect = async (container: string, format: string, node = 'node1') =>
  (await must(node, 'docker', 'inspect', '--format', format, container)).trim();
const listOf = async (container: string, field: string, node?: string) =>
  (
    await inspect(container, `{{range $name, $_ := .NetworkSettings.Networks}}{{${field}}} {{end}}`, node)
  ).split(' ');
const networksOf = (container: string, node?: string) => listOf(container, '$name', node);

/** Returns the hosts to whose port a container on node1 can connect. */
async function reachableFrom(container: string, hosts: readonly string[], port = 8000): Promise<string[]> {
  const script = `use IO::Socket::INET; IO::Socket::INET->new(PeerAddr => "$_:${port}", Timeout => 2) and print "$_ " for @ARGV`;
  const output = await must('node1', 'docker', 'exec', container, 'perl', '-e', script, ...hosts);
  return output.split(/\s+/).filter(Boolean);
}

async function statusOf(host: string, path = '/'): Promise<number> {
  return (await requestVia('node3', { host, path, ca: await rootCertificate('node3') })).status;
}

/** Opens a connection through node1, and returns a function that sends its request and returns the response. */
async function openConnection(port: number): Promise<() => Promise<string>> {
  const socket = connect(port, await lab.address('node1')).setTimeout(300_000, () => socket.destroy());
  const response = socket.toArray().then((chunks) => chunks.join(''), String);
  return () => {
    socket.write('GET / HTTP/1.0\r\n\r\n');
    return response;
  };
}

beforeAll(async () => {
  await wiki.write(wikiProject());
  await wiki.covey('up', '--domain', 'wiki.lab=wikiweb:8000', ...ON_NODES);
  await blog.write(project({ web: service({ networks: ['back'] }) }, { back: { internal: true } }));
  await blog.covey('up', '--domain', 'blog.lab=web:8000', '--master', 'node1', '--no-replica', '--yes');
  await fetchPage('node3', 'blog.lab', '/');
});

const wikiHosts = async () => [
  ...['wikiweb', 'wikidb', 'wiki-wikiweb-1', 'wiki-wikidb-1'],
  ...(await listOf('wiki-wikiweb-1', '.IPAddress')),
  ...(await listOf('wiki-wikidb-1', '.IPAddress')),
];

it('keeps a neighbor from the containers of an app, by name and by address', async () => {
  expect(await reachableFrom('wiki-wikiweb-1', ['wikidb'])).toEqual(['wikidb']);
  expect(await reachableFrom('blog-web-1', await wikiHosts())).toEqual([]);
  expect(
    (await must('node1', 'docker', 'exec', 'covey-caddy', 'cat', '/proc/sys/net/ipv4/ip_forward')).trim(),
  ).toBe('0');
});

it('gives a service with a domain and only internal networks no way out', async () => {
  const outside = [await lab.address('node3')];
  expect(await reachableFrom('wiki-wikiweb-1', outside, 80)).toEqual(outside);
  expect(await reachableFrom('blog-web-1', outside, 80)).toEqual([]);
});

it("does not let another app's handwritten routes lead to its containers", async () => {
  const targets = [
    'wiki-wikiweb-1',
    'wikiweb',
    (await listOf('wiki-wikiweb-1', '.IPAddress'))[0],
    '$$CONTAINER',
    'pages.internal',
  ];
  const routes = targets.map((host, index) => `reverse_proxy /${index} ${host}:8000`);
  const CADDYFILE = `# caddy v2\nhttps://gateway.lab {\n${routes.join('\n')}\n}`;
  const backend = (port: number, options: string[]) => ({
    frontend: { mode: 'tcp', bind: [`*:${port}`] },
    backends: [{ port: 8000, peer_port: port + 10, server_option: 'backup', options }],
  });
  const addresses = await listOf('wiki-wikidb-1', '.IPAddress');
  const servers = addresses.map((address, index) => `server db${index} ${address}:8000`);
  const HAPROXY = dump({ 'gateway-db': backend(18_712, ['server db wiki-wikidb-1:8000', ...servers]) });
  await gateway.write(
    project({ web: service({ environment: { CADDYFILE, HAPROXY }, networks: ['cluster_default'] }) }, SHARED),
  );
  await gateway.covey('up', '--master', 'node1', '--no-replica', '--yes');
  await fetchPage('node3', 'gateway.lab', '/3');
  for (const path of ['/0', '/1', '/2', '/4'])
    expect(await statusOf('gateway.lab', path), path).not.toBe(200);
  // Only the gateway's own container is left in the backend.
  const rendered = await must('node1', 'cat', '/var/lib/covey/haproxy/haproxy.cfg');
  expect(rendered).toContain('server db wiki-wikidb-1.cluster_default:8000');
  expect(addresses).toHaveLength(2);
  for (const address of addresses) expect(rendered).not.toContain(`${address}:8000`);
  const gateways = await listOf('wiki-wikidb-1', '.Gateway');
  const response = await (await openConnection(18_712))();
  expect(response).toContain('200 OK');
  expect(gateways).not.toContain(response.split('\r\n').at(-1));
  expect(await reachableFrom('gateway-web-1', await wikiHosts())).toEqual([]);
});

it('lets the host network reach a container as under plain Compose, and no other network', async () => {
  const compose = ['docker', 'compose', '--project-name', 'plain', '--project-directory', '/tmp/plain'];
  const files = project({
    db: service(),
    monitor: { ...service(), network_mode: 'host', command: ['sleep', '600'], expose: [] },
  });
  await must('node1', 'mkdir', '-p', '/tmp/plain');
  for (const [name, text] of Object.entries(files))
    await must('node1', 'sh', '-c', 'printf %s "$1" > "$2"', 'sh', text, `/tmp/plain/${name}`);
  await must('node1', ...compose, 'up', '--detach');
  try {
    const plain = await listOf('plain-db-1', '.IPAddress');
    await eventually(
      () => reachableFrom('plain-monitor-1', plain),
      (hosts) => hosts.length === 1,
    );
    expect(await reachableFrom('gateway-web-1', plain)).toEqual([]);
    const managed = await listOf('wiki-wikidb-1', '.IPAddress');
    expect(await reachableFrom('plain-monitor-1', managed)).toEqual(managed);
    expect(await reachableFrom('plain-db-1', managed)).toEqual([]);
  } finally {
    await must('node1', ...compose, 'down', '--timeout', '0');
  }
});

it("keeps the proxy's address through a move and a new container of Caddy", async () => {
  const address = await fetchPage('node3', 'wiki.lab', '/');
  expect(address).toMatch(/^172\.16\./);
  await wiki.covey('move', 'wiki', '--to', 'node2', '--replica', 'node1');
  expect(await fetchPage('node3', 'wiki.lab', '/')).toBe(address);
  const directory = await inspect(
    'covey-caddy',
    '{{index .Config.Labels "com.docker.compose.project.working_dir"}}',
    'node2',
  );
  await must(
    'node2',
    'docker',
    'compose',
    '--project-directory',
    directory,
    'up',
    '--detach',
    '--force-recreate',
    'caddy',
  );
  expect(await fetchPage('node3', 'wiki.lab', '/')).toBe(address);
  await wiki.covey('move', 'wiki', '--to', 'node1', '--replica', 'node2');
});

it('leaves cluster_default without a failed request, a lost connection or a restart of the database', async () => {
  await wiki.write(wikiProject({ networks: ['default', 'cluster_default'] }, SHARED));
  await wiki.covey('up', '--yes');
  expect(await reachableFrom('gateway-web-1', ['wiki-wikiweb-1'])).toEqual(['wiki-wikiweb-1']);
  const database = await inspect('wiki-wikidb-1', '{{.Id}} {{.State.StartedAt}}');
  const request =
    'use IO::Socket::INET; $s = IO::Socket::INET->new("wiki-wikidb-1:8000"); print $s "\\n"; print <$s>';
  await must('node1', 'docker', 'exec', 'gateway-web-1', 'perl', '-e', request);
  const [, findCalls = ''] =
    /```sh\n(.*?)```/s.exec(await readFile('docs/reference/app-networks.md', 'utf8')) ?? [];
  expect(await must('node1', 'sh', '-c', findCalls)).toContain('gateway-web-1 calls wiki-wikidb-1:8000');
  const finishOpenRequest = await openConnection(DATABASE_PORT);
  await wiki.write(wikiProject());
  const visit = async () => {
    expect(await statusOf('wiki.lab')).toBe(200);
    expect(await (await openConnection(DATABASE_PORT))()).toContain('200 OK');
  };
  const leave = async () => {
    await wiki.covey('up', '--yes');
    expect(await networksOf('wiki-wikiweb-1')).toEqual(['covey-proxy-wiki', 'wiki_default']);
    expect(await finishOpenRequest()).toContain('200 OK');
    await eventually(
      () => networksOf('wiki-wikidb-1'),
      (names) => !names.includes('cluster_default'),
    );
  };
  expect(await failuresDuring(leave, visit)).toEqual([]);
  expect(await inspect('wiki-wikidb-1', '{{.Id}} {{.State.StartedAt}}')).toBe(database);
  expect(await reachableFrom('gateway-web-1', await wikiHosts())).toEqual([]);
});

it('gives cluster_default the same subnet on every node', async () => {
  const format = '{{range .IPAM.Config}}{{.Subnet}} {{.Gateway}}{{end}}';
  for (const node of NODES)
    expect((await must(node, 'docker', 'network', 'inspect', '-f', format, 'cluster_default')).trim()).toBe(
      '172.29.0.0/16 172.29.0.1',
    );
});
