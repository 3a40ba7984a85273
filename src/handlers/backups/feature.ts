import { randomUUID } from 'node:crypto';
import { join } from 'node:path';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import type { ReportStepProgress } from '../../engine/actions/action.ts';
import { streamStepEvents } from '../../engine/operations/progress.ts';
import type { StepEvent } from '../../generated/covey/v1/StepEvent.ts';
import { gitSshCommand } from '../../git/call.ts';
import { createWatched } from '../../lib/watched.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { CertificatesFeature } from '../certificates/index.ts';
import { type ContainersFeature, streamCopyEvents } from '../containers/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ImagesFeature } from '../images/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import type { BackupClockCheck } from './backup.ts';
import { backupJobs, backupUpkeepJobs, clusterBackupJobs } from './backup-jobs.ts';
import { BACKUP_KEYS_PREFIX, type BackupState, parseBackupState } from './backup-state.ts';
import { type BackupCatalog, createBackupCatalog } from './catalog.ts';
import {
  backUpCluster,
  backupClusterHandler,
  type ListSettingParts,
  restoreClusterHandler,
} from './cluster-backup.ts';
import { createClusterBackups } from './contents/cluster-data.ts';
import { type BackupContents, createBackupContents } from './contents/contents.ts';
import { backUpApp, backupHandler } from './create-backup.ts';
import { backupsHandler } from './list-backups.ts';
import { openMomentHandler } from './moments/open-moment.ts';
import { backupProblemSource } from './problems.ts';
import { createRestic } from './restic/restic.ts';
import { restoreHandler } from './restore.ts';
import { restoreIntoHandler } from './restore-into.ts';
import { BACKUP_ACCESS_RULES } from './rules.ts';
import { createBackupRetention } from './store/retention.ts';
import { createBackupStore } from './store/store.ts';
import { backupStoreHandler, setBackupStoreHandler } from './store/store-handlers.ts';
import { createUpkeep } from './store/upkeep.ts';
import { backupSource } from './verification/backup-source.ts';
import { verificationJobs } from './verification/verification-jobs.ts';
import type { VerifyBackupCopy } from './verification/verification-state.ts';
import { proveBackupHandler, verifyNewestBackup } from './verification/verify.ts';

/** A tmpfs on every Linux system. Each container has its own. */
const TMPFS_DIR = '/dev/shm';

export interface BackupsFeature extends Feature {
  handlers: NonNullable<Feature['handlers']> & { Cluster: Pick<RpcHandlers['Cluster'], 'Restore'> };
  catalog: BackupCatalog;
  /** Returns the outcome of the last backups. Undefined until it has been read from Consul. */
  backupState: () => BackupState | undefined;
}

