import { join } from 'node:path';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import { gitSshCommand } from '../../git/call.ts';
import { createWatched, type Watched } from '../../lib/watched.ts';
import type { Deps } from '../core.ts';
import type { Vault } from '../secrets/vault/vault.ts';
import { appBackupsOf } from './backup.ts';
import { BACKUP_KEYS_PREFIX, type BackupState, parseBackupState } from './backup-state.ts';
import { createClusterBackups } from './contents/cluster-data.ts';
import { type BackupContents, type BackupContentsDeps, createBackupContents } from './contents/contents.ts';
import { createRestic, type Restic } from './restic/restic.ts';
import { createBackupRetention } from './store/retention.ts';
import { type BackupStore, clusterTag, createBackupStore } from './store/store.ts';
import { createUpkeep, type RunUpkeep } from './store/upkeep.ts';

/** A tmpfs on every Linux system. Each container has its own. */
const TMPFS_DIR = '/dev/shm';

export interface NodeBackups {
  /** Backs up and restores the data on this node. */
  here: BackupContents;
  /** The backup operations that any node can run. */
  cluster: Deps['backups'];
  /** The restic client that `here` and `cluster` share. */
  restic: Restic;
  backupStore: Pick<BackupStore, 'open'>;
  /** Checks or prunes the repository. */
  upkeep: RunUpkeep;
  /** The backup state in Consul. Undefined until it has been read. */
  state: Watched<BackupState | undefined>;
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeBackups({
  config,
  ...deps
}: Pick<BackupContentsDeps, 'store' | 'certificates' | 'engine' | 'registry' | 'doubt'> & {
  config: Config;
  kv: Kv;
  vault: Vault;
}): NodeBackups {
  const { node, deploy: deployRoot, git } = config;
  const workDir = join(deps.store.root, 'backups');
  const restic = createRestic({
    workDir,
    ssh: () => gitSshCommand(git.ssh),
    isClockWrong: () => deps.doubt([]) !== null,
  });
  const backupStore = createBackupStore({ ...deps, node, restic, workDir });
  const state = createWatched<BackupState | undefined>(undefined);
  return {
    restic,
    backupStore,
    here: createBackupContents({ ...deps, node, deployRoot, restic, backupStore, memory: TMPFS_DIR }),
    cluster: {
      find: backupStore.find,
      set: backupStore.set,
      own: createClusterBackups({ ...deps, node, restic, backupStore, memory: TMPFS_DIR }),
      list: async (app, signal) => {
        const { settings, repository } = await backupStore.open(signal);
        const tag = clusterTag(settings);
        const snapshots = await restic.list(repository, signal, app === '' ? tag : `${app},${tag}`);
        return appBackupsOf(snapshots, settings);
      },
      async *look(id, path, signal) {
        const { repository } = await backupStore.open(signal);
        yield* restic.readPath(repository, { id, path: `/volumes/${path}` }, signal);
      },
    },
    upkeep: createUpkeep({
      node,
      kv: deps.kv,
      restic,
      backupStore,
      retention: createBackupRetention({ ...deps, restic, backupStore }),
    }),
    state,
    run: async (signal) => {
      for await (const { entries } of deps.kv.watch(BACKUP_KEYS_PREFIX, signal))
        state.set(parseBackupState(entries));
    },
  };
}
