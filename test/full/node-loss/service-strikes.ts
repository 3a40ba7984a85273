import { setTimeout as pause } from 'node:timers/promises';
import { expect } from 'vitest';
import { degradeNetwork, exhaustMemory, pauseMachine, stallDisk, starveCpu } from '../../../lab/degrade.ts';
import * as lab from '../../../lab/lab.ts';
import { eventually, must } from '../../e2e/support.ts';
import { createLaptop } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { APP, HOST_PATH } from './apps.ts';
import { type Cluster, FIVE_NODES } from './cluster.ts';
import * as faults from './machine-faults.ts';
import { type NodeStrike, pick, readPromise } from './promise.ts';

const CONSUL_OUTAGE_MS = Number(process.env.COVEY_OUTAGE_SECONDS ?? 20) * 1_000;
if (!(CONSUL_OUTAGE_MS > 0)) throw new Error('COVEY_OUTAGE_SECONDS: expected a number above 0');
const DATABASES = [APP.postgres, APP.mariadb];

const masterOf = async (cluster: Cluster, app: string) => (await cluster.masters()).get(app) as string;

/** Returns the master of an app that is hard to fail over, usually a database. */
const pickMaster = (cluster: Cluster, random: () => number) =>
  masterOf(cluster, pick([...DATABASES, ...DATABASES, APP.crashing, APP.twoVolumes], random));

const riskOf = async (cluster: Cluster, name: string) =>
  (await cluster.status()).risks.find(({ app }) => app === name);

async function expectEveryRow(cluster: Cluster, apps: readonly string[]): Promise<void> {
  for (const app of apps) expect(await cluster.missingWrites(app), `rows that ${app} has lost`).toEqual([]);
}

/** Returns the start time of each app container, except those that crash on purpose. */
async function containerStarts({ apps }: Cluster): Promise<string[]> {
  const script = `docker inspect --format '{{.Name}} {{.State.StartedAt}}' $(docker ps --quiet)`;
  const outputs = await Promise.all(FIVE_NODES.map((node) => must(node, 'sh', '-c', script)));
  const lines = outputs.flatMap((output) => output.trim().split('\n'));
  return lines
    .filter((line) => apps.some(({ name }) => line.startsWith(`/${name}-`)) && !line.includes('-worker-'))
    .sort();
}

/** Expects that no request fails and no app restarts, both without these agents and when they return. */
async function killAgents(cluster: Cluster, nodes: readonly string[]): Promise<void> {
  const before = await containerStarts(cluster);
  const since = Date.now();
  const failures = () =>
    [...cluster.clients].flatMap(([app, client]) =>
      client.failed().flatMap((write) => (write.sentAt >= since ? [{ app, ...write }] : [])),
    );
  process.stdout.write(`${nodes.join(', ')}; `);
  await Promise.all(nodes.map((node) => cluster.breakNode(node, faults.killConsul)));
  const endsAt = Date.now() + CONSUL_OUTAGE_MS;
  while (Date.now() < endsAt) {
    await pause(1_000); // The polling interval.
    expect(failures(), 'failed requests').toEqual([]);
  }
  await cluster.restoreNodes();
  await cluster.waitUntilHealthy();
  await cluster.waitForClients();
  expect(failures(), 'failed requests').toEqual([]);
  expect(await containerStarts(cluster)).toEqual(before);
}

/** Returns a strike that breaks a master until its apps serve from their slaves. */
const breaksMaster =
  (fault: (node: string, random: () => number) => Promise<unknown>): NodeStrike =>
  async (cluster, random) => {
    const node = await pickMaster(cluster, random);
    const promise = await readPromise(cluster, node);
    await cluster.breakNode(node, () => fault(node, random));
    await promise.expectFailover();
  };

/** Like `breaksMaster`, for a fault in which the peer hands the apps over with all their data. */
const causesHandover =
  (fault: (node: string) => Promise<unknown>): NodeStrike =>
  async (cluster, random) => {
    await breaksMaster(fault)(cluster, random);
    await expectEveryRow(cluster, [...cluster.clients.keys()]);
  };

/** Returns a strike whose fault ends when `fault` returns, and must not cause a failover. */
const disturbsMaster =
  (fault: (node: string, random: () => number) => Promise<unknown>): NodeStrike =>
  async (cluster, random) => {
    const node = await pickMaster(cluster, random);
    const promise = await readPromise(cluster, node);
    process.stdout.write(`${node}; `);
    const faultAt = Date.now();
    await fault(node, random);
    await faults.waitForPeer(node);
    await promise.expectNoFailover(faultAt);
    await expectEveryRow(cluster, [...cluster.clients.keys()]);
  };

/** Like `disturbsMaster`, for a fault of 1 s up to `longestMs` that must not restart a container either. */
const slowsMaster =
  (fault: (node: string, ms: number) => Promise<unknown>, longestMs = 20_000): NodeStrike =>
  async (cluster, random) => {
    const before = await containerStarts(cluster);
    await disturbsMaster((node) => fault(node, 1_000 + random() * (longestMs - 1_000)))(cluster, random);
    expect(await containerStarts(cluster)).toEqual(before);
  };

