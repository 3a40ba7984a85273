import { randomBytes } from 'node:crypto';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, beforeEach, expect, it } from 'vitest';
import { run, until } from '../../../lab/run.ts';
import { images } from '../../../lab/settings.ts';
import { viewOf } from '../../../src/cluster/view.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { createLogger } from '../../../src/lib/logger.ts';
import { type Applier, createApplier } from '../../../src/proxy/applier.ts';
import { createGoodPartsStore } from '../../../src/proxy/good-parts.ts';
import {
  containerAddresses,
  resolveContainerName,
  serveContainerDns,
} from '../../../src/proxy/haproxy/dns.ts';
import { haproxyDefaults } from '../../../src/render/haproxy/settings.ts';
import { type Node, startNode } from './support.ts';

const signal = AbortSignal.timeout(900_000);
const suffix = randomBytes(3).toString('hex');
const network = `covey-test-swarm-${suffix}`;
const service = `covey-test-service-${suffix}`;
const engine = createDockerEngine();

let state: string;
let node: Node;
let applier: Applier;
let dns: Awaited<ReturnType<typeof serveContainerDns>>;
/** The Consul keys below `app/` and `swarm/`, in the order in which they were written. */
let written: Map<string, unknown>;
let maintenance: string[];

/**
 * Starts one container whose network aliases make it act as both a swarm's proxy and a swarm
 * service.
 */
beforeAll(async () => {
  state = await mkdtemp(join(tmpdir(), 'covey-swarm-'));
  await run(['docker', 'network', 'create', network]);
  node = await startNode({ publish: [2222, 3333], network });
  const site = '{\n\trespond "{scheme} for {host}"\n}';
  const options = '{\n\tadmin off\n\tauto_https disable_redirects\n\tskip_install_trust\n}\n';
  const tls = 'https://s.example.com {\n\ttls internal\n\trespond "{scheme} for {host}"\n}';
  await writeFile(join(state, 'Caddyfile'), `${options}http:// ${site}\n${tls}\n`);
  await run([
    ...['docker', 'run', '--detach', '--name', service, '--network', network],
    ...['--network-alias', 'swarm_reverse', '--network-alias', 'shop'],
    ...['--volume', `${join(state, 'Caddyfile')}:/Caddyfile:ro`, '--entrypoint', 'caddy', images.caddy],
    ...['run', '--config', '/Caddyfile', '--adapter', 'caddyfile'],
  ]);
  const gateway = (
    await run([
      'docker',
      'inspect',
      '--format',
      `{{(index .NetworkSettings.Networks "${network}").Gateway}}`,
      service,
    ])
  ).trim();
  const addresses = containerAddresses(await engine.containers(), network);
  dns = await serveContainerDns({ host: gateway, port: 0 }, (name) =>
    resolveContainerName(name, addresses, undefined),
  );
  applier = createApplier({
    node: 'n1',
    caddy: node.caddy,
    haproxy: node.haproxy,
    settings: { internalCa: true },
    haproxySettings: { ...haproxyDefaults, nameserver: `${gateway}:${dns.port}` },
    goodParts: createGoodPartsStore(state, createLogger({ level: 'silent' })),
  });
}, 180_000);
afterAll(async () => {
  await dns?.close();
  await node?.dispose();
  await engine.removeContainer(service, { force: true });
  await run(['docker', 'network', 'rm', network]);
  await rm(state, { recursive: true });
});
beforeEach(() => {
  written = new Map();
  maintenance = [];
});
afterEach(async () => {
  written.clear();
  await apply();
});

const view = () => {
  const entries = [...written].map(([key, value], index) => ({
    key,
    value: typeof value === 'string' ? value : JSON.stringify(value),
    modifyIndex: index + 1,
  }));
  return viewOf({
    apps: entries.filter(({ key }) => key.startsWith('app/')),
    swarm: entries.filter(({ key }) => key.startsWith('swarm/')),
    maintenance: maintenance.map((name) => `maintenance/${name}`),
    members: [{ name: 'n1', address: '192.0.2.7' }],
  });
};
const apply = async () =>
  (await applier.apply(view(), signal)).map(({ app, part, error }) => `${app} ${part}: ${error}`);
/**
 * Waits until HAProxy responds with the expected body on a port. That requires the name to be
 * resolved and the health check to pass.
 */
const untilBody = async (port: number, host: string, expected: string) =>
  until(
    async () => {
      const url = `http://127.0.0.1:${await node.port(port)}/`;
      const actual = port === 80 ? (await node.visit(host)).body : await curl(url, host);
      return actual === expected ? actual : undefined;
    },
    { timeout: 20_000, every: 100, describe: () => `${host} on ${port} does not respond with "${expected}"` },
  );
const curl = async (url: string, host: string): Promise<string> => {
  try {
    return (await run(['curl', '-s', '--max-time', '5', '-H', `Host: ${host}`, url])).trim();
  } catch {
    return ''; // Nothing listens on the port.
  }
};
const isPortClosed = async () => (await curl(`http://127.0.0.1:${await node.port(2222)}/`, 'any')) === '';
const app = (name: string, more: object = {}) => ({
  repo_url: `https://git.example.com/${name}`,
  branch: 'master',
  master: 'n1',
  ip: '192.0.2.7',
  domains: [`${name}.example.com`],
  caddyfile: `http://${name}.example.com {\n\trespond "${name}"\n}`,
  ...more,
});
const tcp = (port: number, more: object = {}) => ({
  haproxy: {
    [`port-${port}`]: {
      frontend: { mode: 'tcp', bind: [`*:${port}`] },
      backends: [
        { name: `to-${port}`, ct: 'shop', port: 80, server_option: 'resolvers dns check inter 1s', ...more },
      ],
    },
  },
});
const domain = { domains: ['s.example.com'] };

