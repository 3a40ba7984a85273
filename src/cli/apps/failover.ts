import { randomUUID } from 'node:crypto';
import { Command } from 'commander';
import type { FailoverReply__Output as FailoverReply } from '../../generated/covey/v1/FailoverReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { addConfigureFlags, runConfiguration } from '../configure.ts';
import { appOrDefault, OPTIONAL_APP_HELP } from '../names/optional-app.ts';
import { findDeployedApp, resolveAppName } from '../names/resolve.ts';
import { type ConfirmationOptions, runOperationCommand } from '../operate.ts';
import { APP_HELP, switchOf } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { showOperationProgress } from '../show-progress.ts';
import { failoverTestLines } from './failover-test-text.ts';
import { failoverLines } from './failover-text.ts';

const switchHelp = {
  on: `
The replica starts the app if the master is lost, and covey replaces a missing
replica. A failover loses the writes since the last replication, and the app
pauses while its master reaches neither its replica nor a majority of the nodes.
It takes effect in a cluster of three or more nodes. No container is restarted.

Examples:
  covey failover on shop
  covey failover on shop --after 1m --max-age 5m`,
  off: `
If the master is lost, the app is then down until you run
\`covey failover now APP\`. No container is restarted.

Example:
  covey failover off shop`,
};

const testHelp = `
The replica compares its newest data with the master's, and repairs it if they
differ. It also starts an isolated copy of the app from that data, waits
until the copy's sites respond, and removes the copy. The live app is not
affected. \`covey status\` shows the last result.

Examples:
  covey failover test shop
  covey failover test shop --every 7d
  covey failover test shop --every off`;

const nowHelp = `
Use this if the master is lost, after you have made sure that it is off. The
replica starts the running release from its newest data, which loses the writes
since the last replication. To fail over to another node, use
\`covey move --from-replica\`.

Examples:
  covey failover now shop --plan
  covey failover now shop`;

interface Options extends ConfirmationOptions {
  after?: string;
  maxAge?: string;
  rebuild?: boolean;
  wait?: boolean;
  every?: string;
}

export function showFailoverCommand(): Command {
  return new Command('show')
    .description("show an app's failover settings and its last test")
    .argument('[app]', OPTIONAL_APP_HELP)
    .addHelpText('after', '\nExample:\n  covey failover show shop')
    .action(async (typed: string | undefined, _: object, command: Command) => {
      const name = await appOrDefault(typed, command);
      await withPeer(command, async (session) => printFailover(session, await resolveAppName(name, session)));
    });
}

export function setFailoverCommand(state: 'on' | 'off'): Command {
  const command = new Command(state)
    .description(`turn an app's automatic failover ${state}`)
    .argument('<app>', APP_HELP)
    .option(
      '--after <duration>',
      'fail over when the master has been lost for this long (default and minimum: 10s)',
    )
    .option(
      '--max-age <duration>',
      'do not fail over to an older replica (default: 3 replication intervals, at least 15m)',
    )
    .option('--rebuild', 'replace a missing replica automatically (default with `on`)')
    .option('--no-rebuild', 'leave the choice of a new replica to the operator');
  return addConfigureFlags(command)
    .addHelpText('after', switchHelp[state])
    .action((name: string, { after = '', maxAge = '', rebuild }: Options) => {
      const fields = { failover: state, rebuild: switchOf(rebuild), after, maxAge };
      // The lease and the replica follow a change only a moment later.
      const report = (session: CliSession, app: string) => printFailover(session, app, { obstacle: '' });
      return runConfiguration(command, name, clusterMethods.SetFailover, () => fields, report);
    });
}

export function testFailoverCommand(): Command {
  return new Command('test')
    .description('start a copy of an app from its replica, check it, and remove it')
    .argument('<app>', APP_HELP)
    .option('--every <interval>', 'schedule a test at this interval, such as 7d, or `off`')
    .addHelpText('after', testHelp)
    .action(testFailover);
}

export function failoverNowCommand(): Command {
  const command = new Command('now')
    .description('fail an app over to its replica, because its master is lost')
    .argument('<app>', APP_HELP)
    .option('--yes', 'skip the confirmation');
  return addConfigureFlags(command).addHelpText('after', nowHelp).action(failOverNow);
}

async function printFailover(
  session: CliSession,
  app: string,
  shown?: Partial<FailoverReply>,
): Promise<void> {
  const { connection, signal, json } = session;
  const reply = await connection.call(clusterMethods.Failover, { app }, { signal });
  if (json) printJson(reply);
  else print(await session.shorten(replyText({ ...reply, ...shown })));
}

function testFailover(name: string, { every }: Options, command: Command): Promise<void> {
  return withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const app = await resolveAppName(name, session);
    if (every !== undefined) {
      const test = await connection.call(clusterMethods.ScheduleFailoverTest, { app, every }, { signal });
      return json ? printJson(test) : print(await session.shorten(failoverTestLines(test).join('\n')));
    }
    await showOperationProgress(connection.stream(clusterMethods.TestFailover, { app }, { signal }), session);
    if (json) return;
    const { settings, obstacle, test } = await connection.call(clusterMethods.Failover, { app }, { signal });
    const { unreplicated = [] } = settings ?? {};
    // A test that has passed must not hide what it does not cover.
    const caveats = [
      ...(unreplicated.length > 0
        ? [`A failover leaves the data in ${unreplicated.join(', ')} behind.`]
        : []),
      ...(obstacle ? [`The app would not fail over automatically now: ${obstacle}.`] : []),
    ].map((text) => `warning: ${sanitizeLine(text)}`);
    print(await session.shorten([...(test ? failoverTestLines(test) : []), ...caveats].join('\n')));
  });
}

function failOverNow(name: string, options: Options, command: Command): Promise<void> {
  let target = '';
  const request = async (session: CliSession) => {
    const { name: app, repo, branch, master, slave } = await findDeployedApp(name, session);
    if (slave === '')
      throw new CoveyError('refused', `${app} cannot fail over, because it has no replica.`, {
        hint: `If its master ${master} is lost, start that node, or run \`covey snapshot list ${app}\` to look for a replica on another node.`,
      });
    target = slave;
    const { wait = false } = options;
    return {
      repo,
      branch,
      master: slave,
      fromReplica: true,
      sameCommit: true,
      wait,
      requestId: randomUUID(),
    };
  };
  const question = () => `Fail over to the data on ${target}?`;
  return runOperationCommand(command, clusterMethods.Deploy, request, { ...options, question });
}

function replyText({ app, master, slave, settings, obstacle, test }: FailoverReply): string {
  return [
    sanitizeLine(
      `${app} runs on ${master}, ${slave ? `with its replica on ${slave}` : 'without a replica'}.`,
    ),
    ...(settings ? failoverLines(app, settings) : []),
    ...(obstacle ? [sanitizeLine(`The app would not fail over now: ${obstacle}.`)] : []),
    ...(test ? failoverTestLines(test) : []),
  ].join('\n');
}
