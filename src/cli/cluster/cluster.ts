import { Command, Option } from 'commander';
import { listSavedClusters, selectedClusterName, setDefaultCluster } from '../clusters.ts';
import { isJson, PLAN_HELP, YES_HELP } from '../options.ts';
import { formatTable, print, printJson } from '../output.ts';
import { interruptible } from '../session.ts';
import { firewallCommand } from './firewall/command.ts';
import { growCommand } from './grow.ts';
import type { RecoverOptions } from './recover.ts';
import { handOverCommand, rebootCommand, upgradeCommand } from './rolling/commands.ts';
import type { NodeSetupOptions } from './set-up.ts';
import type { UninstallOptions } from './uninstall.ts';

/** `covey cluster`: sets up machines as nodes over SSH, and switches between saved clusters. */
export function clusterCommand(): Command {
  return new Command('cluster')
    .description('create, configure, upgrade, watch and restore a cluster')
    .addHelpText('after', '\nExamples:\n  covey cluster init root@server1\n  covey cluster upgrade')
    .addCommand(withSshSession(initCommand()))
    .addCommand(withSshSession(restoreCommand()))
    .addCommand(listCommand())
    .addCommand(useCommand())
    .addCommand(withSshSession(upgradeCommand()))
    .addCommand(withSshSession(rebootCommand()))
    .addCommand(withSshSession(growCommand()))
    .addCommand(withSshSession(firewallCommand()))
    .addCommand(withSshSession(secureCommand()))
    .addCommand(handOverCommand())
    .addCommand(recoverCommand())
    .addCommand(rejoinCommand())
    .addCommand(withSshSession(uninstallCommand()));
}

/** Makes a command use the cluster's SSH keys, and one connection for each machine. */
function withSshSession(command: Command): Command {
  return command.hook('preAction', async () => {
    const [{ listIdentities }, { startSshSession }] = await Promise.all([
      import('./identities.ts'),
      import('./ssh-session.ts'),
    ]);
    startSshSession(await listIdentities(command.optsWithGlobals()));
  });
}

const certificatesOption = (): Option =>
  new Option('--certificates <kind>', 'choose the issuer of site certificates (default: acme)').choices([
    'acme',
    'internal',
  ]);

function initCommand(): Command {
  return addNewNodeOptions(machineCommand('init', 'create a cluster from one or more machines'))
    .addOption(certificatesOption())
    .option(
      '--acme-email <address>',
      'set the email address of the ACME account (default: prompt on a terminal)',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  covey cluster init admin@server1 admin@server2 admin@server3' +
        '\n  covey cluster init root@server1 --address 10.0.0.1 --plan',
    );
}

const restoreHelp = `
Sets up the machines as a new cluster, and restores the users, the settings and
all apps from the backup store. It asks for the password and the credentials
like \`covey backup store\`, and shows the age of the data before you confirm.
Without machines, it restores into the selected cluster.

The new cluster then takes over the store, and the old one can no longer write
to it. If the command is interrupted, run it again.

Examples:
  covey cluster restore s3:https://s3.example.com/covey root@server1 --cluster new
  covey cluster restore sftp:backup@vault.example.com:/srv/covey --yes < store.env`;

function restoreCommand(): Command {
  const command = new Command('restore')
    .description('rebuild a lost cluster from its backup store')
    .argument('<url>', 'location of the backup store')
    .argument('[machines...]', 'SSH destinations of empty servers, such as root@server1')
    .option(
      '--at <time>',
      'use the newest backups at or before this time (UTC by default) or age, such as 2d',
    )
    .option('--yes', YES_HELP);
  return addNewNodeOptions(command)
    .addOption(certificatesOption())
    .addHelpText('after', restoreHelp)
    .action(async (url: string, machines: string[]) => {
      const { restoreCluster } = await import('../backups/restore-cluster.ts');
      await restoreCluster(url, machines, command);
    });
}

export function addNodeCommand(): Command {
  return addNewNodeOptions(withSshSession(machineCommand('add', 'add machines to the cluster as nodes')))
    .option('--witness', 'add a small node that votes in Consul, but gets no apps and no traffic')
    .addHelpText(
      'after',
      '\nExamples:\n  covey node add root@server2 --zone rack2\n  covey node add root@server3 --witness',
    );
}

const uninstallHelp = `
Stops all apps and removes covey, its settings and its keys from every node.
Volumes, snapshots and release directories stay, unless you pass
\`--delete-data\`. To clean up only former nodes, list them.

Examples:
  covey cluster uninstall --plan
  covey cluster uninstall root@server4 --delete-data`;

function uninstallCommand(): Command {
  return new Command('uninstall')
    .description('remove covey from all nodes, or from former nodes')
    .argument('[machines...]', 'SSH destinations (default: all nodes of the cluster)')
    .option('--delete-data', 'also delete all volumes, snapshots and release directories')
    .option('--plan', PLAN_HELP)
    .option('--yes', YES_HELP)
    .addHelpText('after', uninstallHelp)
    .action(async (targets: string[], options: UninstallOptions, command: Command) => {
      const { uninstall } = await import('./uninstall.ts');
      await interruptible((signal) => uninstall(targets, options, command, signal));
    });
}

const secureHelp = `
Until a cluster is secured, anyone who can reach Consul's ports can change all
records. New clusters are secured from the start, so only clusters created by an
earlier version need this command. Apps keep running.

Example:
  covey cluster secure root@server1 root@server2 root@server3`;

