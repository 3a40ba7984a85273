import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as pause } from 'node:timers/promises';
import { execa } from 'execa';
import { afterAll, afterEach, beforeAll, beforeEach, vi } from 'vitest';
import { identify } from '../../../../../src/app/identity.ts';
import { PUSHED_PREFIX } from '../../../../../src/app/keys.ts';
import { parsePushed } from '../../../../../src/app/pushed.ts';
import { formatRecord, recordSchema } from '../../../../../src/app/record.ts';
import { type ClusterView, readApps } from '../../../../../src/cluster/view.ts';
import type { Kv } from '../../../../../src/consul/kv.ts';
import { createGit, type Git } from '../../../../../src/git/git.ts';
import { createPushedRepositories } from '../../../../../src/git/pushed-repositories.ts';
import { pushedHandler, pushHandler } from '../../../../../src/handlers/releases/push/push.ts';
import { createPushedCommits } from '../../../../../src/handlers/releases/push/pushed-commits.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { createWatched } from '../../../../../src/lib/watched.ts';
import { runScheduler } from '../../../../../src/peer/scheduler.ts';
import { createPeerChannels } from '../../../../../src/rpc/channels.ts';
import { connectToPeer } from '../../../../../src/rpc/connection.ts';
import type { RpcHandlers } from '../../../../../src/rpc/handler.ts';
import type { TlsMaterial } from '../../../../../src/rpc/tls.ts';
import { cliPath } from '../../../../support/built-package.ts';
import { kv, useConsul } from '../../../../support/consul-fixture.ts';
import { fakeContext } from '../../../../support/context.ts';
import { createCertificates, createCleanup, logger, startServer } from '../../../peer/support.ts';

const NODES = ['n1', 'n2', 'n3'] as const;
type NodeName = (typeof NODES)[number];

/** Each node has its own address, so that all can use the same port, as real nodes do. */
const addresses: Record<string, string> = { n1: '127.0.0.1', n2: '127.0.0.2', n3: '127.0.0.3' };

/**
 * Returns a Consul client whose transactions respond late, so that watchers see a write before its
 * writer does.
 */
const slowKv = (): Kv => ({
  ...kv,
  transaction: async (ops, signal) => {
    const written = await kv.transaction(ops, signal);
    await pause(100, undefined, signal && { signal });
    return written;
  },
});

let certificates: Awaited<ReturnType<typeof createCertificates>>;
const keys = new Map<string, TlsMaterial>();
const cleanup = createCleanup();
export let tempDir: string;

/** Sets up Consul and certificates for a test file, and a new directory for each test. */
export function usePushing(): void {
  vi.setConfig({ testTimeout: 180_000 });
  useConsul();
  beforeAll(async () => {
    certificates = await createCertificates();
    keys.set('alice', await certificates.of('alice', 'operator'));
    for (const name of NODES) keys.set(name, await certificates.of(name, 'peer', [addresses[name] ?? '']));
  });
  beforeEach(async () => {
    tempDir = await mkdtemp(join(tmpdir(), 'covey-push-'));
  });
  afterEach(async () => {
    await cleanup.run();
    for (const { key } of await kv.list('')) await kv.remove(key);
    await rm(tempDir, { recursive: true });
  });
  afterAll(() => certificates.remove());
}

/** Runs git in the directory `shop`, which it creates if necessary. */
export async function git(...args: string[]): Promise<string> {
  const identity = ['-c', 'user.name=a', '-c', 'user.email=a@example.com', '-c', 'init.defaultBranch=master'];
  await mkdir(join(tempDir, 'shop'), { recursive: true });
  return (await runCommand('git', [...identity, ...args], { cwd: join(tempDir, 'shop') })).stdout.trim();
}

/** Commits a file in `shop` and returns the commit hash. */
export async function commit(text: string, name = 'file'): Promise<string> {
  await git('init', '--quiet');
  await writeFile(join(tempDir, 'shop', name), text);
  await git('add', name);
  await git('commit', '--quiet', '--message', 'next');
  return git('rev-parse', 'HEAD');
}

interface PushNode {
  /** The directory of the node's releases, and its git client. */
  root: string;
  git: Git;
  /** Checks out the pushed branch into a new directory, as a deploy on this node would. */
  checkout(): Promise<{ commit: string; dir: string }>;
  stop(): Promise<void>;
}

