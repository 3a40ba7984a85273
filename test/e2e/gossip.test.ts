import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { ContainerStatus__Output as Container } from '../../src/generated/covey/v1/ContainerStatus.ts';
import type { NodeStatus__Output as NodeStatus } from '../../src/generated/covey/v1/NodeStatus.ts';
import type { PeerConnection } from '../../src/rpc/connection.ts';
import { clusterMethods } from '../../src/rpc/proto.ts';
import { connectToPeer } from './peer-connection.ts';
import {
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
} from './support.ts';

/** The required maximum time until every node shows that a container has died. */
const MAX_PROPAGATION_MS = 2_000;

let app: PublishedApp;
const peers = new Map<NodeName, PeerConnection>();

beforeAll(async () => {
  app = await publish('gossip');
  await destroy(app.http);
  await deploy('node2', app.http, '--master', 'node1', '--slave', 'node2');
  for (const node of NODES) peers.set(node, await connectToPeer(node));
});
afterAll(async () => {
  for (const peer of peers.values()) peer.close();
  await lab.heal('node3');
  await waitUntilHealthy();
  // Retry, because the reconnected node may trigger a Consul leader election.
  await eventually(
    () => covey('node1', 'destroy', app.http, 'master', '--yes', '--wait'),
    ({ exitCode }) => exitCode === 0,
  );
});

/** Waits until every node reports a healthy cluster. */
async function waitUntilHealthy(): Promise<void> {
  for (const node of NODES)
    await eventually(
      () => covey(node, 'status'),
      ({ stdout }) => stdout.includes('All is well.'),
    );
}

/** Returns the status of the node `of`, as reported by `observer`. */
async function statusSeenBy(observer: NodeName, of: NodeName): Promise<NodeStatus> {
  const reply = await (peers.get(observer) as PeerConnection).call(clusterMethods.Status, {});
  const found = reply.nodes.find(({ name }) => name === of);
  if (!found) throw new Error(`${observer} does not know ${of}`);
  return found;
}

/**
 * Waits until the app's only container matches on every node. Returns the milliseconds from
 * `startedAt` until the last node matched.
 */
async function waitUntilAllReport(
  startedAt: number,
  matches: (container: Container) => boolean,
  timeoutMs: number,
) {
  const times = NODES.map(async (observer) => {
    const deadline = Date.now() + timeoutMs;
    for (;;) {
      const container = (await statusSeenBy(observer, 'node1')).containers.find(
        (each) => each.app === app.name,
      );
      if (container && matches(container)) return Date.now() - startedAt;
      if (Date.now() > deadline)
        throw new Error(`${observer} still says ${JSON.stringify(container)} after ${timeoutMs} ms`);
    }
  });
  return Math.max(...(await Promise.all(times)));
}

it('every node shows a dead container within two seconds, and shows it running after a restart', async () => {
  const container = `${app.project}-web-1`;
  const times: number[] = [];
  for (let round = 0; round < 3; round++) {
    const startedAt = Date.now();
    await must('node1', 'docker', 'kill', container);
    times.push(await waitUntilAllReport(startedAt, ({ state }) => state === 'exited', 10_000));
    await must('node1', 'docker', 'start', container);
    await waitUntilAllReport(Date.now(), ({ state }) => state === 'running', 10_000);
  }
  console.log(`a container that died showed on every node after ${times.join(', ')} ms`);
  for (const time of times) expect(time).toBeLessThan(MAX_PROPAGATION_MS);
});

it('every node counts the restarts of a container that Docker restarts', async () => {
  const container = `${app.project}-web-1`;
  await must('node1', 'docker', 'exec', container, 'sh', '-c', 'kill -9 -1; kill 1');
  await waitUntilAllReport(Date.now(), ({ restarts, state }) => restarts > 0 && state === 'running', 30_000);
  expect((await covey('node3', 'status')).stdout).toMatch(/running \(restarted \d+ times\)/);
});

it('every node learns of a new snapshot', async () => {
  await must('node3', 'covey', 'snapshot', app.name);
  const [newest] = (await statusSeenBy('node1', 'node1')).volumes.map((volume) => volume.newest);
  expect(newest).toMatch(/@/);
  for (const observer of NODES)
    await eventually(
      () => statusSeenBy(observer, 'node1'),
      ({ volumes }) => volumes[0]?.newest === newest,
    );
});

it('a partitioned node responds from its cached state, and the others report it as unreachable', async () => {
  await lab.partition('node3');
  await eventually(
    () => must('node1', 'covey', 'nodes'),
    (stdout) => /^node3 .* unreachable/m.test(stdout),
  );
  const { stdout: apps } = await covey('node3', 'apps');
  expect(apps).toContain(app.name);
  await eventually(
    () => covey('node3', 'status'),
    ({ stdout }) => /(is not alive|is unreachable)/.test(stdout) && /^node1 +unreachable/m.test(stdout),
  );
  await lab.heal('node3');
  await waitUntilHealthy();
});
