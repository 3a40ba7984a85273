import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { execa } from 'execa';
import { APP_PREFIX, USER_PREFIX } from '../../../../../src/app/keys.ts';
import type { RemoteHost } from '../../../../../src/cli/import/remote.ts';
import type { AcquireLock } from '../../../../../src/consul/lock.ts';
import { createDockerEngine } from '../../../../../src/docker/engine.ts';
import {
  importDataHandler,
  importToolsHandler,
  receiveDataHandler,
} from '../../../../../src/handlers/up/import/data-handlers.ts';
import {
  importImageHandler,
  receiveImageHandler,
} from '../../../../../src/handlers/up/import/image-handlers.ts';
import { createImportLocks } from '../../../../../src/handlers/up/import/import-locks.ts';
import { NODE_ARCHITECTURE } from '../../../../../src/lib/architecture.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { connectToPeer } from '../../../../../src/rpc/connection.ts';
import { createPeerClients, type PeerDirectory } from '../../../../../src/rpc/peer-client.ts';
import { fakeContext } from '../../../../support/context.ts';
import { fakeKv } from '../../../../support/fake-kv.ts';
import { recordOnFirstNode } from '../../../../support/records.ts';
import { logger, startServer } from '../../../peer/support.ts';

const NODE = 'node1';

/** Returns a host that runs its commands on this machine. `facts` override those of the probe. */
export function localHost(facts: Record<string, string> = {}): RemoteHost {
  const probed = {
    uid: '0',
    architecture: NODE_ARCHITECTURE,
    rsync: 'rsync  version 3.2.7  protocol version 31',
  };
  const present = { find: 'gnu', sync: 'filesystem', tar: 'yes', ldd: 'yes' };
  const lines = Object.entries({ ...probed, ...present, ...facts }).map(
    ([name, value]) => `${name}=${value}\n`,
  );
  return {
    name: 'old-host',
    run: async ([file = '', ...args], options) =>
      options.label === 'The check for rsync'
        ? lines.join('')
        : (await runCommand(file, args, options)).stdout,
    spawn: ([file = '', ...args], { signal }) =>
      execa(file, args, {
        stdin: 'pipe',
        stdout: 'pipe',
        stderr: 'pipe',
        encoding: 'buffer',
        buffer: { stdout: false, stderr: true },
        reject: false,
        cancelSignal: signal,
      }),
    close: () => Promise.resolve(),
  };
}

export type ImportPeer = Awaited<ReturnType<typeof startImportPeer>>;

/** Starts a peer with the import handlers, and with an importing app that has two volumes. */
export async function startImportPeer({ isRelayed = true } = {}) {
  const app = `imp${randomBytes(4).toString('hex')}`;
  const root = await mkdtemp(join(tmpdir(), 'covey-import-'));
  const volumes = [`${app}_data`, `${app}_files`] as const;
  const volumePath = (volume: string) => join(root, 'volumes', volume);
  for (const volume of volumes) await mkdir(volumePath(volume), { recursive: true });
  const kv = fakeKv();
  const setRecord = (fields: object) => {
    const identity = { repo_url: `covey://apps/${app}`, branch: 'covey-up', master: NODE };
    const record = {
      ...recordOnFirstNode(app),
      ...identity,
      volumes,
      importing: { source: 'old-host:/srv' },
    };
    kv.write(`${APP_PREFIX}${app}`, JSON.stringify({ ...record, ...fields }));
  };
  setRecord({});

  const state = { isLocked: false, flushes: 0, lock: new AbortController() };
  const acquire: AcquireLock = async (key) => {
    if (state.isLocked) throw new CoveyError('locked', `${app} is locked.`);
    state.isLocked = true;
    state.lock = new AbortController();
    const release = async () => {
      state.isLocked = false;
    };
    return { key, fence: 1, signal: state.lock.signal, guard: { op: 'check-not-exists', key }, release };
  };
  const store = { volumePath, exists: async () => true, flush: async () => void state.flushes++ };
  const channels = { to: () => connection } as unknown as PeerDirectory['channels'];
  const peer = createPeerClients({ channels, port: 0, address: async () => '127.0.0.1' });
  const members = async () => [{ name: NODE, address: '127.0.0.1', state: 'alive' }];
  const cluster = fakeContext({ node: isRelayed ? 'node2' : NODE, kv, peer, members, logger });
  const engine = createDockerEngine();
  const receiveData = receiveDataHandler({
    node: NODE,
    kv,
    store,
    acquireImportLock: createImportLocks({ node: NODE, acquire }),
  });
  const handlers = {
    Cluster: {
      ImportData: importDataHandler(cluster, receiveData),
      ImportImage: importImageHandler(cluster),
      ImportTools: importToolsHandler,
    },
    Peer: {
      ReceiveData: receiveData,
      ReceiveImage: receiveImageHandler({ node: NODE, kv, engine, onNeeded: () => undefined }),
    },
  };
  const server = await startServer(undefined, handlers, {
    config: { listen: { host: '127.0.0.1', port: 0 }, insecure: true },
  });
  const connection = connectToPeer({ host: '127.0.0.1', port: server.port }, { tls: undefined });
  return {
    app,
    root,
    volumes,
    volumePath,
    state,
    engine,
    setRecord,
    session: { connection, signal: new AbortController().signal },
    /** Gives the app to the tenant `agency`. */
    setTenant(limits: object) {
      kv.write(`${USER_PREFIX}agency`, JSON.stringify({ role: 'tenant', limits }));
      setRecord({ owner: 'agency' });
    },
    async stop() {
      connection.close();
      await server.stop();
      await rm(root, { recursive: true, force: true });
    },
  };
}