/** Off-cluster backups of apps and of Consul's data, their verification, and restores. */
export function backupsFeature(
  { config, docker, store, cluster, engine }: Core,
  { vault }: SecretsFeature,
  { checkClock: checkVolumeClock }: VolumesFeature,
  { runCopy }: ContainersFeature,
  { registry }: ImagesFeature,
  { storage }: CertificatesFeature,
  { listSettingParts }: { listSettingParts: ListSettingParts },
): BackupsFeature {
  const { node, kv, members, deployRoot, logger } = cluster;
  const workDir = join(store.root, 'backups');
  const checkClock: BackupClockCheck = (volumes) =>
    ['', ...volumes].map((volume) => checkVolumeClock(volume, [])).find(Boolean) ?? null;
  const restic = createRestic({
    workDir,
    ssh: () => gitSshCommand(config.git.ssh, clusterCredentialDirs(config).ssh),
    isClockWrong: () => checkClock([]) !== null,
  });
  const backupStore = createBackupStore({ node, kv, vault, restic, workDir });
  const repository = { node, kv, vault, restic, backupStore, checkClock, memory: TMPFS_DIR };
  const contents = createBackupContents({
    ...repository,
    store,
    deployRoot,
    certificates: storage,
    engine: docker,
    registry,
  });
  const catalog = createBackupCatalog(repository, createClusterBackups(repository));
  const upkeep = createUpkeep({ ...repository, retention: createBackupRetention(repository) });
  const sourceDeps = {
    node,
    store,
    restic,
    backupStore,
    edge: { address: '127.0.0.1', http: 80, https: 443 },
  };
  const state = createWatched<BackupState | undefined>(undefined);
  const backupState = state.get;
  const deps = { ...engine, vault, backups: catalog };
  /** Returns the options of a backup or a verification that no client waits for. */
  const scheduled = (app: string, signal: AbortSignal): Parameters<typeof backUpApp>[2] => ({
    requestId: randomUUID(),
    by: 'covey: schedule',
    signal,
    emit: ({ warning }) => {
      if (warning) logger.warn({ app }, warning);
    },
  });
  return {
    catalog,
    backupState,
    rules: BACKUP_ACCESS_RULES,
    handlers: {
      Cluster: {
        Backup: backupHandler(deps),
        Backups: backupsHandler({ backups: catalog, backupState, kv }),
        BackupStore: backupStoreHandler(deps),
        SetBackupStore: setBackupStoreHandler(deps),
        BackupCluster: backupClusterHandler(deps),
        RestoreCluster: restoreClusterHandler(deps, listSettingParts),
        ProveBackup: proveBackupHandler(deps),
        Restore: restoreHandler(deps),
        OpenMoment: openMomentHandler(deps),
        RestoreInto: restoreIntoHandler(deps),
      },
      Peer: {
        SaveBackup: saveBackupHandler(contents),
        LoadBackup: loadBackupHandler(contents),
        TryBackup: tryBackupHandler((backup, options) => runCopy(backupSource(sourceDeps, backup), options)),
      },
    },
    jobs: () => [
      {
        ...backupJobs({
          node,
          backupState,
          backUp: (app, signal) => backUpApp(deps, app, scheduled(app, signal)),
        }),
        changes: state.changes,
      },
      backupUpkeepJobs({
        node,
        members,
        backupState: state,
        run: (task, signal) => upkeep(task, engine.acquire, signal),
      }),
      clusterBackupJobs({
        node,
        members,
        backupState,
        digest: catalog.own.digest,
        backUp: (signal) => backUpCluster(deps, signal),
      }),
      {
        ...verificationJobs({
          node,
          backupState,
          verify: (app, signal) => verifyNewestBackup(deps, app, scheduled(app, signal)),
        }),
        changes: state.changes,
      },
    ],
    tasks: {
      backups: async (signal) => {
        for await (const { entries } of kv.watch(BACKUP_KEYS_PREFIX, signal))
          state.set(parseBackupState(entries));
      },
    },
    problems: backupProblemSource(backupState),
  };
}

/** Handles the Peer call `SaveBackup`, which uploads a backup from this node. */
export function saveBackupHandler(contents: BackupContents): RpcHandlers['Peer']['SaveBackup'] {
  return ({ app, snapshots, at, pulled }, { signal }) =>
    streamProgress((report) => contents.save({ app, snapshots, at, pulled }, { signal, report }));
}

/** Handles the Peer call `LoadBackup`, which downloads a backup to this node. */
export function loadBackupHandler(contents: BackupContents): RpcHandlers['Peer']['LoadBackup'] {
  return (request, { signal }) => streamProgress((report) => contents.load(request, { signal, report }));
}

/** Handles the Peer call `TryBackup`, which verifies a backup with a test restore on this node. */
export function tryBackupHandler(verify: VerifyBackupCopy): RpcHandlers['Peer']['TryBackup'] {
  return ({ app, id }, { signal }) => streamCopyEvents((report) => verify({ app, id }, { signal, report }));
}

/** Like `streamStepEvents`, for work that has a single phase. */
const streamProgress = (work: (report: ReportStepProgress) => Promise<unknown>): AsyncGenerator<StepEvent> =>
  streamStepEvents((send) => work((detail, percent = -1) => send({ percent, detail })));
