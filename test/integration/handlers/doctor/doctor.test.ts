import { chmod, mkdir, mkdtemp, readFile, rm, rmdir, utimes, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from 'vitest';
import { createConsulClient } from '../../../../src/consul/client.ts';
import { createConsulMembers, type Member } from '../../../../src/consul/members.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { createDockerEngine } from '../../../../src/docker/engine.ts';
import type { Finding__Output as Finding } from '../../../../src/generated/covey/v1/Finding.ts';
import { doctorHandler, nodeDoctorHandler } from '../../../../src/handlers/doctor/handlers.ts';
import { createNodeCheckRunner } from '../../../../src/handlers/doctor/node-checks.ts';
import { renderHaproxy } from '../../../../src/render/haproxy/config.ts';
import { createPeerChannels } from '../../../../src/rpc/channels.ts';
import { connectToPeer } from '../../../../src/rpc/connection.ts';
import { createPeerClients } from '../../../../src/rpc/peer-client.ts';
import { clusterMethods } from '../../../../src/rpc/proto.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { createVolumeDriver, serveVolumeDriver } from '../../../../src/volumes/driver.ts';
import { openVolumeStore } from '../../../../src/volumes/store.ts';
import { type BtrfsMount, makeBtrfs } from '../../../support/btrfs.ts';
import { loadConfig } from '../../../support/config.ts';
import { startConsul, type TestConsul } from '../../../support/consul.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../peer/support.ts';
import { type Node, startNode } from '../../proxy/support.ts';

vi.setConfig({ testTimeout: 60_000, hookTimeout: 600_000 });

const NODES = { node1: '127.0.0.1', node2: '127.0.0.2', node3: '127.0.0.3' };
const members: Member[] = Object.entries(NODES).map(([name, address]) => ({
  name,
  address,
  state: 'alive',
  server: true,
}));

let directory: string;
let disk: BtrfsMount;
let consul: TestConsul;
let proxies: Node;
let certificates: Awaited<ReturnType<typeof createCertificates>>;
let tls: Record<'node1' | 'node2', TlsMaterial>;
let alice: TlsMaterial;
const cleanup = createCleanup();

beforeAll(async () => {
  directory = await mkdtemp(join(tmpdir(), 'covey-doctor-'));
  disk = await makeBtrfs('20G');
  consul = await startConsul();
  proxies = await startNode();
  certificates = await createCertificates();
  tls = { node1: await certificates.of('node1'), node2: await certificates.of('node2') };
  alice = await certificates.of('alice', 'operator');
});
afterEach(() => cleanup.run());
afterAll(async () => {
  await certificates?.remove();
  await proxies?.dispose();
  await consul?.stop();
  await disk?.dispose();
  await rm(directory, { recursive: true, force: true });
});

/**
 * Returns the settings of a node that uses this test's services. With `broken`, they point to
 * services that do not exist.
 */
function settingsOf(name: 'node1' | 'node2', broken: boolean) {
  const dir = certificates.dir(name);
  const nowhere = join(directory, 'nowhere');
  const settings = broken
    ? { state: nowhere, run: nowhere, docker: { socket: `${nowhere}/docker.sock` }, consul: { port: 1 } }
    : { ...proxies.settings, consul: { port: consul.port } };
  return loadConfig({
    env: { COVEY_CONFIG: 'test' },
    readFile: () =>
      JSON.stringify({
        node: name,
        tls: { ca: join(dir, 'ca.pem'), cert: join(dir, 'node.pem'), key: join(dir, 'node.key') },
        store: disk.path,
        driver: { pluginDir: directory },
        git: { ssh: join(directory, 'ssh') },
        ...settings,
      }),
  });
}

/** Starts a peer that runs the real doctor checks. Returns its port. */
async function startPeer(name: 'node1' | 'node2', port: number, broken = false): Promise<number> {
  const channels = createPeerChannels({ tls: tls[name] });
  cleanup.add(() => channels.close());
  const config = settingsOf(name, broken);
  const client = createConsulClient(config.consul);
  cleanup.add(() => client.close());
  const real = createConsulMembers(client);
  // The member list is faked, because the other nodes run on this machine. All other queries go to
  // the real Consul.
  const memberSource = broken ? real : { ...real, list: async () => members };
  const checkDeps = {
    config,
    tls: tls[name],
    engine: createDockerEngine({ socket: config.docker.socket }),
    compose: createCompose({ socket: config.docker.socket }),
    store: await openVolumeStore(disk.path),
    consul: client,
    members: memberSource,
    certificates: { roots: async () => ({ isSeen: !broken, own: 'AB:CD', agreed: 'AB:CD' }) },
  };
  let peerPort = port;
  const peers = () =>
    createPeerClients({
      channels,
      port: peerPort,
      address: async (node) => NODES[node as keyof typeof NODES],
    });
  const examine = (signal: AbortSignal) =>
    createNodeCheckRunner({
      ...checkDeps,
      config: { ...config, listen: { port: peerPort } },
      peer: peers(),
    })(signal);
  const deps = {
    node: name,
    members: async () => members,
    timeouts: { acknowledge: 1, hold: 1, observe: 1, examine: 8_000, undo: 1 },
    examine,
  };
  const server = await startServer(
    tls[name],
    {
      Cluster: { Doctor: (request, call) => doctorHandler({ ...deps, peer: peers() })(request, call) },
      Peer: {
        Doctor: nodeDoctorHandler(deps),
        Hello: async () => ({ name, version: '1', timeMs: Date.now() + (name === 'node2' ? 5_000 : 0) }),
      },
    },
    { config: { listen: { host: NODES[name], port }, insecure: false } },
  );
  cleanup.add(() => server.stop(0));
  peerPort = server.port;
  return peerPort;
}

async function runDoctor(port: number, request: { node?: string; all?: boolean }): Promise<Finding[]> {
  const connection = connectToPeer({ host: '127.0.0.1', port }, { tls: alice });
  cleanup.add(() => connection.close());
  return (await connection.call(clusterMethods.Doctor, request, { deadline: 20_000 })).findings;
}

const states = (findings: Finding[]) =>
  Object.fromEntries(findings.map(({ check, state }) => [check, state]));
const findingFor = (findings: Finding[], check: string) =>
  findings.find((finding) => finding.check === check);

describe('the doctor on one node', () => {
  it('reports the state of the real store, Docker, Consul, proxies and other peers', async () => {
    const config = renderHaproxy({ node: 'node1', members, apps: [] });
    await proxies.haproxy.apply({ config, map: new Map() }, AbortSignal.timeout(20_000));
    const store = await openVolumeStore(disk.path);
    const driver = await serveVolumeDriver(
      'anybox/buttervolume:latest',
      createVolumeDriver({
        store,
        log: logger,
        mayMount: async () => undefined,
        mayCreate: async () => undefined,
      }),
      { directory },
    );
    cleanup.add(() => driver.close());
    const port = await startPeer('node1', 0);
    await startPeer('node2', port);

    const results = await runDoctor(port, {});
    expect(results.every(({ node }) => node === 'node1')).toBe(true);
    expect(states(results)).toMatchObject({
      store: 'ok',
      'store space': 'ok',
      'store subvolume': 'ok',
      'store leftovers': 'ok',
      'store volumes': 'ok',
      certificates: 'ok',
      'certificate dates': 'ok',
      'certificate key': 'ok',
      docker: 'ok',
      'docker mtu': expect.stringMatching(/^(ok|warning)$/),
      'volume driver': 'ok',
      consul: 'ok',
      'consul member': 'ok',
      haproxy: 'ok',
      'haproxy configuration': 'ok',
      caddy: 'ok',
      'caddy version': 'ok',
      git: 'ok',
    });
    // node3 is a member that was never started, and node2's clock is ahead.
    expect(findingFor(results, 'peers')).toMatchObject({
      state: 'error',
      found: expect.stringMatching(/^node3 is unreachable on port \d+: .*ECONNREFUSED/),
    });
    expect(findingFor(results, 'clock')).toMatchObject({
      state: 'warning',
      found: expect.stringMatching(/^node2 is [45]\.\d{3} s ahead/),
    });
    // The standard ports of a node are unused here or belong to other programs. Only the peer's own
    // port passes the check.
    expect(findingFor(results, 'haproxy network')).toMatchObject({ state: 'error' });
    expect(findingFor(results, 'ports')).toMatchObject({
      state: 'error',
      found: expect.not.stringContaining(String(port)),
    });
  });

  it('reports each fault with a hint on how to fix it', async () => {
    const key = join(certificates.dir('node1'), 'node.key');
    await chmod(key, 0o644);
    cleanup.add(() => chmod(key, 0o600));
    await proxies.kill('caddy');
    cleanup.add(() => proxies.start('caddy'));
    const originalConfig = await readFile(proxies.haproxyConfig, 'utf8');
    await writeFile(proxies.haproxyConfig, `${originalConfig}# by hand\n`);
    cleanup.add(() => writeFile(proxies.haproxyConfig, originalConfig));
    const interrupted = join(disk.path, 'snapshots/.incoming-cut');
    for (const transfer of [interrupted, join(disk.path, 'snapshots/.incoming-running')]) {
      await mkdir(transfer);
      cleanup.add(() => rmdir(transfer));
    }
    const dayBefore = new Date(Date.now() - 25 * 60 * 60_000);
    await utimes(interrupted, dayBefore, dayBefore);
    const port = await startPeer('node1', 0);
    const results = await runDoctor(port, {});
    expect(findingFor(results, 'haproxy configuration')).toMatchObject({
      state: 'error',
      found: 'haproxy.cfg on disk was edited manually',
    });
    expect(findingFor(results, 'store leftovers')).toMatchObject({
      state: 'warning',
      found: 'leftovers from interrupted transfers: .incoming-cut',
    });
    expect(findingFor(results, 'certificate key')).toMatchObject({
      state: 'error',
      hint: `Run \`chmod 600 ${key}\`.`,
    });
    expect(findingFor(results, 'accounts')).toMatchObject({
      state: 'warning',
      found: expect.stringContaining(`${disk.path} is mounted without nosuid,nodev`),
      hint: expect.stringMatching(/^Run `chmod o= .*\. Run `chmod 600 \S+; mount -o remount,nosuid,nodev /),
    });
    expect(findingFor(results, 'caddy')).toMatchObject({
      state: 'error',
      found: `${proxies.settings.caddyContainer} is exited`,
      hint: expect.stringContaining(`docker start ${proxies.settings.caddyContainer}`),
    });
    expect(findingFor(results, 'caddy version')).toMatchObject({ state: 'error' });
    // The volume driver is not running in this test.
    expect(findingFor(results, 'volume driver')).toMatchObject({
      state: 'error',
      hint: expect.stringMatching(/^Run `docker restart covey-peer`/),
    });
  });

  it('still responds if all services are missing, with an error for each', async () => {
    const port = await startPeer('node1', 0, true);
    const results = await runDoctor(port, {});
    expect(results.length).toBeGreaterThan(20);
    for (const check of ['docker', 'consul', 'peers', 'clock', 'haproxy', 'caddy', 'ports', 'volume driver'])
      expect(findingFor(results, check), check).toMatchObject({
        state: 'error',
        hint: expect.stringMatching(/\w/),
      });
    expect(states(results)).toMatchObject({ store: 'ok', certificates: 'ok' });
  });
});

it('each requested node is checked by its own peer, and an unreachable peer is reported as an error', async () => {
  const port = await startPeer('node1', 0);
  await startPeer('node2', port);
  const ofNode2 = await runDoctor(port, { node: 'node2' });
  expect(ofNode2.length).toBeGreaterThan(20);
  expect(ofNode2.every(({ node }) => node === 'node2')).toBe(true);
  const all = await runDoctor(port, { all: true });
  expect([...new Set(all.map(({ node }) => node))]).toEqual(['node1', 'node2', 'node3']);
  expect(all.filter(({ node }) => node === 'node3')).toMatchObject([
    { check: 'peer', state: 'error', found: expect.stringContaining('ECONNREFUSED') },
  ]);
  await expect(runDoctor(port, { node: 'node9' })).rejects.toMatchObject({
    code: 'not-found',
    hint: 'Run `covey node list` to list the nodes.',
  });
});
