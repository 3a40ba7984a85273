import type { Handlers } from '../rpc/handler.ts';
import { bindUser } from './access/bindings.ts';
import { addToken, removeToken, tokens } from './access/tokens.ts';
import { removeUser, setUser, users, whoAmI } from './access/users.ts';
import { deploy } from './apps/deploy/handler.ts';
import { destroy } from './apps/destroy.ts';
import { follow } from './apps/follow.ts';
import { maintenance } from './apps/maintenance.ts';
import { migrate } from './apps/migrate.ts';
import { plan } from './apps/plan.ts';
import { push, pushedHere } from './apps/push.ts';
import { rollback } from './apps/rollback.ts';
import { backup } from './backups/backup.ts';
import { backups } from './backups/backups.ts';
import { backupCluster, restoreCluster } from './backups/cluster.ts';
import { loadBackup, saveBackup, tryBackup } from './backups/here.ts';
import { proveBackup } from './backups/prove.ts';
import { restoreFromAny } from './backups/restore.ts';
import { backupStore, setBackupStore } from './backups/store.ts';
import { containerExec, exec } from './containers/exec.ts';
import { containerLogs, logs } from './containers/logs.ts';
import type { Deps } from './deps.ts';
import { certificates, internalRoot, rootCertificate } from './nodes/certificates.ts';
import { doctor, doctorHere } from './nodes/doctor.ts';
import { event, events } from './nodes/event.ts';
import { forgetHere, leaveCluster, leaveHere, removeNode } from './nodes/leave.ts';
import { nodes } from './nodes/list.ts';
import { awaitGeneration, gossip, hello, type NodeDeps, observe } from './nodes/node.ts';
import { createProgressLog, steps, stepsHere } from './operations/progress-log.ts';
import { runStep, type StepDeps, undoStep } from './operations/run-step.ts';
import { records, settleRecords } from './records/disputes.ts';
import { type ReleaseDeps, release } from './releases/release.ts';
import { releases } from './releases/releases.ts';
import { secretKey } from './secrets/key.ts';
import { removeSecret, rotateSecrets, secrets, setSecret } from './secrets/secrets.ts';
import { app, apps } from './status/apps.ts';
import { history } from './status/history.ts';
import { outdated, outdatedHere } from './status/outdated.ts';
import { render, renderHere } from './status/render.ts';
import { status } from './status/status.ts';
import { traffic, trafficHere } from './status/traffic.ts';
import { watch } from './status/watch.ts';
import { files, filesHere } from './volumes/files.ts';
import { clone, snapshot } from './volumes/restore.ts';
import { retentionHere } from './volumes/retention.ts';
import { snapshots, snapshotsHere } from './volumes/snapshots.ts';
import { volumes } from './volumes/volumes.ts';

/** Every operation that a peer answers. */
export function handlers(cluster: Deps, node: NodeDeps, step: StepDeps, folders: ReleaseDeps): Handlers {
  const progressLog = createProgressLog();
  // The others have no id that somebody else could ask by.
  const { withProgressLog: remembered } = progressLog;
  const operations = {
    Deploy: remembered(deploy(cluster)),
    Destroy: remembered(destroy(cluster)),
    Migrate: remembered(migrate(cluster)),
    Snapshot: snapshot(cluster),
    Restore: restoreFromAny(cluster),
    Rollback: remembered(rollback(cluster)),
    Clone: clone(cluster),
  };
  return {
    Cluster: {
      ...operations,
      Plan: plan(operations),
      Push: push(cluster),
      Maintenance: maintenance(cluster),
      Follow: follow(cluster),
      Records: records(cluster),
      SettleRecords: settleRecords(cluster),
      Apps: apps(cluster),
      App: app(cluster),
      Nodes: nodes(cluster),
      Loads: async () => cluster.loads(),
      Traffic: traffic(cluster),
      Steps: steps(cluster),
      Leave: leaveCluster(cluster),
      RemoveNode: removeNode(cluster),
      WhoAmI: whoAmI(cluster),
      Users: users(cluster),
      SetUser: setUser(cluster),
      RemoveUser: removeUser(cluster),
      BindUser: bindUser(cluster),
      Tokens: tokens(cluster),
      MakeToken: addToken(cluster),
      RemoveToken: removeToken(cluster),
      Status: status(cluster),
      Watch: watch(cluster),
      Volumes: volumes(cluster),
      Snapshots: snapshots(cluster),
      Releases: releases(cluster),
      Outdated: outdated(cluster),
      History: history(cluster),
      Event: event(cluster),
      Events: events(cluster),
      Logs: logs(cluster),
      Exec: exec(cluster),
      Files: files(cluster),
      Render: render(cluster),
      RootCertificate: rootCertificate(cluster),
      Doctor: doctor({ ...cluster, examine: node.examine }),
      Secrets: secrets(cluster),
      SetSecret: setSecret(cluster),
      RemoveSecret: removeSecret(cluster),
      RotateSecrets: rotateSecrets(cluster),
      BackupStore: backupStore(cluster),
      SetBackupStore: setBackupStore(cluster),
      Backup: backup(cluster),
      BackupCluster: backupCluster(cluster),
      RestoreCluster: restoreCluster(cluster),
      ProveBackup: proveBackup(cluster),
      Backups: backups(cluster),
    },
    Peer: {
      RunStep: runStep(step),
      UndoStep: undoStep(step),
      AwaitGeneration: awaitGeneration(node),
      Release: release(folders),
      Pushed: pushedHere(cluster),
      Certificates: certificates(node.caddy),
      InternalRoot: internalRoot(node.caddy),
      Observe: observe(cluster),
      Retention: retentionHere(node),
      Snapshots: snapshotsHere(node),
      Steps: stepsHere(progressLog),
      Traffic: trafficHere(node),
      Outdated: outdatedHere(node),
      VolumeFiles: filesHere(node),
      ContainerLogs: containerLogs(node),
      ContainerExec: containerExec({ ...node, logger: cluster.logger }),
      Render: renderHere(node),
      Doctor: doctorHere(node),
      Leave: leaveHere(node),
      Forget: forgetHere(cluster),
      Gossip: gossip(node),
      Hello: hello(node),
      SecretKey: secretKey(node.secretKeys),
      SaveBackup: saveBackup(node.backups),
      LoadBackup: loadBackup(node.backups),
      TryBackup: tryBackup(node.tryBackup),
    },
  };
}