function secureCommand(): Command {
  return new Command('secure')
    .description("restrict Consul access to the cluster's nodes")
    .argument('<machines...>', 'SSH destinations of all nodes, such as root@server1')
    .addHelpText('after', secureHelp)
    .action(async (targets: string[], _: object, command: Command) => {
      const { secureCluster } = await import('./secure.ts');
      await interruptible((signal) => secureCluster(targets, { json: isJson(command) }, signal));
    });
}

const recoverHelp = `
Use this command if one of two nodes is lost, or half or more of the voters, and
only if the lost nodes are off. It forms a cluster from the nodes that are
running, and fails over the apps of the lost nodes to their replicas. An app
stays down if a part of its data has no replica.

It first prints the effect on each app and the age of each replica, and you
confirm by typing the names of the lost nodes. Run it on a survivor, or as an
admin from your own machine. Run it again to retry the apps that are still down.

With \`--confirm-lost\` or \`--json\`, or without a terminal, it recovers only the
cluster, unless you pass \`--failover\`.

Examples:
  covey cluster recover --plan
  covey cluster recover
  covey cluster recover --confirm-lost node1 --failover`;

function recoverCommand(): Command {
  return new Command('recover')
    .description('recover the cluster and its apps after losing the majority')
    .option('--plan', 'print the lost nodes and the effect on each app without changing anything')
    .option('--confirm-lost <nodes>', 'skip the prompt by naming all lost nodes, separated by commas')
    .option('--failover', 'also fail over the apps of the lost nodes (default: if you confirm at the prompt)')
    .addHelpText('after', recoverHelp)
    .action(async (options: RecoverOptions, command: Command) => {
      const { recoverCluster } = await import('./recover.ts');
      await recoverCluster(options, command);
    });
}

const rejoinHelp = `
Run this command on a node that \`covey cluster recover\` has excluded. The node
starts the apps of which it is still the master. It retains its data of the
apps that have failed over as diverged snapshots.

Example:
  covey cluster rejoin`;

function rejoinCommand(): Command {
  return new Command('rejoin')
    .description('make this node join the cluster again after a recovery')
    .addHelpText('after', rejoinHelp)
    .action(async (_: object, command: Command) => {
      const { rejoinCluster } = await import('./rejoin.ts');
      await interruptible((signal) => rejoinCluster({ json: isJson(command) }, signal));
    });
}

function addNewNodeOptions(command: Command): Command {
  return command
    .option('-i, --identity <file>', 'use this private key for SSH, also in later commands for this cluster')
    .option('--name <name>', "set the nodes' names, separated by commas (default: the host names)")
    .option(
      '--address <ip>',
      'set the addresses at which the nodes reach each other, separated by commas (default: the addresses that SSH connected to)',
    )
    .option(
      '--zone <name>',
      'set the failure zone, such as a rack, of all nodes or of each, separated by commas',
    )
    .option(
      '--store-size <size>',
      'set the size of the volume store (default: 50G, or less if the disk is too small; 256M for a witness)',
    );
}

function machineCommand(action: 'init' | 'add', description: string): Command {
  return new Command(action)
    .description(description)
    .argument(
      '<machines...>',
      'SSH destinations with root or passwordless sudo, such as admin@server1 or ssh://root@server1:2222',
    )
    .option('--plan', 'inspect the machines and print the steps without changing anything')
    .action(async (targets: string[], _: object, command: Command) => {
      const options = command.optsWithGlobals<NodeSetupOptions>();
      const { setUpNodes } = await import('./set-up.ts');
      await interruptible((signal) =>
        setUpNodes(action, targets, { ...options, json: isJson(command) }, signal),
      );
    });
}

function useCommand(): Command {
  return new Command('use')
    .description('set the default cluster')
    .argument('<name>', 'name of the cluster, as listed by `covey cluster list`')
    .addHelpText(
      'after',
      '\nThe `--cluster` option and `COVEY_CLUSTER` take precedence.\n\nExample:\n  covey cluster use office',
    )
    .action(async (name: string, _: object, command: Command) => {
      await setDefaultCluster(name);
      if (isJson(command)) printJson({ cluster: name });
      else {
        const selected = await selectedClusterName();
        const overrideNote =
          selected === name ? '' : ` However, \`COVEY_CLUSTER\` is set to ${selected} and takes precedence.`;
        print(`The default cluster is now ${name}.${overrideNote}`);
      }
    });
}

function listCommand(): Command {
  return new Command('list')
    .description('list the saved clusters and their authentication methods')
    .addHelpText(
      'after',
      '\nEach cluster is a directory in `~/.covey/clusters`. To forget a cluster, delete\nits directory.\n\nExample:\n  covey cluster list',
    )
    .action(async (_: object, command: Command) => {
      const selected = await selectedClusterName(command.optsWithGlobals<{ cluster?: string }>().cluster);
      const clusters = (await listSavedClusters()).map(({ name, peers, by }) => ({
        name,
        peers,
        current: name === selected,
        by,
      }));
      if (isJson(command)) return printJson({ clusters });
      const rows = clusters.map((each) => [
        ...[each.name, each.current ? 'yes' : '', each.by, each.peers.join(' ')],
      ]);
      print(formatTable(['CLUSTER', 'IN USE', 'BY', 'PEERS'], rows, 'No saved clusters.'));
    });
}
