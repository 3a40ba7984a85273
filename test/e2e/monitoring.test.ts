// The metrics of each peer, and the state of a node as the others see it. The tests run in order.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import type { ContainerStatus__Output as Container } from '../../src/generated/covey/v1/ContainerStatus.ts';
import type { PeerConnection } from '../../src/rpc/connection.ts';
import { clusterMethods } from '../../src/rpc/proto.ts';
import { connectToPeer } from './peer-connection.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
} from './support.ts';

const WAIT = { timeout: 60_000, interval: 200 };
/** The required maximum time until every node shows that a container has died. */
const MAX_PROPAGATION_MS = 2_000;

let app: PublishedApp;
let peers: PeerConnection[] = [];

const container = () => `${app.project}-web-1`;

const curl = (node: string, path: string) =>
  must(node, 'curl', '--silent', '--show-error', '--fail', `http://127.0.0.1:7702${path}`);

/** Returns the value of one metric series on a node, or undefined if the series is missing. */
async function seriesOn(node: string, series: string): Promise<number | undefined> {
  const line = (await curl(node, '/metrics')).split('\n').find((each) => each.startsWith(`${series} `));
  return line === undefined ? undefined : Number(line.slice(series.length + 1));
}

const pollSeries = (node: string, series: string) => expect.poll(() => seriesOn(node, series), WAIT);

const pollOutput = (node: string, ...args: string[]) =>
  expect.poll(async () => (await covey(node, ...args)).stdout, WAIT);

/** Returns the status of the app's master, as a peer reports it. */
const masterSeenBy = async (peer: PeerConnection) =>
  (await peer.call(clusterMethods.Status, {})).nodes.find(({ name }) => name === 'node1');

/** Waits until the app's only container matches on every node. */
async function waitUntilAllReport(matches: (container: Container) => boolean): Promise<void> {
  const pollContainer = (peer: PeerConnection) =>
    expect.poll(async () => (await masterSeenBy(peer))?.containers.find((each) => each.app === app.name), {
      timeout: 30_000,
      interval: 20,
    });
  await Promise.all(
    peers.map((peer) => pollContainer(peer).toSatisfy((found) => found !== undefined && matches(found))),
  );
}

beforeAll(async () => {
  app = await publish('measured');
  await destroy(app.http);
  peers = await Promise.all(NODES.map(connectToPeer));
});
afterAll(async () => {
  for (const peer of peers) peer.close();
  await lab.heal('node3');
  // Retry, because the reconnected node may trigger a Consul leader election.
  await eventually(
    () => destroy(app.http),
    () => true,
  );
  await dropSnapshots(app);
});

describe('a peer’s monitoring endpoints', () => {
  it.each(NODES)('serve health, readiness and metrics on %s', async (node) => {
    expect(JSON.parse(await curl(node, '/healthz'))).toEqual({ healthy: true });
    const readiness = async () => JSON.parse(await curl(node, '/readyz'));
    await expect.poll(readiness, WAIT).toMatchObject({ ready: true });
    expect(Object.keys((await readiness()).checks)).toEqual(['grpc', 'records', 'proxies', 'consul']);
    for (const other of NODES.filter((each) => each !== node))
      await pollSeries(node, `covey_peer_reached{peer="${other}"}`).toBe(1);
    expect(await seriesOn(node, 'covey_gossip_rounds_total')).toBeGreaterThan(0);
  });

  it('count a deploy on its coordinator, and show the containers and replication lag on the master', async () => {
    const done = 'covey_operations_total{kind="deploy",outcome="done"}';
    const before = (await seriesOn('node3', done)) ?? 0;
    await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
    expect(await seriesOn('node3', done)).toBe(before + 1);
    const labels = `app="${app.name}"`;
    await pollSeries('node1', `covey_containers{${labels},state="running",health="none"}`).toBe(1);
    const lag = `covey_replication_lag_seconds{${labels},volume="${app.project}_data"}`;
    await pollSeries('node1', lag).toBeDefined();
  });

  it('show whether a service is running on its master only', async () => {
    const series = `covey_service_running{app="${app.name}",service="web"}`;
    await pollSeries('node1', series).toBe(1);
    expect(await seriesOn('node2', series)).toBeUndefined();
    await must('node1', 'docker', 'stop', container());
    await pollSeries('node1', series).toBe(0);
    await must('node1', 'docker', 'start', container());
    await pollSeries('node1', series).toBe(1);
  });
});

describe('every node', () => {
  it('shows a dead container within two seconds, and shows it running after a restart', async () => {
    const times: number[] = [];
    await waitUntilAllReport(({ state }) => state === 'running');
    for (let round = 0; round < 3; round++) {
      const startedAt = Date.now();
      await must('node1', 'docker', 'kill', container());
      await waitUntilAllReport(({ state }) => state === 'exited');
      times.push(Date.now() - startedAt);
      await must('node1', 'docker', 'start', container());
      await waitUntilAllReport(({ state }) => state === 'running');
    }
    console.log(`a container that died showed on every node after ${times.join(', ')} ms`);
    for (const time of times) expect(time).toBeLessThan(MAX_PROPAGATION_MS);
  });

  it('counts the restarts of a container that Docker restarts', async () => {
    await must('node1', 'docker', 'exec', container(), 'sh', '-c', 'kill -9 -1; kill 1');
    await waitUntilAllReport(({ restarts, state }) => restarts > 0 && state === 'running');
    expect((await covey('node3', 'status')).stdout).toMatch(/running \(restarted \d+ times\)/);
  });

  it('learns of a new snapshot', async () => {
    const newestSeenBy = async (peer: PeerConnection) =>
      (await masterSeenBy(peer))?.volumes.find((each) => each.app === app.name)?.newest;
    await must('node3', 'covey', 'snapshot', 'create', app.name);
    const newest = await newestSeenBy(peers[0] as PeerConnection);
    expect(newest).toMatch(/@/);
    for (const peer of peers) await expect.poll(() => newestSeenBy(peer), WAIT).toBe(newest);
  });
});

it('a partitioned node responds from its cached state, and the others report it as unreachable', async () => {
  await lab.partition('node3');
  await pollOutput('node1', 'node', 'list').toMatch(/^node3 .* unreachable/m);
  expect((await covey('node3', 'app', 'list', '--json')).stdout).toContain(app.name);
  await pollOutput('node3', 'status').toMatch(/^node1 +unreachable/m);
  await pollOutput('node3', 'status').toMatch(/is not alive|is unreachable/);
  await lab.heal('node3');
  for (const node of NODES) await pollOutput(node, 'status').toContain('All is well.');
});
