import { Argument, Command } from 'commander';
import type { FailoverReply__Output as FailoverReply } from '../../generated/covey/v1/FailoverReply.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, PLAN_HELP, switchOf, WAIT_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { withPeer } from '../session.ts';
import { failoverLines } from './failover-text.ts';

const help = `
With \`on\`, the slave starts the app if the master is lost, and covey replaces a
missing replica. A failover loses the writes since the last replication, and the
app stops while its master cannot reach a majority of the nodes. It takes effect
in a cluster of three or more nodes. No container is restarted.

To fail over manually, use \`covey move --from-replica\`.

Examples:
  covey failover shop
  covey failover shop on
  covey failover shop on --after 1m --max-age 5m
  covey failover shop off`;

interface Options {
  after?: string;
  maxAge?: string;
  rebuild?: boolean;
  plan?: boolean;
  wait?: boolean;
}

export function failoverCommand(): Command {
  return new Command('failover')
    .description("show an app's automatic failover, or turn it on or off")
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
    .action(async (name: string, state: string | undefined, options: Options, command: Command) => {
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
    });
}

function replyText({ app, master, slave, settings, obstacle }: FailoverReply): string {
  return [
    sanitizeLine(
      `${app} runs on ${master}, ${slave ? `with its replica on ${slave}` : 'without a replica'}.`,
    ),
    ...(settings ? failoverLines(app, settings) : []),
    ...(obstacle ? [sanitizeLine(`The app would not fail over now: ${obstacle}.`)] : []),
  ].join('\n');
}
