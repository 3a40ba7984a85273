// HAProxy runs in this machine's network, as on a node. Remote clients arrive as another node forwards them.
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect } from 'node:net';
import { join } from 'node:path';
import { beforeAll, expect, it, onTestFinished, vi } from 'vitest';
import { run } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import { type ClusterView, recordOf, viewOf } from '../../../src/cluster/view.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import {
  type ClientAddresses,
  createClientAddresses,
} from '../../../src/peer/proxies/client-addresses/client-addresses.ts';
import { buildHaproxyApp } from '../../../src/proxy/app-parts.ts';
import { serveContainerDns } from '../../../src/proxy/haproxy/dns.ts';
import { createHaproxy, type HaproxyControl } from '../../../src/proxy/haproxy/haproxy.ts';
import { createHaproxyCommand } from '../../../src/proxy/haproxy/runtime.ts';
import { type HaproxyApp, renderHaproxy } from '../../../src/render/haproxy/config.ts';
import {
  localNetworksMapPath,
  SUBSTITUTE_CLIENT_ADDRESS,
} from '../../../src/render/haproxy/published-ports.ts';
import { type HaproxySettings, haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { freePort } from '../../support/free-port.ts';
import { portChannelHeader } from './direct-client.ts';
import { useHost } from './host-fixture.ts';

const APP = 'callers';
const SERVICES = ['plain', 'strict', 'internal'] as const;
type Service = (typeof SERVICES)[number];
const [STRANGER, OTHER_NODE] = ['203.0.113.9', '203.0.113.2'];
const members = [
  { name: 'n1', address: '127.0.0.1' },
  { name: 'n2', address: OTHER_NODE },
];
const POLL = { timeout: 30_000 };

const host = useHost();
const engine = createDockerEngine();
const stopped = new AbortController();
const { signal } = stopped;
const ports = {} as Record<Service, number>;
/** The address on the internal network, if a service has one. */
const addresses = new Map<string, string>();
let settings: HaproxySettings;
let haproxy: HaproxyControl;
let clientAddresses: ClientAddresses;
let view: ClusterView;

async function apply(changes: Partial<HaproxySettings> = {}, fields: Partial<HaproxyApp> = {}) {
  const record = recordOf(view, APP);
  const apps = record ? [{ ...buildHaproxyApp(APP, record, false), ...fields }] : [];
  const publishedSource = await clientAddresses.prepare(view, signal);
  const config = renderHaproxy({
    node: 'n1',
    members,
    apps,
    settings: { ...settings, publishedSource, ...changes },
  });
  await haproxy.apply({ config, map: new Map() }, signal);
}

/** Returns the address that the service sees for a client. Without `client`, it connects over loopback. */
async function seenBy(service: Service, client?: string, timeoutMs = 2_000): Promise<string> {
  const port = client ? settings.ports.peerHttps : ports[service];
  await using socket = connect({ host: '127.0.0.1', port, signal: AbortSignal.timeout(timeoutMs) });
  if (client) socket.write(portChannelHeader(client, ports[service]));
  const [data] = await Promise.race([once(socket, 'data'), once(socket, 'end')]);
  return String(data).trim();
}

beforeAll(async () => {
  // A reply that is not delivered to HAProxy must not leave this machine.
  await run(['ip', 'route', 'replace', '203.0.113.0/24', 'dev', 'lo', 'mtu', '1500']);
  host.cleanup.defer(async () => void (await run(['ip', 'route', 'delete', '203.0.113.0/24'])));
  const [outer, inner] = [await host.network('outer'), await host.network('inner', '--internal')];
  // WireGuard and Tailscale set this for all interfaces.
  for (const network of [outer, inner]) {
    const id = await run(['docker', 'network', 'inspect', '--format={{.Id}}', network]);
    await writeFile(`/proc/sys/net/ipv4/conf/br-${id.slice(0, 12)}/src_valid_mark`, '1');
  }
  const options = {
    plain: { networks: [outer, inner] },
    strict: {
      networks: [outer, inner],
      flags: ['--sysctl=net.ipv4.conf.all.rp_filter=1', '--sysctl=net.ipv4.conf.default.rp_filter=1'],
    },
    internal: { networks: [inner] },
  };
  const ct: Record<string, string> = {};
  for (const service of SERVICES) {
    ports[service] = await freePort();
    const name = await host.server(APP, service, { port: 8000, ...options[service] });
    ct[service] = name;
    addresses.set(name, (await engine.container(name))?.networks[inner] ?? '');
  }
  const entries = SERVICES.map((service) => {
    const [name, port] = [`${APP}-port-${ports[service]}`, ports[service]];
    const backends = [{ name, port: 8000, peer_port: port, ct: ct[service] }];
    return [name, { frontend: { mode: 'tcp', bind: [`*:${port}`] }, backends }];
  });
  const record = {
    repo_url: 'https://git.example.com/app',
    branch: 'main',
    master: 'n1',
    ip: '127.0.0.1',
    settings: {},
    ct,
    haproxy: Object.fromEntries(entries),
  };
  view = viewOf({
    apps: [{ key: `app/${APP}`, value: JSON.stringify(record), modifyIndex: 1 }],
    members,
    maintenance: [],
  });

  const directory = host.directory();
  const [config, domainMap, serverState, socket, master] = [
    'haproxy.cfg',
    'domains.map',
    'state',
    'haproxy.sock',
    'master.sock',
  ].map((name) => join(directory, name)) as [string, string, string, string, string];
  await writeFile(config, `global\n stats socket ${socket} level admin\n`);
  const command = ['--entrypoint=haproxy', images.haproxy, '-W', '-db', '-S', master, '-f', config];
  const name = await host.container('haproxy', [
    '--network=host',
    '--user=root',
    `--volume=${directory}:${directory}`,
    ...command,
  ]);
  await run(['docker', 'start', name]);
  const runtime = createHaproxyCommand(socket);
  await vi.waitFor(() => runtime('show info', signal), POLL);
  haproxy = createHaproxy({
    paths: { config, map: domainMap, serverState },
    exec: (argv, until) => engine.exec(name, argv, { signal: until }),
    runtime,
    master: createHaproxyCommand(master),
  });
  clientAddresses = createClientAddresses({
    engine,
    haproxyContainer: name,
    peerContainer: ct.plain ?? '',
    runtime,
    mapPath: localNetworksMapPath({ domainMap }),
    logger: createLogger({ level: 'warn' }),
  });
  const lookup = (container: string) => [addresses.get(container) ?? ''];
  const dns = await serveContainerDns(
    { host: '127.0.0.1', port: 0 },
    lookup,
    clientAddresses.reachableAddress,
  );
  host.cleanup.defer(dns.close);
  const running = clientAddresses.run(() => undefined, signal);
  host.cleanup.defer(() => {
    stopped.abort();
    return running;
  });
  settings = {
    ...haproxyDefaults,
    nameserver: `127.0.0.1:${dns.port}`,
    ports: {
      http: await freePort(),
      https: await freePort(),
      peerHttp: await freePort(),
      peerHttps: await freePort(),
    },
    exits: { port: await freePort() },
    paths: { ...haproxyDefaults.paths, domainMap, serverState, socket, run: directory },
  };
  clientAddresses.setContainers(await engine.containers({ project: APP }));
  await apply();
});

it.each(SERVICES)("the service %s sees a client's own address", async (service) => {
  await expect.poll(() => seenBy(service, STRANGER), POLL).toBe(STRANGER);
  expect(clientAddresses.finding().state).toBe('ok');
});

it('clients that would look local, and IPv6 clients, get the substitute address', async () => {
  const neighbor = [...addresses.values()][1];
  for (const client of [undefined, neighbor, OTHER_NODE, '2001:db8:0:0:0:0:0:9'])
    expect([client, await seenBy('plain', client)]).toEqual([client, SUBSTITUTE_CLIENT_ADDRESS]);
});

it("without the nodes' secret, only a node can open the channel of a port", async () => {
  await using socket = connect({
    host: '127.0.0.1',
    port: settings.ports.peerHttps,
    localAddress: '127.0.0.9',
  });
  socket.write(portChannelHeader(STRANGER, ports.plain));
  // A rejected connection may be reset.
  expect(await socket.toArray().catch(() => [])).toEqual([]);
});

it('a held connection keeps its address', async () => {
  await apply({}, { ports: 'closed' });
  const held = Promise.all([seenBy('plain', STRANGER, 30_000), seenBy('plain', undefined, 30_000)]);
  await apply({}, { ports: 'open' });
  expect(await held).toEqual([STRANGER, SUBSTITUTE_CLIENT_ADDRESS]);
});

it('without transparent connections, every client gets the substitute address', async () => {
  onTestFinished(() => apply());
  await apply({ publishedSource: 'substitute' });
  for (const service of SERVICES)
    await expect.poll(() => seenBy(service, STRANGER), POLL).toBe(SUBSTITUTE_CLIENT_ADDRESS);
});

it("the replies still arrive after a VPN's rule was added before covey's", async () => {
  const rule = ['to', STRANGER, 'lookup', 'main'];
  await run(['ip', 'rule', 'add', ...rule]);
  onTestFinished(async () => void (await run(['ip', 'rule', 'delete', ...rule])));
  await expect.poll(() => seenBy('plain', STRANGER), POLL).toBe(STRANGER);
});
