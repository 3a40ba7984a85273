import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { identify } from '../../../../src/app/identity.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import type { AcquireLock } from '../../../../src/consul/lock.ts';
import type { Performer } from '../../../../src/engine/runner.ts';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import type { RestoreRequest__Output } from '../../../../src/generated/covey/v1/RestoreRequest.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { createBackupCatalog } from '../../../../src/handlers/backups/catalog.ts';
import type { ClusterBackups } from '../../../../src/handlers/backups/contents/cluster-data.ts';
import {
  type BackupContents,
  createBackupContents,
} from '../../../../src/handlers/backups/contents/contents.ts';
import { backupHandler } from '../../../../src/handlers/backups/create-backup.ts';
import { loadBackupHandler, saveBackupHandler } from '../../../../src/handlers/backups/feature.ts';
import { createRestic } from '../../../../src/handlers/backups/restic/restic.ts';
import { restoreHandler } from '../../../../src/handlers/backups/restore.ts';
import { createBackupStore } from '../../../../src/handlers/backups/store/store.ts';
import { generateSecretKey, type SecretKey } from '../../../../src/handlers/secrets/vault/cipher.ts';
import { createVault } from '../../../../src/handlers/secrets/vault/vault.ts';
import { nodeSnapshotsHandler } from '../../../../src/handlers/volumes/snapshots.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { createLogger } from '../../../../src/lib/logger.ts';
import { fakeContext } from '../../../support/context.ts';
import { disk } from '../../../support/disk-fixture.ts';
import { fakeKv } from '../../../support/fake-kv.ts';
import { fakePeers, receivedEvents } from '../../../support/peers.ts';
import { installRestic } from '../../../support/restic.ts';
import { type Machine, openMachine } from '../apps/fake-machine.ts';

export const REPO = 'https://git.example.com/hosting/shop';
const { name, project } = identify(REPO, 'master');
export const APP = name;
export const VOLUME = `${project}_data`;
const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;
const NODES = ['n1', 'n2'];
const PASSWORD = 'correct horse battery';
const PEER_REPORT = {
  entries: [{ key: 'peer', value: JSON.stringify({ version: '1', address: '' }) }],
};
let count = 0;

/** An in-memory directory. It is per process, because other test runs may share the machine. */
export const MEMORY = `/dev/shm/covey-test-${process.pid}`;

/**
 * Deploys an app on two nodes with real volume stores, restic, handlers and steps. Consul, Docker,
 * git and the proxies are fakes.
 */
