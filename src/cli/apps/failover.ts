import { randomUUID } from 'node:crypto';
import { Argument, Command } from 'commander';
import type { FailoverReply__Output as FailoverReply } from '../../generated/covey/v1/FailoverReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { findDeployedApp, resolveAppName } from '../names/resolve.ts';
import { runOperationCommand, runOperationOnPeer } from '../operate.ts';
import { APP_HELP, PLAN_HELP, switchOf, WAIT_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { showOperationProgress } from '../show-progress.ts';
import { failoverTestLines } from './failover-test-text.ts';
import { failoverLines } from './failover-text.ts';

const help = `
With \`on\`, the slave starts the app if the master is lost, and covey replaces a
missing replica. A failover loses the writes since the last replication, and the
app stops while its master reaches neither its slave nor a majority of the
nodes. It takes effect in a cluster of three or more nodes. No container is
restarted.

Examples:
  covey failover shop
  covey failover shop on
  covey failover shop on --after 1m --max-age 5m
  covey failover shop off
  covey failover test shop
  covey failover now shop`;

const testHelp = `
The slave starts an isolated copy of the app from its newest replica, waits
until the copy's sites respond, and removes the copy. The live app is not
affected. \`covey status\` shows the last result.

Examples:
  covey failover test shop
  covey failover test shop --every 7d
  covey failover test shop --every off`;

const nowHelp = `
Use this if the master is lost, after you have made sure that it is off. The
slave starts the running release from its newest replica, which loses the writes
since the last replication. To fail over to another node, use
\`covey move --from-replica\`.

Examples:
  covey failover now shop --plan
  covey failover now shop`;

interface Options {
  after?: string;
  maxAge?: string;
  rebuild?: boolean;
  plan?: boolean;
  wait?: boolean;
  every?: string;
  yes?: boolean;
}

export function failoverCommand(): Command {
  return new Command('failover')
    .description("show, configure, test or start an app's failover")
    .argument('<app>', APP_HELP)
    .addArgument(new Argument('[state]', 'whether the app fails over automatically').choices(['on', 'off']))
    .option(
      '--after <duration>',
      'fail over when the master has been lost for this long (default and minimum: 10s)',
    )
    .option(
      '--max-age <duration>',
      'do not fail over to an older replica (default: 3 replication intervals, at least 15m)',
    )
    .option('--rebuild', 'replace a missing replica automatically (default with `on`)')
    .option('--no-rebuild', 'leave the choice of a new slave to the operator')
    .option('--plan', PLAN_HELP)
    .option('--wait', WAIT_HELP)
    .addHelpText('after', help)
    .addCommand(
      actionCommand('test', testFailover)
        .description('start a copy of an app from its replica, check it, and remove it')
        .option('--every <interval>', 'schedule a test at this interval, such as 7d, or `off`')
        .addHelpText('after', testHelp),
    )
    .addCommand(
      actionCommand('now', failOverNow)
        .description('fail an app over to its slave, because its master is lost')
        .option('--yes', 'skip the confirmation')
        .option('--plan', PLAN_HELP)
        .option('--wait', WAIT_HELP)
        .addHelpText('after', nowHelp),
    )
    .action(showOrConfigure);
}

/**
 * Returns a subcommand that takes an app. Its name is also a valid app name, so
 * `covey failover test` and `covey failover test on` still refer to an app named `test`.
 */
function actionCommand(
  word: string,
  run: (app: string, options: Options, command: Command) => Promise<void>,
): Command {
  return new Command(word)
    .usage('[options] <app>')
    .argument('[app]', APP_HELP)
    .action(async (name: string | undefined, own: Options, command: Command) => {
      // The parent consumes the flags that it declares, even after the subcommand.
      const options: Options = { ...command.parent?.opts(), ...own };
      const reject = (allowed: readonly string[]) => {
        const flags = [...command.options, ...(command.parent?.options ?? [])];
        const given = flags.find(
          (flag) => flag.attributeName() in options && !allowed.includes(flag.long ?? ''),
        );
        if (given) command.error(`error: unknown option '${given.long}'`);
      };
      const flagsOf = (owner: Command | null) => (owner?.options ?? []).map(({ long = '' }) => long);
      const isState = name === 'on' || name === 'off';
      if (name !== undefined && (!isState || (await isOnlyApp(name, word, command)))) {
        reject(flagsOf(command));
        return run(name, options, command);
      }
      if (name === undefined && !(await withPeer(command, (session) => findApp(word, session))))
        command.error("error: missing required argument 'app'");
      reject(flagsOf(command.parent));
      return showOrConfigure(word, name, options, command);
    });
}

/** Returns whether an app has exactly this name, and `other` refers to no app. */
const isOnlyApp = (name: string, other: string, command: Command): Promise<boolean> =>
  withPeer(
    command,
    async (session) => !(await findApp(other, session)) && (await findApp(name, session)) === name,
  );

/** Returns the full name of the app that `typed` refers to, or undefined if there is none. */
async function findApp(typed: string, session: CliSession): Promise<string | undefined> {
  try {
    return (await findDeployedApp(typed, session)).name;
  } catch (thrown) {
    if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    return undefined;
  }
}

async function showOrConfigure(
  name: string,
  state: string | undefined,
  options: Options,
  command: Command,
): Promise<void> {
  const { after = '', maxAge = '', rebuild, plan = false, wait = false } = options;
  if (state === undefined && (after || maxAge || rebuild !== undefined || plan))
    command.error('error: these options require `on` or `off`');
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    const app = await resolveAppName(name, session);
    if (state !== undefined) {
      const request = {
        app,
        failover: state,
        rebuild: switchOf(rebuild),
        after,
        maxAge,
        wait,
        planOnly: plan,
      };
      await runOperationOnPeer(session, clusterMethods.SetFailover, request);
      if (plan || json) return;
    }
    const reply = await connection.call(clusterMethods.Failover, { app }, { signal });
    if (json) printJson(reply);
    // The lease and the replica follow a change only a moment later.
    else print(await session.shorten(replyText(state ? { ...reply, obstacle: '' } : reply)));
  });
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
      throw new CoveyError('refused', `${app} cannot fail over, because it has no slave.`, {
        hint: `If its master ${master} is lost, start that node, or run \`covey snapshots ${app}\` to look for a replica on another node.`,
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
  const question = () => `Fail over to the replicas on ${target}?`;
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
