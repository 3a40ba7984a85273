// Every destination here is a server of this test. The "internet" is a container on the relays' network.
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { ensureImages } from '../../../../lab/host/images.ts';
import { images } from '../../../../lab/settings.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { COPY_PROJECT, createIsolatedCopy } from '../../../../src/docker/compose/isolated-copy.ts';
import { markAsPreview } from '../../../../src/docker/compose/preview.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import { RELAY_BRIDGE } from '../../../../src/docker/offline/firewall.ts';
import { isRelay, relayCommand, removeRelays } from '../../../../src/docker/offline/relay.ts';
import { createManagedNetworks } from '../../../../src/handlers/tenants/managed-networks.ts';
import { createOfflineNetworks, RELAY_NETWORK } from '../../../../src/handlers/tenants/offline-networks.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { SUBNETS_FROM_POOLS } from '../../../support/proxy-subnets.ts';
import { dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();

const engine = createDockerEngine();
const docker = (...args: string[]) => runCommand('docker', args);
const [OUTSIDE, OTHER_NODE, CADDY] = ['outside', 'node', 'caddy'].map(
  (name) => `covey-test-offline-${name}`,
) as [string, string, string];
const addresses = { outside: '', otherNode: '', node: '' };

/** Logs each connection and DNS query. The mail server speaks first. */
const SERVERS = `
const greet = (socket) => socket.on('error', () => {}).end('220 ready');
for (const port of [25, 587, 5432]) net.createServer(greet).on('connection', () => console.log(port)).listen(port);
dgram.createSocket('udp4', () => console.log('dns')).bind(53);
if (process.env.PEM) https.createServer({ key: process.env.PEM, cert: process.env.PEM }, (_, response) => response.end('paid')).listen(443);`;

let certificate = '';

beforeAll(async () => {
  await ensureImages(console.error, undefined, images.node);
  const { stdout: pem } = await runCommand('openssl', [
    ...['req', '-x509', '-newkey', 'ed25519', '-nodes', '-keyout', '-', '-subj', '/CN=pay.example.test'],
    ...['-addext', 'subjectAltName=DNS:pay.example.test'],
  ]);
  certificate = pem.slice(pem.indexOf('-----BEGIN CERTIFICATE'));
  await engine.createNetwork(RELAY_NETWORK, { bridge: RELAY_BRIDGE });
  const start = async (name: string, hosts: string[]) => {
    const aliases = hosts.map((host) => `--network-alias=${host}.example.test`);
    const flags = [
      '--detach',
      `--name=${name}`,
      `--network=${RELAY_NETWORK}`,
      `--env=PEM=${pem}`,
      ...aliases,
    ];
    await docker('run', ...flags, images.node, 'node', '-e', SERVERS);
    return (await engine.container(name))?.networks[RELAY_NETWORK] ?? '';
  };
  addresses.outside = await start(OUTSIDE, ['pay', 'mail', 'other']);
  addresses.otherNode = await start(OTHER_NODE, ['shop']);
  addresses.node = (await engine.gateway(RELAY_NETWORK)) ?? '';
}, 600_000);

afterAll(async () => {
  for (const name of [OUTSIDE, OTHER_NODE]) await engine.removeContainer(name, { force: true });
  await engine.removeNetwork(RELAY_NETWORK);
});

const offline = createOfflineNetworks({
  engine,
  nodeAddresses: async () => [addresses.otherNode],
  relayImage: async () => images.node,
  graceMs: 0,
});

const node = async (container: string, script: string) => {
  const { stdout, stderr } = await engine.exec(container, ['node', '-e', script]);
  return `${stdout}${stderr}`.trim();
};

/** Returns the greeting of each `HOST:PORT` as the container receives it, or "none". */
async function greetings(container: string, targets: readonly string[]): Promise<string[]> {
  const script = `
    const read = ([host, port]) => new Promise((resolve) => {
      const socket = net.connect({ host, port: Number(port), signal: AbortSignal.timeout(3000) });
      socket.on('data', (data) => resolve(String(data))).on('error', () => resolve('none'));
    });
    Promise.all(${JSON.stringify(targets)}.map((each) => read(each.split(':'))))
      .then((all) => { console.log(JSON.stringify(all)); process.exit(); });`;
  return JSON.parse(await node(container, script));
}

const PAYMENT = `https.get('https://pay.example.test', { ca: process.env.CA }, (response) => response.pipe(process.stdout)).on('error', ({ code }) => console.log(code))`;

const serverLog = (name: string) => engine.logs(name, { lines: 1_000 });

/** Expects that the container reaches nothing beyond its networks, nor the node's address on them. */
async function expectNoOutboundNetwork(container: string, networks: readonly string[]): Promise<void> {
  const own = await Promise.all(networks.map(async (network) => (await engine.gateway(network)) ?? ''));
  const ofNode: string[] = [];
  for (const address of [addresses.node, ...own]) {
    const live = createServer((socket) => socket.end('live')).listen(0, address);
    onTestFinished(() => void live.close());
    await once(live, 'listening');
    ofNode.push(`${address}:${(live.address() as AddressInfo).port}`);
  }
  const targets = [...ofNode, `${addresses.outside}:25`, `${addresses.outside}:587`, 'other.example.test:25'];
  const before = await serverLog(OUTSIDE);
  expect(await greetings(container, targets)).toEqual(targets.map(() => 'none'));
  const query = `const resolver = new dns.promises.Resolver({ timeout: 500, tries: 1 });
    resolver.setServers(['${addresses.outside}']);
    resolver.resolve4('other.example.test').catch(() => console.log('failed'))`;
  expect(await node(container, query)).toBe('failed');
  expect(await serverLog(OUTSIDE)).toBe(before);
  const ipv6 = `console.log(Object.values(os.networkInterfaces()).flat().filter((each) => each.family === 'IPv6' && !each.internal).length)`;
  expect(await node(container, ipv6)).toBe('0');
}

/** An app that names its own DNS server, has IPv6, and allows three hosts. */
const appModel = (allowed = ['pay.example.test', 'mail.example.test:587', 'shop.example.test']) => {
  const service = {
    image: images.node,
    command: ['node', '-e', "http.createServer((_, response) => response.end('site')).listen(80)"],
    stop_grace_period: '0s',
    environment: { CA: certificate },
    dns: [addresses.outside],
  };
  return {
    services: {
      web: { ...service, networks: { cluster_default: null, back: null } },
      worker: { ...service, networks: { back: { aliases: ['jobs'] } } },
    },
    networks: { cluster_default: { external: true }, back: { enable_ipv6: true } },
    'x-covey': { rehearsal: { 'allow-hosts': allowed } },
  };
};

async function startCopy(allowsHosts: boolean): Promise<{ id: string; address: string }> {
  const release = { original: dir, copy: dir };
  const paths = { project, release, volumes: new Map(), secrets: dir, emptyFile: '' };
  await writePinnedModel(dir, COPY_PROJECT, createIsolatedCopy(appModel(), paths, { allowsHosts }).config);
  onTestFinished(async () => {
    for (const { id } of await engine.containers({ project: COPY_PROJECT }))
      await engine.removeContainer(id, { force: true });
    await removeRelays(engine, COPY_PROJECT, { signal: undefined });
    await engine.removeNetworks(COPY_PROJECT);
  });
  await createCompose({ dockerConfig, prepareOffline: offline.prepare }).up(dir, COPY_PROJECT);
  const [web] = await engine.containers({ project: COPY_PROJECT });
  return { id: web?.id ?? '', address: web?.networks[COPY_PROJECT] ?? '' };
}

async function expectOnlyAllowedHosts(container: string): Promise<void> {
  expect(await node(container, PAYMENT)).toBe('paid');
  const targets = [
    'mail.example.test:587',
    'mail.example.test:25',
    'pay.example.test:5432',
    'shop.example.test:25',
  ];
  expect(await greetings(container, targets)).toEqual(['220 ready', 'none', 'none', 'none']);
  expect(await serverLog(OTHER_NODE)).toBe('');
}

const expectSite = (address: string | undefined) =>
  expect.poll(async () => (await fetch(`http://${address}`)).text(), { timeout: 30_000 }).toBe('site');

it('a test restore reaches no mail server, API, DNS server or node, and the node reaches it', async () => {
  const { id, address } = await startCopy(false);
  await expectSite(address);
  await expectNoOutboundNetwork(id, [COPY_PROJECT]);
  expect(await node(id, PAYMENT)).toMatch(/^(EAI_AGAIN|ENOTFOUND)$/);
});

it('a rehearsal reaches only the allowed ports of the allowed hosts, unless they are nodes', async () => {
  const { id } = await startCopy(true);
  await expectOnlyAllowedHosts(id);
  await expectNoOutboundNetwork(id, [COPY_PROJECT]);
});

it('an offline preview is reached by Caddy and the node, and reaches only its allowed hosts', async () => {
  await docker(
    'run',
    '--detach',
    `--name=${CADDY}`,
    `--network=${RELAY_NETWORK}`,
    images.node,
    'sleep',
    '600',
  );
  const { join: joinNetwork } = createManagedNetworks({
    engine,
    caddy: CADDY,
    subnets: SUBNETS_FROM_POOLS,
    logger: console,
  });
  const compose = createCompose({ dockerConfig, joinNetwork, prepareOffline: offline.prepare });
  const networks = [`covey-tenant-_offline-${project}`, `${project}_covey-offline`] as const;
  const relays = async () => ((await engine.containersByNetwork()).get(networks[1]) ?? []).filter(isRelay);
  onTestFinished(async () => {
    for (const { id } of [{ id: CADDY }, ...(await engine.containers({ project }))])
      await engine.removeContainer(id, { force: true });
    await removeRelays(engine, networks[1], { signal: undefined });
    for (const network of networks) await engine.removeNetwork(network);
  });
  await write('compose.yaml', JSON.stringify(appModel()));
  await markAsPreview(dir, {}, { offline: true });
  const declared = await compose.config(dir, project);
  await compose.pin(dir, project, { images: {}, logLimits: undefined });
  await compose.up(dir, project);

  const [web, worker] = await engine.containers({ project });
  expect(Object.keys(web?.networks ?? {}).sort()).toEqual(networks.toSorted());
  await expectSite(web?.networks[networks[0]]);
  const get = (host: string) =>
    `fetch('http://${host}').then((response) => response.text()).then(console.log)`;
  expect(await node(CADDY, get(web?.name ?? ''))).toBe('site');
  expect(await node(web?.id ?? '', get('jobs'))).toBe('site');
  await expectOnlyAllowedHosts(worker?.id ?? '');
  await expectNoOutboundNetwork(web?.id ?? '', networks);
  expect(await compose.config(dir, project)).toMatchObject({
    services: { worker: expect.not.objectContaining({ dns: expect.anything() }) },
    networks: { 'covey-offline': Object(declared).networks['covey-offline'] },
  });

  // Caddy keeps its own route, also after a restart.
  await docker('restart', '--timeout=0', CADDY);
  const [defaultRoute] = (await node(CADDY, "console.log(fs.readFileSync('/proc/net/route', 'utf8'))"))
    .split('\n')
    .filter((line) => line.split('\t')[1] === '00000000');
  const gateway = Buffer.from(defaultRoute?.split('\t')[2] ?? '', 'hex')
    .reverse()
    .join('.');
  expect(gateway).toBe(addresses.node);

  const oneOff = { service: 'web', image: images.node, name: `${project}-template`, labels: {} };
  const template = await compose.createOneOffTemplate(dir, project, oneOff);
  const command = {
    argv: ['sleep', '600'],
    tty: false,
    environment: [],
    user: '',
    entrypoint: [],
    workdir: '',
  };
  await engine.createFromTemplate(`${project}-run`, template, command);
  await engine.startContainer(`${project}-run`);
  await expectOnlyAllowedHosts(`${project}-run`);
  await expectNoOutboundNetwork(`${project}-run`, networks);

  const { signal } = new AbortController();
  await offline.reconcile(signal);
  expect(await relays()).toHaveLength(3);
  for (const { id } of await engine.containers({ project }))
    await engine.removeContainer(id, { force: true });
  await offline.reconcile(signal);
  expect(await relays()).toEqual([]);
  expect(await engine.networks()).not.toContain(networks[1]);
});

it('a relay refuses a host that resolves to loopback', async () => {
  // The container's own loopback, where the relay itself listens on the port.
  const name = `${project}-relay`;
  const command = relayCommand({ host: 'local.example.test', ports: [25] }, []);
  await docker(
    'run',
    '--detach',
    `--name=${name}`,
    '--network=none',
    '--add-host=local.example.test:127.0.0.2',
    images.node,
    ...command,
  );
  onTestFinished(() => engine.removeContainer(name, { force: true }));
  await expect.poll(() => serverLog(name), { timeout: 30_000 }).toContain('Relaying');
  expect(await greetings(name, ['127.0.0.1:25'])).toEqual(['none']);
  expect(await serverLog(name)).toContain('127.0.0.2 is a local address');
});
