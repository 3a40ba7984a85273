import type { RpcHandlers } from '../rpc/handler.ts';
import { bindUserHandler } from './access/bindings.ts';
import { makeTokenHandler, removeTokenHandler, tokensHandler } from './access/tokens.ts';
import { removeUserHandler, setUserHandler, usersHandler, whoAmIHandler } from './access/users.ts';
import { deployHandler } from './apps/deploy/handler.ts';
import { destroyHandler } from './apps/destroy.ts';
import { migrateHandler } from './apps/migrate.ts';
import { rollbackHandler } from './apps/rollback.ts';
import { backupClusterHandler, restoreClusterHandler } from './backups/cluster-backup.ts';
import { backupHandler } from './backups/create-backup.ts';
import { backupsHandler } from './backups/list-backups.ts';
import { loadBackupHandler, saveBackupHandler, tryBackupHandler } from './backups/node-handlers.ts';
import { restoreHandler } from './backups/restore.ts';
import { backupStoreHandler, setBackupStoreHandler } from './backups/store/store-handlers.ts';
import { proveBackupHandler } from './backups/verification/verify.ts';
import { certificatesHandler, internalRootHandler, rootCertificateHandler } from './certificates/handlers.ts';
import { containerExecHandler, execHandler } from './containers/exec.ts';
import { containerLogsHandler, logsHandler } from './containers/logs.ts';
import type { Deps } from './core.ts';
import { doctorHandler, nodeDoctorHandler } from './doctor/handlers.ts';
import { eventHandler, eventsHandler } from './event-bridge/handlers.ts';
import { watchHandler } from './events/watch.ts';
import { filesHandler, volumeFilesHandler } from './files/files.ts';
import { followHandler } from './follow/follow.ts';
import { nodeOutdatedHandler, outdatedHandler } from './images/outdated-handlers.ts';
import { maintenanceHandler } from './maintenance/maintenance.ts';
import { forgetHandler, leaveHandler, nodeLeaveHandler, removeNodeHandler } from './nodes/leave.ts';
import { nodesHandler } from './nodes/list.ts';
import {
  awaitGenerationHandler,
  gossipHandler,
  helloHandler,
  type NodeDeps,
  observeHandler,
} from './nodes/node.ts';
import { historyHandler } from './operations/history.ts';
import { createProgressLog, nodeStepsHandler, stepsHandler } from './operations/progress-log.ts';
import { runStepHandler, type StepDeps, undoStepHandler } from './operations/run-step.ts';
import { planHandler } from './plans/plan.ts';
import { pushedHandler, pushHandler } from './push/push.ts';
import { recordsHandler, settleRecordsHandler } from './records/disputes.ts';
import { releasesHandler } from './releases/releases.ts';
import { type ReleaseDeps, releaseHandler } from './releases/send-release.ts';
import { nodeRenderHandler, renderHandler } from './routes/render.ts';
import { secretKeyHandler } from './secrets/key-handler.ts';
import {
  removeSecretHandler,
  rotateSecretsHandler,
  secretsHandler,
  setSecretHandler,
} from './secrets/secret-handlers.ts';
import { appHandler, appsHandler } from './status/apps.ts';
import { statusHandler } from './status/status.ts';
import { nodeTrafficHandler, trafficHandler } from './usage/traffic.ts';
import { cloneHandler, snapshotHandler } from './volumes/restore.ts';
import { retentionHandler } from './volumes/retention.ts';
import { nodeSnapshotsHandler, snapshotsHandler } from './volumes/snapshots.ts';
import { volumesHandler } from './volumes/volumes.ts';