/** The strikes that hit a node's services, or hit the node at a bad moment. */
export const SERVICE_STRIKES: Record<string, NodeStrike> = {
  "the Consul leader's agent is dead": async (cluster) => killAgents(cluster, [await cluster.consulLeader()]),

  'a majority of the Consul agents is dead': async (cluster, random) => {
    const nodes = new Set([await pickMaster(cluster, random)]);
    while (nodes.size < FIVE_NODES.length / 2) nodes.add(pick(FIVE_NODES, random));
    await killAgents(cluster, [...nodes]);
  },

  'Docker hangs': causesHandover(faults.hangDocker),
  'the store turns read-only': causesHandover(faults.makeStoreReadOnly),
  'Docker crashes': breaksMaster(faults.crashDocker),
  'the peer is dead': breaksMaster(faults.killPeer),
  'the peer hangs': breaksMaster(faults.hangPeer),
  'the peer keeps crashing': breaksMaster((node, random) =>
    faults.crashPeerRepeatedly(node, 3 + Math.floor(random() * 4)),
  ),

  'the peer dies and its node is cut off': async (cluster, random) => {
    const node = await pickMaster(cluster, random);
    const promise = await readPromise(cluster, node);
    await cluster.breakNode(node, faults.killPeer);
    const faultAt = Date.now();
    await pause(1_000 + random() * 3_000); // The slave cannot tell such a short gap from a power cut.
    await lab.partition(node);
    await promise.expectFailover({ faultAt });
  },

  'the peer is killed during a freeze': async (cluster) => {
    const node = await masterOf(cluster, APP.twoVolumes);
    const promise = await readPromise(cluster, node);
    await cluster.breakNode(node, () => faults.killPeerDuringFreeze(node, `${APP.twoVolumes}-web-1`));
    await promise.expectFailover();
  },

  'the peer is restarted': disturbsMaster((node) => must(node, 'docker', 'restart', 'covey-peer')),
  'Docker is restarted': disturbsMaster(faults.restartDocker),
  'the peer stalls on an overloaded node': slowsMaster(async (node, ms) => {
    await faults.hangPeer(node);
    await pause(5_000 + ms); // The duration of the stall.
    await faults.resumeProcesses(node);
  }, 10_000),

  'a VM is paused': slowsMaster(pauseMachine),
  // A longer silence looks like a lost node.
  'a VM is paused silently': slowsMaster((node, ms) => pauseMachine(node, ms, { isSilent: true }), 6_000),
  'a node is starved of CPU': slowsMaster(starveCpu),
  'every node is starved of CPU': slowsMaster((_, ms) =>
    Promise.all(FIVE_NODES.map((node) => starveCpu(node, ms))),
  ),
  'a node runs out of memory': slowsMaster(exhaustMemory),
  // A store that hangs for longer is treated as broken.
  'a disk stalls': slowsMaster(stallDisk, 9_000),
  'the network is slow and loses packets': slowsMaster((_, ms) => degradeNetwork(ms)),

  'the master dies during a build': async (cluster, random) => {
    const node = await masterOf(cluster, APP.built);
    const others = FIVE_NODES.filter((each) => each !== node);
    const laptop = await createLaptop(random() < 0.5 ? node : pick(others, random));
    // The build fails in the end, so that an interrupted run does not deploy it.
    const Dockerfile = 'FROM debian:trixie-slim\nRUN sleep 101 && false\n';
    const files = cluster.apps.find(({ name }) => name === APP.built)?.files;
    await laptop.write(APP.built, { ...files, Dockerfile }, NOTES_TEMPLATE);
    const deploying = laptop.attempt(APP.built, ['up', '--name', APP.built, '--yes', '--wait']);
    try {
      const isBuilding = 'until pgrep -fx "sleep 101"; do sleep 0.5; done';
      const earlyExit = deploying.then(({ all }) => {
        throw new Error(`covey up exited before the build:\n${all}`);
      });
      await Promise.race([must(node, 'timeout', '60', 'sh', '-c', isBuilding), earlyExit]);
      const promise = await readPromise(cluster, node);
      await cluster.switchOff(node);
      deploying.kill('SIGKILL');
      await promise.expectFailover();
    } finally {
      deploying.kill('SIGKILL');
      await laptop.remove();
    }
  },

  'an app is stopped and its master dies': async (cluster, random) => {
    const app = pick(DATABASES, random);
    const node = await masterOf(cluster, app);
    const other = FIVE_NODES.find((each) => each !== node) as string;
    await must(other, 'covey', 'stop', app, '--wait');
    const promise = await readPromise(cluster, node);
    await cluster.switchOff(node);
    const faultAt = Date.now();
    await eventually(
      () => masterOf(cluster, app),
      (master) => master !== node,
      120_000,
      1_000,
    );
    await must(other, 'covey', 'start', app, '--wait');
    await promise.expectFailover({ faultAt });
    await expectEveryRow(cluster, [app]);
  },

  'a replica lacks a host path': async (cluster) => {
    const slave = (await riskOf(cluster, APP.built))?.slave as string;
    await must(slave, 'rmdir', HOST_PATH);
    await eventually(
      () => riskOf(cluster, APP.built),
      (risk) => risk !== undefined && (risk.failover !== 'automatic' || risk.slave !== slave),
      60_000,
      2_000,
    );
    await must(slave, 'mkdir', '-p', HOST_PATH);
  },
};
