// `covey app block` and `covey cluster block`, which edit the setting `block` of an app or of the cluster.
import { Command } from 'commander';
import { blockLinesOf, formatBlock, splitBlock, withBlocks } from '../../lib/blocks.ts';
import { parseInterval } from '../../lib/durations.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { resolveAppName } from '../names/resolve.ts';
import { runOperationOnPeer } from '../operate.ts';
import { APP_HELP } from '../options.ts';
import { print, printJson, sanitizeLine } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

interface BlockFlags {
  for?: string;
  remove?: boolean;
}

/** The entries of one setting. */
interface BlockList {
  entries: string[];
  change(entries: string[]): Promise<unknown>;
}

function withBlockOptions(command: Command, target: string): Command {
  return command
    .argument('[clients...]', 'addresses, networks, or names of address lists (default: list the blocks)')
    .option('--for <duration>', 'end the block after this time, such as 30m or 7d')
    .option('--remove', 'end the block now')
    .addHelpText(
      'after',
      `\nExamples:\n  covey ${target} 192.0.2.7 --for 1d\n  covey ${target} 192.0.2.7 --remove\n  covey ${target}`,
    );
}

export function blockAppCommand(): Command {
  const command = new Command('block')
    .description("block clients from an app's sites")
    .argument('<app>', APP_HELP);
  return withBlockOptions(command, 'app block shop').action(
    (typed: string, clients: string[], flags: BlockFlags) =>
      withPeer(command, async (session) => {
        const list = await loadAppBlocks(session, await resolveAppName(typed, session));
        await changeBlocks(session, list, clients, flags);
      }),
  );
}

export function blockEverywhereCommand(): Command {
  const command = new Command('block').description('block clients from the sites of all apps');
  return withBlockOptions(command, 'cluster block').action((clients: string[], flags: BlockFlags) =>
    withPeer(command, async (session) =>
      changeBlocks(session, await loadClusterBlocks(session), clients, flags),
    ),
  );
}

async function loadAppBlocks(session: CliSession, app: string): Promise<BlockList> {
  const { apps } = await session.connection.call(
    clusterMethods.Describe,
    { app },
    { signal: session.signal },
  );
  return {
    entries: apps[0]?.rows.find(({ key }) => key === 'block')?.items ?? [],
    change: (entries) => runOperationOnPeer(session, clusterMethods.Block, { app, entries, wait: true }),
  };
}

async function loadClusterBlocks({ connection, signal }: CliSession): Promise<BlockList> {
  const { settings } = await connection.call(clusterMethods.Config, {}, { signal });
  return {
    entries: blockLinesOf(settings.find(({ key }) => key === 'block')?.value ?? ''),
    change: (block) => connection.call(clusterMethods.SetConfig, { block }, { signal }),
  };
}

async function changeBlocks(
  { json }: CliSession,
  list: BlockList,
  clients: readonly string[],
  flags: BlockFlags,
): Promise<void> {
  if (clients.length === 0 && (flags.for || flags.remove))
    throw new CoveyError('invalid', 'No client was specified.');
  if (flags.for && flags.remove)
    throw new CoveyError('invalid', '`--for` and `--remove` cannot be used together.');
  const blocked = list.entries.map((entry) => splitBlock(entry).client);
  const unknown = flags.remove ? clients.find((client) => !blocked.includes(client)) : undefined;
  if (unknown !== undefined)
    throw new CoveyError('not-found', `${unknown} has no block of its own.`, {
      hint: 'Run the command without a client and `--remove` to list the blocks.',
    });
  const now = Date.now();
  const until = flags.remove
    ? 0
    : now + (flags.for === undefined ? Number.POSITIVE_INFINITY : parseInterval(flags.for));
  const changes = clients.map((client) => formatBlock({ client, until }));
  if (changes.length > 0) await list.change(changes);
  const entries = withBlocks(list.entries, changes, now);
  if (json) printJson({ blocks: entries });
  else
    print(
      entries.length === 0
        ? 'No client is blocked.'
        : ['Blocked:', ...entries.map((each) => `  ${sanitizeLine(each)}`)].join('\n'),
    );
}
