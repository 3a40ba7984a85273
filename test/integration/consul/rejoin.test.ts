import { randomBytes, randomInt } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { z } from 'zod';
import { createKv } from '../../../src/consul/kv.ts';
import { updateJoinConfig } from '../../../src/handlers/nodes/consul-bootstrap.ts';
import { createNodeConsulProcess } from '../../support/node-consul.ts';

vi.setConfig({ testTimeout: 180_000, hookTimeout: 180_000 });

const KEY = randomBytes(32).toString('base64');
const SUBNET = `127.${randomInt(1, 255)}.${randomInt(1, 255)}`;
const signal = new AbortController().signal;
const eventually = <T>(check: () => Promise<T> | T) => vi.waitFor(check, { timeout: 90_000, interval: 200 });

let root: string;
let nodes: [Server, Server, Server];
type Server = Awaited<ReturnType<typeof createServer>>;

async function createServer(number: number) {
  const agent = await createNodeConsulProcess(root, SUBNET, number, KEY);
  const { client, etc, data } = agent;
  const raftServers = async () => z.array(z.string()).parse(await client.getJson('/status/peers'));
  return {
    ...agent,
    raftServers,
    joinFile: join(etc, 'cluster/join.json'),
    updateJoinConfig: () => updateJoinConfig(client, join(etc, 'cluster'), signal),
    wipe: async () => {
      await rm(data, { recursive: true });
      await mkdir(data);
    },
    start: async () => {
      await agent.start();
      await eventually(raftServers);
    },
  };
}

/** Waits until every server is a voter, has the record in its own copy, and can create sessions. */
async function expectOneCluster(): Promise<void> {
  // A wiped server has a new ID, which replaces the old one in Raft some seconds after it joins.
  const ids = await Promise.all(nodes.map(({ data }) => readFile(join(data, 'node-id'), 'utf8')));
  const voters = ids.map((id) => expect.objectContaining({ ID: id, Voter: true }));
  for (const { client } of nodes) {
    await eventually(async () => {
      const raft = await client.getJson('/operator/raft/configuration');
      expect(raft).toMatchObject({ Servers: expect.arrayContaining(voters) });
      expect(await client.getJson('/kv/app/shop', { query: { stale: 'true' } })).toHaveLength(1);
      await client.putJson('/session/create', {});
    });
  }
}

const stopAll = () => Promise.all(nodes.map((node) => node.stop()));

beforeAll(async () => {
  root = await mkdtemp(join(tmpdir(), 'covey-rejoin-'));
  nodes = [await createServer(1), await createServer(2), await createServer(3)];
  const [first, ...others] = nodes;
  await first.start();
  await eventually(() => createKv(first.client).put('app/shop', 'record'));
  await first.updateJoinConfig();
  // A cluster of one must be able to start again after it lost its data.
  expect(existsSync(first.joinFile)).toBe(false);
  await Promise.all(others.map((node) => node.start()));
  await expectOneCluster();
  for (const node of nodes) await node.updateJoinConfig();
});

afterAll(async () => {
  await stopAll();
  for (const { client } of nodes) client.close();
  await rm(root, { recursive: true });
});

it('the first node joins the existing cluster after its data was wiped', async () => {
  const [first, ...others] = nodes;
  await stopAll();
  await first.wipe();
  await first.start();
  expect(await first.raftServers()).toEqual([]);
  await first.updateJoinConfig();
  expect(existsSync(first.joinFile)).toBe(true);
  await Promise.all(others.map((node) => node.start()));
  await expectOneCluster();
});

it('two wiped nodes wait for the node that has the data', async () => {
  const [first, second, third] = nodes;
  await stopAll();
  await Promise.all([second.wipe(), third.wipe()]);
  await Promise.all([second.start(), third.start()]);
  await eventually(() => {
    expect(second.log()).toContain('Adding LAN server: server="node3');
    expect(third.log()).toContain('Adding LAN server: server="node2');
  });
  // By this time a server that may bootstrap has started an election.
  await eventually(() => expect(third.log()).toMatch(/no known peers|entering (candidate|leader) state/));
  expect([await second.raftServers(), await third.raftServers()]).toEqual([[], []]);
  await first.start();
  await expectOneCluster();
});

it('a server starts without the timestamp by which Consul rejects it after 7 days offline', async () => {
  const [, , third] = nodes;
  await third.stop();
  const metadata = join(third.data, 'server_metadata.json');
  const old = JSON.stringify({ last_seen_unix: Math.floor(Date.now() / 1000) - 8 * 24 * 3600 });
  await writeFile(metadata, old);
  await third.start();
  // Consul 1.15 and later write a new file; older versions have no such check.
  expect(existsSync(metadata) && (await readFile(metadata, 'utf8'))).not.toBe(old);
  expect(await third.raftServers()).toHaveLength(3);
});

it('after all nodes were wiped, the others join the node whose join file is removed', async () => {
  const [first] = nodes;
  await stopAll();
  await Promise.all(nodes.map((node) => node.wipe()));
  await Promise.all(nodes.map((node) => node.start()));
  await rm(first.joinFile);
  await first.stop();
  await first.start();
  await eventually(() => createKv(first.client).put('app/shop', 'restored'));
  await expectOneCluster();
});
