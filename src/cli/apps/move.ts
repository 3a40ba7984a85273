import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { App__Output as App } from '../../generated/covey/v1/App.ts';
import type { DeployRequest } from '../../generated/covey/v1/DeployRequest.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp } from '../names/resolve.ts';
import { asksAboutCommits, describeNewerCommit, hasGitSource, printCommitDeclined } from '../newer-commit.ts';
import { askForConfirmation, type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, PLAN_HELP, REQUEST_ID_HELP, replicaOption, WAIT_HELP } from '../options.ts';
import type { CliSession } from '../session.ts';

interface Options extends Omit<DeployRequest, 'slave'>, ConfirmationOptions {
  to: string;
  /** False with --no-replica. */
  slave?: string | boolean;
}

const help = `
A move is a deploy to another master. It deploys the newest commit of the app's
branch, unless you pass \`--same-commit\`. In a terminal, covey asks first if that
is not the running commit. Replicated volumes move with the app. Other volumes
start empty. The app is stopped from the final data transfer until it is healthy
on the new master.

By default, the app keeps its replica. If you move the app to its replica, the
old master becomes the replica. To change only the replica, pass the current
master to \`--to\`, with \`--replica\` or \`--no-replica\`. That does not restart the
app.

If the master is lost, \`--from-replica\` fails over (takeover): the running
commit starts from the data on the new master. This loses the writes since
the last replication. Pass \`--replica\` to replicate to another node afterwards.
\`covey failover now\` is the short form for a failover to the replica.

Examples:
  covey move shop --to node2 --plan
  covey move shop --to node2 --same-commit
  covey move shop --to node3 --replica node1
  covey move shop --to node2 --from-replica --replica node3`;

export function moveCommand(): Command {
  return new Command('move')
    .description('move an app and its data to another node')
    .argument('<app>', APP_HELP)
    .requiredOption('--to <node>', 'move the app to this node')
    .addOption(replicaOption('--replica <node>', 'replicate the volumes to this node after the move'))
    .addOption(replicaOption('--no-replica', 'leave the app without a replica'))
    .option('--same-commit', 'deploy the running commit instead of the newest commit of the branch')
    .option('--from-replica', 'fail over from a lost master: start the app from the data on the new node')
    .option('--yes', 'skip all confirmations: a newer commit, `--from-replica` and unprotected writes')
    .option('--update', "run the release's update.sh before starting the app")
    .option('--wait', WAIT_HELP)
    .option('--plan', PLAN_HELP)
    .option('--request-id <id>', REQUEST_ID_HELP)
    .addHelpText('after', help)
    .action(async (name: string, options: Options, command: Command) => {
      const { to, fromReplica = false, requestId = '' } = options;
      const request = async (session: CliSession) => {
        const app = await findDeployedApp(name, session);
        const slave = slaveAfterMove(app, options);
        const noSlave = options.slave === false;
        // Declining a slave also changes an app that is only waiting for one.
        const isUnchanged = app.master === to && (fromReplica || (slave === app.slave && !noSlave));
        if (isUnchanged) await assertRepeated(session, app, requestId);
        const { repo, branch } = app;
        // Neither a failover nor a change of the slave is a reason to run other code.
        const sameCommit = options.sameCommit || fromReplica || app.master === to;
        const placement = { master: to, slave, noSlave };
        const move = {
          ...options,
          repo,
          branch,
          ...placement,
          sameCommit,
          requestId: requestId || randomUUID(),
        };
        return hasGitSource(app) && asksAboutCommits(move, session)
          ? confirmCommit(app, move, session)
          : move;
      };
      const question = fromReplica ? `Fail over to the data on ${to}?` : undefined;
      await runOperationCommand(command, clusterMethods.Deploy, request, { ...options, question });
    });
}

/** Returns the request to send, or undefined if the user declines a newer commit. */
async function confirmCommit(
  app: App,
  move: DeployRequest,
  session: CliSession,
): Promise<DeployRequest | undefined> {
  const newer = await describeNewerCommit(app, move, session);
  // A commit that is pushed after the check must not be deployed without a question.
  if (newer === undefined) return { ...move, sameCommit: true };
  if (await askForConfirmation(`${newer} Move ${app.name} and deploy that commit?`, session)) return move;
  printCommitDeclined();
  return undefined;
}

/** Allows a retry of the request that moved the app or its replica. The peer recognizes its ID. */
async function assertRepeated(
  { connection, signal }: CliSession,
  app: App,
  requestId: string,
): Promise<void> {
  if (requestId !== '') {
    if (app.deployId === requestId) return;
    const { operations } = await connection.call(clusterMethods.History, { app: app.name }, { signal });
    if (
      operations.find(({ operation, outcome }) => operation === 'replica' && outcome === 'done')?.id ===
      requestId
    )
      return;
  }
  throw new CoveyError('invalid', `${app.name} is already on ${app.master}.`, {
    hint: 'Choose another node with `--to`. To change only the replica, add `--replica NODE`.',
  });
}

/** Returns the app's slave after the move, or an empty string for none. */
function slaveAfterMove({ master, slave }: App, { to, slave: requested, fromReplica }: Options): string {
  if (typeof requested === 'string') return requested;
  if (requested === false) return '';
  if (slave !== to) return slave;
  // A lost master cannot receive replicas. The plan warns that the app has no slave.
  return fromReplica ? '' : master;
}
