import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createKv, type Kv } from '../../src/consul/kv.ts';
import { startConsul } from '../../test/support/consul.ts';
import type { Cleanup } from './cleanup.ts';
import { type NodeProxies, startNodeProxies, startStubServer } from './containers.ts';
import { waitForResponse } from './http.ts';
import { type BenchPeer, startPeerProcess } from './peer.ts';
import { waitUntilIdle } from './process.ts';
import { type Addresses, type BenchApp, hostOf, keyOf, makeApps, recordOf } from './records.ts';

/** The maximum number of operations in a Consul transaction. */
const MAX_TRANSACTION_OPS = 64;

/** The response body of the upstream that serves all apps. */
export const UPSTREAM = 'upstream';

/** The test environment: a complete node without app containers, and two stubs for other nodes. */
export interface Stage {
  directory: string;
  kv: Kv;
  consul: { host: string; port: number };
  proxies: NodeProxies;
  peer: BenchPeer;
  addresses: Addresses;
  /** The apps that currently have records. */
  apps: BenchApp[];
  /**
   * Adds records until there are `count` apps, and waits until all are served and the peer is idle.
   */
  grow(count: number): Promise<void>;
  /** Writes the app's current state to its record. */
  write(app: BenchApp): Promise<void>;
  /** Throws if the peer has exited. */
  check(): Promise<void>;
}

/** The names of the stub nodes. */
export const OTHERS = ['node2', 'node3'] as const;

/** Creates a temporary directory for all files of a run. */
export async function makeTempDirectory(cleanup: Cleanup): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'covey-bench-'));
  cleanup.add(() => rm(directory, { recursive: true, force: true }));
  return directory;
}

export async function setStage(directory: string, cleanup: Cleanup, signal: AbortSignal): Promise<Stage> {
  const consul = await startConsul({ node: 'node1' });
  cleanup.add(consul.stop);
  const proxies = await startNodeProxies('node1', directory, cleanup);
  const nodes: Record<string, string> = { node1: proxies.address };
  for (const name of OTHERS) nodes[name] = (await startStubServer(name, directory, cleanup)).address;
  const upstream = await startStubServer(UPSTREAM, directory, cleanup);
  const addresses = { nodes, upstream: `${upstream.address}:8080` };
  const { host, port } = consul;
  const peer = await startPeerProcess(proxies, { host, port }, cleanup);
  const kv = createKv(consul.client);
  // Let the peer finish starting first. At startup it searches for its apps' containers, and these
  // apps have none.
  await waitUntilIdle(peer.pid, signal);
  const stage: Stage = {
    directory,
    kv,
    consul: { host, port },
    proxies,
    peer,
    addresses,
    apps: [],
    write: async (app) => {
      await kv.put(keyOf(app), recordOf(app, addresses));
    },
    grow: async (count) => {
      const added = makeApps(count, OTHERS).slice(stage.apps.length);
      for (let at = 0; at < added.length; at += MAX_TRANSACTION_OPS) {
        const ops = added
          .slice(at, at + MAX_TRANSACTION_OPS)
          .map((app) => ({ op: 'set' as const, key: keyOf(app), value: recordOf(app, addresses) }));
        await kv.transaction(ops, signal);
      }
      stage.apps.push(...added);
      const responses = added.slice(-2).map((app) => {
        const body = app.master === 'node1' ? UPSTREAM : app.master;
        const timeoutMs = 120_000;
        return waitForResponse({ address: proxies.address, host: hostOf(app) }, body, { signal, timeoutMs });
      });
      await Promise.all(responses).catch(async (error) => {
        await stage.check();
        throw error;
      });
      await waitUntilIdle(peer.pid, signal);
    },
    check: async () => {
      const failure = await peer.failure();
      if (failure !== undefined) throw new Error(failure);
    },
  };
  return stage;
}
