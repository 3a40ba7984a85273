import { Argument, Command } from 'commander';
import { clusterMethods } from '../../rpc/proto.ts';
import { addConfigureFlags, runConfiguration } from '../configure.ts';
import { APP_HELP, collectRepeatedOption } from '../options.ts';
import { print } from '../output.ts';
import type { CliSession } from '../session.ts';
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
}

export function durableCommand(): Command {
  const command = new Command('durable')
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
    );
  return addConfigureFlags(command)
    .addHelpText('after', help)
    .action((name: string, durable: string, { path = [], except = [] }: Options) => {
      const fields = { durable, durablePaths: path, durableExcept: except };
      return runConfiguration(command, name, clusterMethods.SetFailover, () => fields, printDurable);
    });
}

async function printDurable({ connection, signal }: CliSession, app: string): Promise<void> {
  const { settings } = await connection.call(clusterMethods.Failover, { app }, { signal });
  if (!settings) return;
  print(
    settings.durable
      ? ['durable writes:', ...durableLines(settings).map((line) => `  ${line}`)].join('\n')
      : 'durable writes: off',
  );
}
