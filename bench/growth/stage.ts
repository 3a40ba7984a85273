import { fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { until } from '../../lab/run.ts';
import { formatRecord } from '../../src/app/record.ts';
import { createKv } from '../../src/consul/kv.ts';
import { connectToPeer } from '../../src/rpc/connection.ts';
import { clusterMethods } from '../../src/rpc/proto.ts';
import { startConsul } from '../../test/support/consul.ts';
import { dockerTools } from '../../test/support/docker-tools.ts';
import { freePort } from '../../test/support/free-port.ts';
import { sizedCluster } from '../../test/support/sized-cluster.ts';
import { ALLOCATOR_ENV, installAllocator, PEER_NODE_OPTIONS } from '../peer-options.ts';
import type { Cleanup } from '../routes/cleanup.ts';
import { startNodeProxies } from '../routes/containers.ts';
import { makeTempDirectory } from '../routes/stage.ts';
import { createOtherContainers, fillStore, serveAppRepository, writeReleases } from './node-data.ts';
import { serveConsulWithMembers, startOtherNodes } from './other-nodes.ts';
import type { PeerCommand, PeerWork } from './peer.ts';

export type ClusterSize = Record<'apps' | 'nodes' | 'snapshots' | 'containers', number>;
export type GrowthStage = Awaited<ReturnType<typeof setGrowthStage>>;

/** Starts one real node in a simulated cluster, and waits until every app could fail over to it. */
export async function setGrowthStage(size: ClusterSize, cleanup: Cleanup, signal: AbortSignal) {
  const cluster = sizedCluster(size);
  const { dockerConfig } = await dockerTools();
  const { directory, names } = await startNodeProxies('node1', await makeTempDirectory(cleanup), cleanup);
  const at = (name: string) => join(directory, name);
  const addSnapshot = await fillStore(directory, cluster, size.snapshots, cleanup, signal);
  await writeReleases(at('deploy'), cluster, cleanup);
  await createOtherContainers(size.containers, cleanup, signal);
  const repo = await serveAppRepository(directory, cleanup);
  const consul = await startConsul();
  cleanup.add(consul.stop);
  const kv = createKv(consul.client);
  await Promise.all(cluster.apps.map(({ name, record }) => kv.put(`app/${name}`, formatRecord(record))));
  const listen = { host: '127.0.0.1', port: await freePort() };
  const peer = connectToPeer(listen, { tls: undefined });
  cleanup.add(peer.close);
  const others = await startOtherNodes(cluster, { port: listen.port, kv, peer }, cleanup);
  await mkdir(at('plugins'));
  const settings = {
    node: 'node1',
    listen,
    tls: { enabled: false },
    metrics: { enabled: false },
    consul: { port: await serveConsulWithMembers(cluster, consul, cleanup), tokenFile: at('token') },
    docker: { config: dockerConfig },
    driver: { pluginDir: at('plugins') },
    health: { steady: '1s' },
    store: at('store'),
    deploy: at('deploy'),
    state: directory,
    run: at('run'),
    haproxyContainer: names.haproxy,
    caddyContainer: names.caddy,
  };
  await writeFile(at('covey.yml'), JSON.stringify(settings));
  const command = await forkPeer(at('covey.yml'), cleanup, signal);
  for (const node of others) await node.sendState();

  const status = () => peer.call(clusterMethods.Status, {}, { signal, deadline: 60_000 });
  const renewLeases = () => Promise.all(others.map((node) => node.renewLease()));
  let problems: string[] = [];
  const isProtected = async () => {
    await renewLeases();
    const reply = await status();
    problems = reply.problems;
    return reply.risks.filter(({ failover }) => failover === 'automatic').length === size.apps || undefined;
  };
  const describe = () => `The simulated cluster is not healthy: ${problems.slice(0, 5).join(' ')}`;
  await until(isProtected, { timeout: 120_000, every: 1_000, signal, describe });

  async function deploy(): Promise<void> {
    const request = { repo, branch: 'main', master: 'node1', wait: true };
    const { outcome } =
      (await Array.fromAsync(peer.stream(clusterMethods.Deploy, request, { signal }))).at(-1) ?? {};
    if (outcome?.silentNodes.length !== 0) throw new Error('Not all nodes have acknowledged the deploy.');
  }

  return { command, status, deploy, addSnapshot, renewLeases, others };
}

/** Starts the peer with the options of this process too, such as `--cpu-prof`. */
async function forkPeer(configFile: string, cleanup: Cleanup, signal: AbortSignal) {
  await installAllocator();
  const { PATH, HOME } = process.env;
  const child = fork(new URL('peer.ts', import.meta.url), {
    execArgv: [...PEER_NODE_OPTIONS, ...process.execArgv],
    env: { PATH, HOME, ...ALLOCATOR_ENV, COVEY_CONFIG: configFile },
    stdio: ['ignore', process.stderr, process.stderr, 'ipc'],
  });
  const gone = new AbortController();
  const exited = once(child, 'exit').then(() => gone.abort(new Error('The peer has exited.')));
  cleanup.add(() => {
    if (child.connected) child.disconnect();
    return exited;
  });
  const response = async (): Promise<PeerWork> =>
    (await once(child, 'message', { signal: AbortSignal.any([signal, gone.signal]) }))[0];
  await response();
  return (command: PeerCommand) => {
    child.send(command);
    return response();
  };
}