/**
 * Starts three peers that accept pushes and replicate them to each other. They run no apps. In the
 * result, `kept` reads the app's push state from Consul.
 */
export async function startPushCluster() {
  const changes = createWatched<void>(undefined);
  const view = createWatched<ClusterView | undefined>(undefined);
  const refreshView = async () => {
    view.set({ apps: readApps(await kv.list('app/')), maintenance: new Set(), members: [] });
    changes.set();
  };
  await refreshView();
  const deployed: Parameters<RpcHandlers['Cluster']['Deploy']>[0][] = [];
  const nodes = new Map<NodeName, PushNode>();
  const members = NODES.map((name) => ({
    name,
    address: addresses[name] ?? '',
    state: 'alive' as 'alive' | 'failed',
    server: true,
  }));
  let port = 0;
  for (const name of NODES) {
    const tls = keys.get(name);
    const channels = createPeerChannels({ tls });
    const root = join(tempDir, name);
    const copies = createPushedRepositories(root);
    const address = async (node: string) => addresses[node];
    const peerAccess = {
      channels,
      address,
      get port() {
        return port;
      },
    };
    const pushed = createPushedCommits(
      Object.assign(peerAccess, { node: name, kv: slowKv(), copies, logger }),
    );
    const deps = { node: name, kv, logger, pushed: pushed.here, members: async () => members };
    const handlers = {
      Cluster: {
        Push: pushHandler(fakeContext(deps)),
        Apps: async () => ({ apps: [] }),
        Deploy: async function* (request: (typeof deployed)[number]) {
          deployed.push(request);
          yield { outcome: { app: identify(request.repo, request.branch).name, deployId: 'id' } };
        },
      },
      Peer: { Pushed: pushedHandler(fakeContext(deps)) },
    };
    const config = { listen: { host: addresses[name] ?? '', port }, insecure: false };
    const server = await startServer(tls, handlers, { config });
    port = server.port;
    const stopping = new AbortController();
    const kinds = [pushed.jobKind];
    const scheduler = runScheduler({ kinds, view, volumes: changes, kv, logger }, stopping.signal);
    let checkouts = 0;
    const stop = async () => {
      const member = members.find((each) => each.name === name);
      if (member) member.state = 'failed';
      stopping.abort();
      await scheduler;
      await server.stop(0);
      channels.close();
    };
    cleanup.add(stop);
    const pushedGit = pushed.wrapGit(createGit());
    nodes.set(name, {
      root,
      git: pushedGit,
      stop,
      checkout: async () => {
        checkouts += 1;
        const dir = join(root, `shop-${checkouts}`);
        return { commit: await pushedGit.checkout('covey:shop', 'master', null, dir), dir };
      },
    });
  }
  const app = identify('covey:shop', 'master').name;
  return {
    app,
    deployed,
    on: (name: NodeName): PushNode => nodes.get(name) as PushNode,
    /** Writes the app's record, as a deploy does. */
    record: async (master: NodeName, slave: NodeName | null) => {
      const record = { repo_url: 'covey:shop', branch: 'master', master, slave };
      await kv.put(`app/${app}`, formatRecord(recordSchema.parse(record)));
      await refreshView();
    },
    /** Writes the record of any app. */
    writeRecord: async (name: string, record: object) => {
      await kv.put(`app/${name}`, formatRecord(recordSchema.parse(record)));
      await refreshView();
    },
    connect: (node: NodeName) => {
      const connection = connectToPeer({ host: addresses[node] ?? '', port }, { tls: keys.get('alice') });
      cleanup.add(() => connection.close());
      return connection;
    },
    kept: async () => {
      const entry = await kv.get(`${PUSHED_PREFIX}${app}`);
      return entry && parsePushed(app, entry.value);
    },
    /** Runs `covey app push` against `node` in the directory `shop`. */
    push: (node: NodeName, ...args: string[]) =>
      execa(process.execPath, [cliPath, 'app', 'push', '--peer', `${addresses[node]}:${port}`, ...args], {
        cwd: join(tempDir, 'shop'),
        env: { PATH: '/usr/bin:/bin', HOME: tempDir, COVEY_TLS_DIR: certificates.dir('alice') },
        extendEnv: false,
        reject: false,
        stdin: 'ignore',
        timeout: 60_000,
      }),
  };
}
