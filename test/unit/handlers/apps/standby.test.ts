import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { readApp } from '../../../../src/cluster/view.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import type { Container } from '../../../../src/docker/engine.ts';
import { createStandbyMonitor } from '../../../../src/handlers/apps/standby/monitor.ts';
import { createNodeReadings } from '../../../../src/handlers/apps/standby/node-readings.ts';
import { createReleaseNeedsReader } from '../../../../src/handlers/apps/standby/release-needs.ts';

const { signal } = new AbortController();

interface TestApp {
  web?: object;
  model?: object;
  record?: object;
}

/** Returns the slave n2 with a fake Docker. By default, the apps run on n1 and fail over automatically. */
async function createSlave(apps: Record<string, TestApp>) {
  const deployRoot = await mkdtemp(join(tmpdir(), 'covey-standby-'));
  onTestFinished(() => rm(deployRoot, { recursive: true }));
  for (const name of Object.keys(apps)) {
    await mkdir(join(deployRoot, `${name}-1`));
    await writePinnedModel(join(deployRoot, `${name}-1`), name, {});
  }
  const node = {
    networks: [] as string[],
    paths: [] as string[],
    freeSubnets: 9,
    partsPerSubnet: 1,
    isSubnetTaken: true,
    isMasterAlive: true,
    isDockerUp: true,
    index: 1,
    queries: [] as string[],
  };
  const query = async <T>(name: string, result: T): Promise<T> => {
    if (!node.isDockerUp) throw new Error('Docker is down.');
    node.queries.push(name);
    return result;
  };
  const base = { repo_url: 'r', branch: 'b', master: 'n1', slave: 'n2', deploy_id: '1', settings: {} };
  const goal = { protection_goal: { replica: true, failover: true } };
  const view = () => ({
    apps: Object.entries(apps).map(([name, { record }]) =>
      readApp(name, JSON.stringify({ ...base, ...goal, ...record }), node.index),
    ),
    maintenance: new Set<string>(),
    members: [],
  });
  const config = async (_: string, project: string) => ({
    services: { web: { networks: { default: null }, ...apps[project]?.web } },
    ...apps[project]?.model,
  });
  const squatter = { container: 'squatter', project: '', port: 81, protocol: 'tcp', address: '' };
  let causes: Record<string, string> = {};
  const monitor = createStandbyMonitor({
    node: 'n2',
    view,
    members: () => [
      { name: 'n1', address: '127.0.0.1', server: true, state: node.isMasterAlive ? 'alive' : 'failed' },
    ],
    readNeeds: createReleaseNeedsReader(deployRoot, { config }, view),
    startReading: createNodeReadings({
      containers: () => [{ name: 'squatter', project: '' } as Container],
      engine: {
        networks: () => query('networks', node.networks),
        networkProblem: (specs) =>
          query('probe', specs[0]?.subnets && node.isSubnetTaken ? 'Pool overlaps' : undefined),
        freeSubnets: (options) =>
          query('subnets', node.freeSubnets * (options?.hasFixedRange ? node.partsPerSubnet : 1)),
        hasHostPath: (path) => query('path', node.paths.includes(path)),
        isInSwarm: () => query('swarm', false),
        publishedPorts: () => query('ports', [squatter]),
        volumes: () => query('volumes', []),
      },
      host: {
        listeners: async () => [],
        haproxySockets: async () => new Set(),
        hasAddress: async (address) => address === '127.0.0.1',
        dockerDisk: () => query('disk', { root: '/', free: 1e12, files: undefined }),
        missingSecrets: async (_, names) => [...names],
      },
    }),
    publish: (_, facts) => {
      causes = Object.fromEntries([...facts].map(([app, fact]) => [app, Object(fact).cause]));
    },
  });
  /** Runs a round of checks, and returns the published cause for each blocked app. */
  const refresh = async () => {
    await monitor.refresh(signal);
    return causes;
  };
  return { node, monitor, refresh };
}

const mounting = (source: string, options: object): TestApp => ({
  web: { volumes: [{ type: 'bind', source, target: '/x', bind: { create_host_path: true }, ...options }] },
});
const joining = (name: string): TestApp => ({ model: { networks: { default: { name, external: true } } } });
const withVolume = (volume: object): TestApp => ({
  web: { volumes: [{ type: 'volume', source: 'v', target: '/x' }] },
  model: { volumes: { v: volume } },
});
const onHost = (web: object): TestApp => ({ web: { network_mode: 'host', networks: {}, ...web } });
const WITH_SUBNET: TestApp = {
  model: { networks: { default: { ipam: { config: [{ subnet: '10.9.0.0/24' }] } } } },
};
const READ_ONLY = { read_only: true };