it("routes a swarm key's domain to swarm_reverse, over HTTP and HTTPS", async () => {
  written.set('app/foo', app('foo')).set('swarm/site', domain);
  expect(await apply()).toEqual([]);
  await untilBody(80, 's.example.com', 'http for s.example.com');
  const open = await node.open('s.example.com');
  expect(await open.get()).toBe('https for s.example.com');
  open.close();
  expect((await node.visit('foo.example.com')).body).toBe('foo');
  written.delete('swarm/site');
  await apply();
  expect((await node.visit('s.example.com')).status).toBe(503);
});

it("serves a swarm key's port and rule, and neither of them in maintenance mode", async () => {
  const rule = { use_backend_option: 'if { path_beg /shop }', ct: 'shop', port: 80 };
  const { haproxy } = tcp(2222);
  written.set('swarm/shop', { haproxy: { ...haproxy, 'http-in': { backends: [rule] } } });
  expect(await apply()).toEqual([]);
  await untilBody(2222, 'any', 'http for any');
  await until(async () => (await node.visit('nobody', '/shop')).status === 200 || undefined, {
    timeout: 20_000,
    every: 100,
    describe: () => 'the rule is not served',
  });
  expect((await node.visit('nobody', '/')).status).toBe(503);
  maintenance = ['shop'];
  expect(await apply()).toEqual([]);
  await expect.poll(isPortClosed, { timeout: 10_000 }).toBe(true);
  expect((await node.visit('nobody', '/shop')).status).toBe(503);
});

it('quarantines a broken swarm key, continues to serve its last valid section, and updates everything else', async () => {
  written.set('app/foo', app('foo')).set('swarm/shop', tcp(2222));
  await apply();
  await untilBody(2222, 'any', 'http for any');
  written.set('swarm/shop', '{"haproxy":').set('swarm/other', tcp(3333));
  written.set('app/foo', app('foo', { caddyfile: 'http://foo.example.com {\n\trespond "changed"\n}' }));
  expect(await apply()).toEqual([
    expect.stringMatching(/^swarm\/shop swarm: The Consul key swarm\/shop is not valid JSON/),
  ]);
  await untilBody(3333, 'any', 'http for any');
  await untilBody(2222, 'any', 'http for any');
  expect((await node.visit('foo.example.com')).body).toBe('changed');

  const refused = tcp(2222, { options: ['no-such-option'] });
  written.set('swarm/shop', refused);
  expect(await apply()).toEqual([expect.stringMatching(/^swarm\/shop swarm: .*no-such-option/)]);
  await untilBody(2222, 'any', 'http for any');
  written.set('swarm/shop', tcp(2222));
  expect(await apply()).toEqual([]);
});

it("leaves a swarm key its port and domain if the app that claims them is rejected, and shows the key's configuration", async () => {
  written.set('app/foo', app('foo')).set('swarm/shop', { ...tcp(2222), ...domain });
  await apply();
  await untilBody(2222, 'any', 'http for any');
  const frontend = { mode: 'tcp', bind: ['*:2222'], options: ['no-such-option'] };
  const haproxy = { own: { frontend, backends: [{ ct: 'foo-1', port: 80, peer_port: 2222 }] } };
  written.set('app/foo', app('foo', { haproxy, domains: ['foo.example.com', 's.example.com'] }));
  expect(await apply()).toEqual([expect.stringMatching(/^foo haproxy: .*no-such-option/)]);
  await untilBody(2222, 'any', 'http for any');
  await untilBody(80, 's.example.com', 'http for s.example.com');
  const meanwhile = await applier.show(view(), 'swarm/shop');
  expect(meanwhile.refused).toEqual([]);
  expect(meanwhile.desired['haproxy.cfg']).toBe(meanwhile.live['haproxy.cfg']);

  written.set('app/foo', app('foo'));
  expect(await apply()).toEqual([]);
  const { desired, live, refused } = await applier.show(view(), 'swarm/shop');
  expect(desired).toEqual(live);
  expect(desired['domains.map']).toBe('s.example.com swarm\n');
  expect(desired['haproxy.cfg']).toContain('bind *:2222');
  expect(refused).toEqual([]);
  const full = await applier.show(view());
  expect(full.desired).toEqual(full.live);
  expect(full.desired['domains.map']).toContain('s.example.com swarm\n');

  written.set('swarm/shop', '{');
  const broken = await applier.show(view(), 'swarm/shop');
  expect(broken).toMatchObject({ desired, live });
  expect(broken.refused).toEqual([
    { app: 'swarm/shop', part: 'swarm', error: expect.stringContaining('not valid JSON') },
  ]);
});

it('gives an app precedence over a swarm key, even for a domain that the key already serves', async () => {
  written.set('swarm/shop', { ...tcp(2222), ...domain });
  await apply();
  await untilBody(80, 's.example.com', 'http for s.example.com');
  const caddyfile = 'http://s.example.com {\n\trespond "an app"\n}';
  written.set('app/foo', app('foo', { domains: ['s.example.com'], caddyfile }));
  expect(await apply()).toEqual([
    'swarm/shop swarm: swarm/shop claims domain s.example.com, which is already used by foo.',
  ]);
  expect((await node.visit('s.example.com')).body).toBe('an app');
  await expect.poll(isPortClosed, { timeout: 10_000 }).toBe(true);
});