export async function createBackupCluster({ memory = MEMORY } = {}) {
  await installRestic();
  const home = join(disk.path, `backups${++count}`);
  const common = join(home, 'deploy');
  const kv = fakeKv();
  const registry = { has: async () => false, pull: async () => undefined };
  const machines = new Map<string, Machine>();
  const of = (node: string) => machines.get(node) as Machine;
  const ring = new Map<string, SecretKey>();
  const keys = {
    of: async (fingerprint: string) => ring.get(fingerprint) as SecretKey,
    make: async () => {
      const key = generateSecretKey();
      ring.set(key.fingerprint, key);
      return key;
    },
    spread: async () => [],
  };
  const vault = createVault({ node: 'n1', kv, keys });
  const contents = new Map<string, BackupContents>();
  const sent: string[] = [];
  /** `meanwhile` is called after a backup has been downloaded. */
  const world = { meanwhile: () => {} };
  const restic = createRestic({ workDir: join(home, 'restic'), ssh: async () => 'ssh' });
  const where = createBackupStore({ node: 'n1', kv, vault, restic, workDir: join(home, 'restic') });
  for (const node of NODES) {
    await mkdir(join(home, node), { recursive: true });
    const machine = await openMachine(node, home, { name, project, volume: VOLUME }, of, common);
    machines.set(node, machine);
    const certificates = { certificates: async () => [], store: async () => 'kept' as const };
    const { store, engine, root: deployRoot } = machine;
    const base = { node, kv, vault, store, engine, deployRoot, memory, registry, checkClock: () => null };
    const nodeContents = createBackupContents({ ...base, certificates, restic, backupStore: where });
    contents.set(node, {
      load: async (backupRef, options) => {
        const loaded = await nodeContents.load(backupRef, options);
        world.meanwhile();
        return loaded;
      },
      save: (backupRef, options) => {
        sent.push(node);
        return nodeContents.save(backupRef, options);
      },
    });
  }
  let fence = 0;
  const acquire: AcquireLock = async (key) => {
    fence += 1;
    const guard = { op: 'check-session', key, session: `${fence}` } as const;
    return { key, fence, guard, signal, release: async () => undefined };
  };
  const did: string[] = [];
  const performer = ({ fence: own }: { fence: number }): Performer => ({
    run: ({ id, node, action }, { signal: until }) => {
      did.push(id);
      return of(node).perform({ action, by: 'n1', fence: own, signal: until });
    },
    undo: ({ node, action }, result, { signal: until }) =>
      of(node).perform({ action, undo: { result }, by: 'n1', fence: own, signal: until }),
  });
  const deps = fakeContext({
    node: 'n1',
    logger: createLogger({ level: 'silent' }),
    kv,
    acquire,
    vault,
    members: async () =>
      NODES.map((node) => ({
        name: node,
        address: '10.0.0.1',
        server: true,
        state: of(node).isOff ? 'failed' : 'alive',
      })),
    performerFor: performer,
    peer: fakePeers({
      Snapshots: async (node: string, query: object) =>
        nodeSnapshotsHandler(of(node))(
          { project, volumes: [], images: [], origins: false, ...query } as Parameters<
            ReturnType<typeof nodeSnapshotsHandler>
          >[0],
          call,
        ),
      SaveBackup: (node, request, options) =>
        receivedEvents(
          saveBackupHandler(contents.get(node) as BackupContents)(request as never, { ...call, ...options }),
        ),
      LoadBackup: (node, request, options) =>
        receivedEvents(
          loadBackupHandler(contents.get(node) as BackupContents)(request as never, { ...call, ...options }),
        ),
    }),
    backups: createBackupCatalog({ kv, restic, backupStore: where }, {} as ClusterBackups),
    gossip: { states: () => new Map(NODES.map((node) => [node, PEER_REPORT])), contacts: () => new Map() },
    deployRoot: common,
    timeouts: { undo: 10_000, acknowledge: 1_000, observe: 1_000, hold: 100, examine: 1_000 },
    observer: { operation: () => undefined },
    faults: { reach: async () => undefined },
  });
  const url = join(home, 'repository');
  await mkdir(url);

  const request = {
    repo: REPO,
    branch: 'master',
    master: 'n1',
    slave: 'n2',
    requestId: '',
    fromReplica: false,
  };
  const flags = { update: false, wait: true, planOnly: false, sameCommit: false };
  await Array.fromAsync(deployHandler(deps)({ ...request, ...flags } as DeployRequest__Output, call));
  did.length = 0;

  const row = (node = 'n1') => join(of(node).store.volumePath(VOLUME), 'row');
  return {
    kv,
    vault,
    contents,
    world,
    did,
    sent,
    of,
    url,
    deps,
    restic,
    where,
    record: () => {
      const value = kv.entries.get(`app/${name}`)?.value;
      return value === undefined ? undefined : parseRecord(name, value);
    },
    /** Makes the app older than any backup, so that a backup with an early date is its own. */
    backdate: () => {
      const record = parseRecord(name, kv.entries.get(`app/${name}`)?.value ?? '');
      kv.write(`app/${name}`, JSON.stringify({ ...record, created_at: 1 }));
    },
    write: (text: string) => writeFile(row(), text),
    read: (node?: string) => readFile(row(node), 'utf8'),
    set: (overrides: object = {}) =>
      where.set(
        {
          url,
          password: PASSWORD,
          credentials: {},
          every: '',
          prove: '',
          keep: '',
          limit: undefined,
          adopt: false,
          ...overrides,
        },
        'alice',
        signal,
      ),
    backup: (): Promise<Progress[]> => Array.fromAsync(backupHandler(deps)({ app: name, wait: false }, call)),
    restore: (overrides: Partial<RestoreRequest__Output> = {}): Promise<Progress[]> => {
      const selection = { volumes: [], at: '', snapshots: [], to: '', fromBackup: true, master: '' };
      const fullRequest = { app: name, ...selection, wait: false, planOnly: false, ...overrides };
      return Array.fromAsync(restoreHandler(deps)(fullRequest, call));
    },
    /** Removes everything that covey has of the app, as if its nodes were new. */
    lose: async () => {
      for (const key of [...kv.entries.keys()]) if (key.includes(name)) kv.entries.delete(key);
      for (const node of NODES) {
        const { store } = of(node);
        of(node).state = '';
        await store.remove(VOLUME);
        for (const snapshot of await store.snapshots(VOLUME)) await store.removeSnapshot(snapshot.name);
        await runCommand('find', [of(node).root, '-mindepth', '1', '-delete']);
      }
    },
    /** Runs restic directly, with only the repository and its password. */
    alone: async (...args: string[]) => {
      const env = { RESTIC_REPOSITORY: url, RESTIC_PASSWORD: PASSWORD };
      return (await runCommand('restic', [...args, '--no-cache'], { env })).stdout;
    },
  };
}