it.each<[string, TestApp, string]>([
  ['an external network', joining('backend'), 'external network backend does not exist'],
  ['an external volume', withVolume({ external: true }), 'external volume v does not exist'],
  ['a port', { web: { ports: [{ published: '81' }] } }, 'already used by container squatter'],
  ['a port that it exposes on the host network', onHost({ expose: ['81/tcp'] }), 'port 81 of service web'],
  ['a port that it lists on the host network', onHost({ ports: [{ target: 81 }] }), 'port 81 of service web'],
  ['an address', { web: { ports: [{ published: '82', host_ip: '127.0.9.9' }] } }, 'published on 127.0.9.9'],
  ['a subnet', WITH_SUBNET, 'Pool overlaps'],
  ['a container name', { record: { ct: { web: 'squatter' } } }, 'container squatter belongs to'],
  ['a read-only directory', mounting('/opt/conf', READ_ONLY), 'host path /opt/conf'],
  ['a writable directory', mounting('/mnt/nas', {}), 'host path /mnt/nas'],
  ['a socket', mounting('/run/db.sock', {}), 'host path /run/db.sock'],
  ['a path that Docker must not create', mounting('/run/x', { bind: {} }), 'host path /run/x'],
  ['a device', { web: { devices: [{ source: '/dev/ttyUSB0' }] } }, 'host path /dev/ttyUSB0'],
  ['the directory of a volume', withVolume({ driver_opts: { o: 'bind', device: '/mnt/v' } }), '/mnt/v'],
])('reports a slave that lacks %s', async (_, shop, cause) => {
  const { refresh } = await createSlave({ shop, blog: {} });
  expect(await refresh()).toEqual({ shop: expect.stringContaining(cause) });
});

it.each<[string, TestApp]>([
  ['the socket of Docker', mounting('/var/run/docker.sock', {})],
  ['a port that is exposed on its own network', { web: { expose: ['81'] } }],
  ['a UDP port whose TCP port is in use', onHost({ expose: ['81/udp'] })],
  ['the time zone', mounting('/etc/timezone', READ_ONLY)],
  ['a path of an app without settings', { ...mounting('/opt/conf', READ_ONLY), record: { settings: null } }],
  ['an app without automatic failover', { ...joining('backend'), record: { protection_goal: null } }],
  ['the app of another replica', { ...joining('backend'), record: { slave: 'n3' } }],
  ['an app whose release has not arrived', { ...joining('backend'), record: { deploy_id: '2' } }],
])('reports no obstacle for %s', async (_, shop) => {
  expect(await (await createSlave({ shop })).refresh()).toEqual({});
});

it('reports a subnet that is taken later within 30 s, although no record has changed', async () => {
  const clock = vi.spyOn(performance, 'now').mockReturnValue(0);
  onTestFinished(() => clock.mockRestore());
  const { node, refresh } = await createSlave({ shop: WITH_SUBNET });
  node.isSubnetTaken = false;
  expect(await refresh()).toEqual({});
  Object.assign(node, { isSubnetTaken: true, networks: ['squatter'] });
  clock.mockReturnValue(30_000);
  expect(await refresh()).toEqual({ shop: expect.stringContaining('Pool overlaps') });
});

it('withdraws an obstacle in the first round after its fix', async () => {
  const { node, refresh } = await createSlave({ shop: joining('backend') });
  expect(await refresh()).toHaveProperty('shop');
  node.networks = ['backend'];
  expect(await refresh()).toEqual({});
});

it.each([
  ['fails over with it', {}, {}],
  ['has another replica', { slave: 'n3' }, { shop: expect.stringContaining('belongs to db') }],
  ['fails over only manually', { protection_goal: null }, { shop: expect.stringContaining('belongs to db') }],
])("an app can use another app's network only if that one arrives too: it %s", async (_, fields, causes) => {
  const db = { record: { outside: { networks: ['db_default'] }, ...fields } };
  expect(await (await createSlave({ shop: joining('db_default'), db })).refresh()).toEqual(causes);
});

it('reports the apps of a master that each fit into the free subnets, but not together', async () => {
  const { node, refresh } = await createSlave({ shop: {}, blog: {}, wiki: { record: { master: 'n3' } } });
  node.freeSubnets = 1;
  expect(Object.keys(await refresh())).toEqual(['shop', 'blog']);
});

it('lets the apps with settings of a master share one free subnet', async () => {
  const { node, refresh } = await createSlave({ shop: {}, blog: {} });
  Object.assign(node, { freeSubnets: 1, partsPerSubnet: 2 });
  expect(await refresh()).toEqual({});
});

it('reports that Docker is down as the obstacle', async () => {
  const { node, refresh } = await createSlave({ shop: {} });
  node.isDockerUp = false;
  expect(await refresh()).toEqual({ shop: expect.stringContaining('Docker is down') });
});

it('queries Docker once for many apps, and probes again only if the networks have changed', async () => {
  const apps = Object.fromEntries(Array.from({ length: 9 }, (_, at) => [`app${at}`, {}]));
  const { node, refresh } = await createSlave(apps);
  const queriesOfRound = () => refresh().then(() => node.queries.splice(0).toSorted());
  expect(await queriesOfRound()).toEqual(['disk', 'networks', 'probe', 'subnets', 'subnets']);
  expect(await queriesOfRound()).toEqual([]);
  node.index = 2;
  expect(await queriesOfRound()).toEqual(['disk', 'networks', 'subnets', 'subnets']);
  Object.assign(node, { index: 3, networks: ['new'] });
  expect(await queriesOfRound()).toContain('probe');
});

it('keeps the obstacle of an app whose master is lost, and probes nothing for it', async () => {
  const { node, refresh } = await createSlave({ shop: joining('backend') });
  await refresh();
  Object.assign(node, { isMasterAlive: false, queries: [] });
  expect(await refresh()).toHaveProperty('shop');
  expect(node.queries).toEqual([]);
});

it("does not name another owner's app in the obstacle of a tenant's app", async () => {
  const named = { ct: { web: 'cache' } };
  const { refresh } = await createSlave({
    shop: { record: { ...named, owner: 'agency' } },
    payroll: { record: { ...named, master: 'n2', slave: null } },
  });
  const { shop } = await refresh();
  expect(shop).toContain('conflicts with another app');
  expect(shop).not.toContain('payroll');
});