/** Every operation that a peer answers. */
export function handlers(cluster: Deps, node: NodeDeps, step: StepDeps, folders: ReleaseDeps): RpcHandlers {
  const progressLog = createProgressLog();
  // The others have no id that somebody else could ask by.
  const { withProgressLog: remembered } = progressLog;
  const operations = {
    Deploy: remembered(deployHandler(cluster)),
    Destroy: remembered(destroyHandler(cluster)),
    Migrate: remembered(migrateHandler(cluster)),
    Snapshot: snapshotHandler(cluster),
    Restore: restoreHandler(cluster),
    Rollback: remembered(rollbackHandler(cluster)),
    Clone: cloneHandler(cluster),
  };
  return {
    Cluster: {
      ...operations,
      Plan: planHandler(operations),
      Push: pushHandler(cluster),
      Maintenance: maintenanceHandler(cluster),
      Follow: followHandler(cluster),
      Records: recordsHandler(cluster),
      SettleRecords: settleRecordsHandler(cluster),
      Apps: appsHandler(cluster),
      App: appHandler(cluster),
      Nodes: nodesHandler(cluster),
      Loads: async () => cluster.loads(),
      Traffic: trafficHandler(cluster),
      Steps: stepsHandler(cluster),
      Leave: leaveHandler(cluster),
      RemoveNode: removeNodeHandler(cluster),
      WhoAmI: whoAmIHandler(cluster),
      Users: usersHandler(cluster),
      SetUser: setUserHandler(cluster),
      RemoveUser: removeUserHandler(cluster),
      BindUser: bindUserHandler(cluster),
      Tokens: tokensHandler(cluster),
      MakeToken: makeTokenHandler(cluster),
      RemoveToken: removeTokenHandler(cluster),
      Status: statusHandler(cluster),
      Watch: watchHandler(cluster),
      Volumes: volumesHandler(cluster),
      Snapshots: snapshotsHandler(cluster),
      Releases: releasesHandler(cluster),
      Outdated: outdatedHandler(cluster),
      History: historyHandler(cluster),
      Event: eventHandler(cluster),
      Events: eventsHandler(cluster),
      Logs: logsHandler(cluster),
      Exec: execHandler(cluster),
      Files: filesHandler(cluster),
      Render: renderHandler(cluster),
      RootCertificate: rootCertificateHandler(cluster),
      Doctor: doctorHandler({ ...cluster, examine: node.examine }),
      Secrets: secretsHandler(cluster),
      SetSecret: setSecretHandler(cluster),
      RemoveSecret: removeSecretHandler(cluster),
      RotateSecrets: rotateSecretsHandler(cluster),
      BackupStore: backupStoreHandler(cluster),
      SetBackupStore: setBackupStoreHandler(cluster),
      Backup: backupHandler(cluster),
      BackupCluster: backupClusterHandler(cluster),
      RestoreCluster: restoreClusterHandler(cluster),
      ProveBackup: proveBackupHandler(cluster),
      Backups: backupsHandler(cluster),
    },
    Peer: {
      RunStep: runStepHandler(step),
      UndoStep: undoStepHandler(step),
      AwaitGeneration: awaitGenerationHandler(node),
      Release: releaseHandler(folders),
      Pushed: pushedHandler(cluster),
      Certificates: certificatesHandler(node.caddy),
      InternalRoot: internalRootHandler(node.caddy),
      Observe: observeHandler(cluster),
      Retention: retentionHandler(node),
      Snapshots: nodeSnapshotsHandler(node),
      Steps: nodeStepsHandler(progressLog),
      Traffic: nodeTrafficHandler(node),
      Outdated: nodeOutdatedHandler(node),
      VolumeFiles: volumeFilesHandler(node),
      ContainerLogs: containerLogsHandler(node),
      ContainerExec: containerExecHandler({ ...node, logger: cluster.logger }),
      Render: nodeRenderHandler(node),
      Doctor: nodeDoctorHandler(node),
      Leave: nodeLeaveHandler(node),
      Forget: forgetHandler(cluster),
      Gossip: gossipHandler(node),
      Hello: helloHandler(node),
      SecretKey: secretKeyHandler(node.secretKeys),
      SaveBackup: saveBackupHandler(node.backups),
      LoadBackup: loadBackupHandler(node.backups),
      TryBackup: tryBackupHandler(node.tryBackup),
    },
  };
}
