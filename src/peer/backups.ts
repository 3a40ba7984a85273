import { join } from 'node:path';
import { backupsOf } from '../backups/backup.ts';
import { createClusterBackups } from '../backups/cluster-data.ts';
import { type Contents, type ContentsDeps, createContents } from '../backups/contents.ts';
import { BACKUPS, type KnownBackups, knownBackups } from '../backups/last.ts';
import { createRestic, type Restic } from '../backups/restic.ts';
import { createRetention } from '../backups/retention.ts';
import { type BackupStore, clusterTag, createBackupStore } from '../backups/store.ts';
import { createUpkeep, type RunUpkeep } from '../backups/upkeep.ts';
import type { Config } from '../config/schema.ts';
import type { Kv } from '../consul/kv.ts';
import { sshCommand } from '../git/call.ts';
import type { Deps } from '../handlers/deps.ts';
import { createWatched, type Watched } from '../lib/watched.ts';
import type { Vault } from '../secrets/vault.ts';

/** In memory on every Linux, and in a container its own. */
const MEMORY = '/dev/shm';

export interface NodeBackups {
  /** What this node sends and brings back. */
  here: Contents;
  /** What any node can do. */
  cluster: Deps['backups'];
  /** What both work with. */
  restic: Restic;
  where: Pick<BackupStore, 'open'>;
  /** Checks or prunes the repository. */
  upkeep: RunUpkeep;
  /** Undefined before Consul has told. */
  known: Watched<KnownBackups | undefined>;
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeBackups({
  config,
  ...deps
}: Pick<ContentsDeps, 'store' | 'certificates' | 'engine' | 'registry' | 'doubt'> & {
  config: Config;
  kv: Kv;
  vault: Vault;
}): NodeBackups {
  const { node, deploy: deployRoot, git } = config;
  const place = join(deps.store.root, 'backups');
  const restic = createRestic({
    place,
    ssh: () => sshCommand(git.ssh),
    isClockWrong: () => deps.doubt([]) !== null,
  });
  const where = createBackupStore({ ...deps, node, restic, place });
  const known = createWatched<KnownBackups | undefined>(undefined);
  return {
    restic,
    where,
    here: createContents({ ...deps, node, deployRoot, restic, where, memory: MEMORY }),
    cluster: {
      find: where.find,
      set: where.set,
      own: createClusterBackups({ ...deps, node, restic, where, memory: MEMORY }),
      list: async (app, signal) => {
        const { settings, repository } = await where.open(signal);
        const tag = clusterTag(settings);
        const kept = await restic.list(repository, signal, app === '' ? tag : `${app},${tag}`);
        return backupsOf(kept, settings);
      },
      async *look(id, path, signal) {
        const { repository } = await where.open(signal);
        yield* restic.look(repository, { id, path: `/volumes/${path}` }, signal);
      },
    },
    upkeep: createUpkeep({
      node,
      kv: deps.kv,
      restic,
      where,
      retention: createRetention({ ...deps, restic, where }),
    }),
    known,
    run: async (signal) => {
      for await (const { entries } of deps.kv.watch(BACKUPS, signal)) known.set(knownBackups(entries));
    },
  };
}
