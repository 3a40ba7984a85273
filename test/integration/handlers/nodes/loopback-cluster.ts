import { randomBytes, randomInt } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { pino } from 'pino';
import { expect, onTestFailed, onTestFinished, vi } from 'vitest';
import { createKv } from '../../../../src/consul/kv.ts';
import { createConsulMembers } from '../../../../src/consul/members.ts';
import { raftServers } from '../../../../src/consul/raft.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import {
  consulClusterDirectory,
  maintainJoinConfig,
  writeJoinConfig,
} from '../../../../src/handlers/nodes/consul-bootstrap.ts';
import { rejectExcludedNodes } from '../../../../src/handlers/nodes/recovery/excluded-nodes.ts';
import { excludeThisNode } from '../../../../src/handlers/nodes/recovery/exclusion.ts';
import {
  recoverClusterHandler,
  recoveryPeerHandlers,
} from '../../../../src/handlers/nodes/recovery/handlers.ts';
import { openNodeRecovery } from '../../../../src/handlers/nodes/recovery/node-recovery.ts';
import { relayLeaseHandler } from '../../../../src/handlers/nodes/voters/lease-relay.ts';
import { setConsulRoleHandler } from '../../../../src/handlers/nodes/voters/manager.ts';
import type { TlsMaterial } from '../../../../src/rpc/tls.ts';
import { loadConfig } from '../../../support/config.ts';
import { freePort } from '../../../support/free-port.ts';
import { createNodeConsulProcess } from '../../../support/node-consul.ts';
import { createCertificates, handlersWith, startServer } from '../../peer/support.ts';

export const signal = new AbortController().signal;
export const eventually = <T>(check: () => Promise<T> | T) =>
  vi.waitFor(check, { timeout: 90_000, interval: 400 });

export type LoopbackNode = Awaited<ReturnType<typeof createNode>>;
type ConsulProcess = Awaited<ReturnType<typeof createNodeConsulProcess>>;

/** A Docker engine whose Consul container is a real process. The other containers are only names. */
function fakeDocker(agent: ConsulProcess) {
  const workingDirs = {
    'covey-consul': '/opt/covey',
    'covey-haproxy': '/opt/covey',
    app: '/deploy/shop',
    foreign: '/srv',
  };
  const running = new Set(['covey-haproxy', 'app', 'foreign']);
  const containers = async () =>
    Object.entries(workingDirs).map(([name, workingDir]) => {
      const isRunning = name === 'covey-consul' ? agent.isRunning() : running.has(name);
      return { id: name, name, workingDir, state: isRunning ? 'running' : 'exited' } as Container;
    });
  return {
    running,
    containers,
    container: async (id: string) => (await containers()).find(({ name }) => name === id),
    stopContainer: async (id: string) => (id === 'covey-consul' ? agent.stop() : void running.delete(id)),
    startContainer: async (id: string) => (id === 'covey-consul' ? agent.start() : void running.add(id)),
  };
}

