import { Argument, Command } from 'commander';
import type { FailoverSettings__Output as FailoverSettings } from '../../generated/covey/v1/FailoverSettings.ts';
import type { SetFailoverRequest } from '../../generated/covey/v1/SetFailoverRequest.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP, collectRepeatedOption, PLAN_HELP, WAIT_HELP } from '../options.ts';
import { print } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';
import { durableLines } from './failover-text.ts';

const help = `
The response to a writing request then waits until the replica has the write, so
that a failover loses nothing that a client saw confirmed. While the replica is
gone, \`on\` confirms writes without it and prevents an automatic failover, and
\`strict\` rejects them with status 503. No container is restarted. Each run
replaces the paths.

Examples:
  covey failover durable shop on
  covey failover durable shop strict --except /search --path /unsubscribe`;

interface Options {
  path?: string[];
  except?: string[];
  plan?: boolean;
  wait?: boolean;
}

export function durableCommand(): Command {
  return new Command('durable')
    .description('confirm writes only after the replica has them')
    .argument('<app>', APP_HELP)
    .addArgument(
      new Argument('<mode>', 'whether writes wait for the replica').choices(['on', 'strict', 'off']),
    )
    .option('--path <path>', 'also treat GET below this path as a write (repeatable)', collectRepeatedOption)
    .option(
      '--except <path>',
      'treat no request below this path as a write (repeatable)',
      collectRepeatedOption,
    )
    .option('--plan', PLAN_HELP)
    .option('--wait', WAIT_HELP)
    .addHelpText('after', help)
    .action((name: string, durable: string, options: Options, command: Command) =>
      withPeer(command, async (session) => {
        const {
          path: durablePaths = [],
          except: durableExcept = [],
          plan: planOnly = false,
          wait = false,
        } = options;
        const app = await resolveAppName(name, session);
        await setDurable(session, { app, durable, durablePaths, durableExcept, planOnly, wait });
      }),
    );
}

async function setDurable(session: CliSession, request: SetFailoverRequest & { app: string }): Promise<void> {
  const { app, planOnly } = request;
  await runOperationOnPeer(session, clusterMethods.SetFailover, request);
  if (planOnly) return;
  const settings = await loadSettings(session, app);
  if (session.json || !settings) return;
  print(
    settings.durable
      ? ['durable writes:', ...durableLines(settings).map((line) => `  ${line}`)].join('\n')
      : 'durable writes: off',
  );
}

const loadSettings = async (
  { connection, signal }: CliSession,
  app: string,
): Promise<FailoverSettings | null> =>
  (await connection.call(clusterMethods.Failover, { app }, { signal })).settings;