/** Returns a node with a real Consul agent, and the parts of a peer that manage it. */
async function createNode(agent: ConsulProcess, tls: TlsMaterial, port: number, log: string[]) {
  const { name: node, client: consul } = agent;
  const defaults = loadConfig({ env: { COVEY_NODE: node }, readFile: () => undefined });
  const config = {
    ...defaults,
    state: join(agent.home, 'state'),
    listen: { ...defaults.listen, host: agent.address, port },
    consul: {
      ...defaults.consul,
      host: agent.address,
      tokenFile: join(agent.etc, 'token'),
      dataDir: agent.data,
    },
  };
  const logger = pino({ base: { node } }, { write: (line) => void log.push(line) });
  const docker = fakeDocker(agent);
  const [kv, members, directory] = [
    createKv(consul),
    createConsulMembers(consul),
    consulClusterDirectory(config),
  ];
  const open = () =>
    openNodeRecovery({
      config,
      docker,
      consul,
      recentMembers: members.recent,
      tls,
      logger,
      onExcluded: (record) => excludeThisNode({ config, docker }, record),
    });
  let recovery = await open();
  let stopPeer = async () => {};
  const deps = () => ({ config, consul, recovery, view: () => undefined, logger });
  // As install.sh does for a node that joins with a bundle.
  if (node !== 'node1') await writeJoinConfig(directory, []);

  async function startPeer(): Promise<void> {
    recovery = await open();
    const all = handlersWith({
      Peer: {
        ...recoveryPeerHandlers(deps()),
        RelayLease: relayLeaseHandler(kv, false),
        SetConsulRole: setConsulRoleHandler({ node, members, agent: recovery.agent, directory }),
      },
    });
    const { handlers } = rejectExcludedNodes({ handlers: all, protocols: {} }, recovery.excluded);
    const server = await startServer(tls, handlers, { config });
    const stopping = new AbortController();
    const tasks = Promise.all([
      Array.fromAsync(members.watch(stopping.signal)),
      recovery.run(stopping.signal),
      maintainJoinConfig(deps(), stopping.signal),
    ]);
    stopPeer = async () => {
      if (stopping.signal.aborted) return;
      stopping.abort();
      await Promise.all([server.stop(0), tasks]);
    };
  }

  return {
    name: node,
    address: agent.address,
    agent,
    config,
    docker,
    kv,
    members,
    tls,
    logger,
    startPeer,
    recovery: () => recovery,
    stopPeer: () => stopPeer(),
    recover: (lost: string[], planOnly = false) =>
      recoverClusterHandler(deps())({ lost, planOnly }, { signal, caller: { name: 'anna', role: 'admin' } }),
    /** Returns the numbers of the healthy voters. Other Raft entries have a question mark. */
    voters: async () =>
      (await raftServers(consul, signal))
        .map(
          ({ address, isVoter, isHealthy }) =>
            `${/(\d+):/.exec(address)?.[1]}${isVoter && isHealthy ? '' : '?'}`,
        )
        .toSorted()
        .join(' '),
    powerOn: async () => {
      await agent.start();
      await startPeer();
    },
    powerOff: async () => {
      await stopPeer();
      await agent.stop('SIGKILL');
    },
  };
}

/** Starts a cluster in which all nodes are voters, and removes it after the test. */
export async function startLoopbackCluster(count: number, { isOpen = false } = {}) {
  const root = await mkdtemp(join(tmpdir(), 'covey-nodes-'));
  const subnet = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
  const key = isOpen ? '' : randomBytes(32).toString('base64');
  const [certificates, port] = [await createCertificates(), await freePort()];
  const nodes: LoopbackNode[] = [];
  const log: string[] = [];
  onTestFailed(() => {
    const consulLogs = nodes.map(({ name, agent }) => `\n${name}:\n${agent.log().slice(-1_200)}`);
    process.stderr.write([...log.slice(-30), ...consulLogs].join(''));
  });
  onTestFinished(async () => {
    await Promise.all(nodes.map((each) => each.powerOff()));
    for (const { agent } of nodes) agent.client.close();
    await Promise.all([certificates.remove(), rm(root, { recursive: true })]);
  });

  async function add(): Promise<LoopbackNode> {
    const agent = await createNodeConsulProcess(root, subnet, nodes.length + 1, key);
    const added = await createNode(
      agent,
      await certificates.of(agent.name, 'peer', [agent.address]),
      port,
      log,
    );
    nodes.push(added);
    await added.powerOn();
    return added;
  }

  const first = await add();
  await eventually(() => first.kv.put('app/shop', 'before'));
  while (nodes.length < count) await add();
  await expectVoters(first, nodes.map((_, index) => index + 1).join(' '));
  for (const each of nodes) await eventually(() => expect(each.recovery().nodes()).toHaveLength(count));
  return { nodes, node: (number: number) => nodes[number - 1] as LoopbackNode, add, port, log };
}

export const expectVoters = (node: LoopbackNode, voters: string) =>
  eventually(async () => expect(await node.voters()).toBe(voters));

export const expectRecord = (node: LoopbackNode, value: string) =>
  eventually(async () =>
    expect(await node.kv.get('app/shop', { consistent: true })).toMatchObject({ value }),
  );
