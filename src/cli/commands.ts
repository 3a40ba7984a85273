import { Command } from 'commander';

type Loader = () => Promise<Command>;

/** A command, or a command and the subcommands that follow those that it defines itself. */
type Entry = Loader | { readonly load: Loader; readonly subcommands: Entries };
type Entries = Readonly<Record<string, Entry>>;

/** Returns the loader of a command that only groups others. */
function noun(name: string, description: string, examples: readonly string[]): Loader {
  const lines = examples.map((example) => `\n  covey ${name} ${example}`).join('');
  return async () => new Command(name).description(description).addHelpText('after', `\nExamples:${lines}`);
}

/**
 * The commands of the CLI by heading and name, in the order of the help. Each is imported on
 * demand: loading all of them takes several times as long as Node needs to start.
 */
const groups: Readonly<Record<string, Entries>> = {
  'Everyday commands:': {
    up: async () => (await import('./up/up.ts')).upCommand(),
    status: async () => (await import('./status/status.ts')).statusCommand(),
    top: async () => (await import('./status/top.ts')).topCommand(),
    logs: async () => (await import('./containers/logs.ts')).logsCommand(),
    exec: async () => (await import('./containers/exec.ts')).execCommand(),
    run: async () => (await import('./containers/run.ts')).runOneOffCommand(),
    cp: async () => (await import('./copy/cp.ts')).cpCommand(),
    'port-forward': async () => (await import('./containers/port-forward.ts')).portForwardCommand(),
    start: async () => (await import('./lifecycle/commands.ts')).startCommand(),
    stop: async () => (await import('./lifecycle/commands.ts')).stopCommand(),
    restart: async () => (await import('./lifecycle/commands.ts')).restartCommand(),
    rollback: async () => (await import('./apps/rollback.ts')).rollbackCommand(),
    move: async () => (await import('./apps/move.ts')).moveCommand(),
    check: async () => (await import('./apps/check.ts')).checkCommand(),
    ui: async () => (await import('./ui.ts')).uiCommand(),
  },
  'Apps and their data:': {
    app: {
      load: noun('app', 'list, show, import, update, preview, rename and destroy apps', [
        'list',
        'show shop',
      ]),
      subcommands: {
        list: async () => (await import('./status/apps.ts')).appsCommand(),
        show: async () => (await import('./status/app.ts')).appCommand(),
        set: async () => (await import('./apps/set.ts')).setCommand(),
        requests: async () => (await import('./containers/requests.ts')).requestsCommand(),
        block: async () => (await import('./apps/block.ts')).blockAppCommand(),
        history: async () => (await import('./status/history.ts')).historyCommand(),
        releases: async () => (await import('./apps/releases.ts')).releasesCommand(),
        export: async () => (await import('./export/export.ts')).exportCommand(),
        import: async () => (await import('./import/import.ts')).importCommand(),
        adopt: async () => (await import('./up/adopt.ts')).adoptCommand(),
        source: async () => (await import('./up/source-command.ts')).sourceCommand(),
        follow: async () => (await import('./apps/follow.ts')).followCommand(),
        preview: async () => (await import('./apps/preview.ts')).preview(),
        open: async () => (await import('./apps/open.ts')).openCommand(),
        outdated: async () => (await import('./status/outdated.ts')).outdatedCommand(),
        update: async () => (await import('./apps/update.ts')).updateCommand(),
        maintenance: async () => (await import('./apps/maintenance.ts')).maintenanceCommand(),
        link: async () => (await import('./apps/link.ts')).linkCommand(),
        unlink: async () => (await import('./apps/link.ts')).unlinkCommand(),
        migrate: async () => (await import('./apps/migrate.ts')).migrateCommand(),
        rename: async () => (await import('./apps/rename.ts')).renameCommand(),
        destroy: async () => (await import('./apps/destroy.ts')).destroyCommand(),
        deploy: async () => (await import('./apps/deploy.ts')).deployCommand(),
        push: async () => (await import('./apps/push.ts')).pushCommand(),
      },
    },
    catalog: async () => (await import('./catalog/catalog.ts')).catalogCommand(),
    domain: {
      load: async () => (await import('./up/domain.ts')).domainCommand(),
      subcommands: {
        certificates: async () => (await import('./certificates/certificates.ts')).certificatesCommand(),
      },
    },
    env: async () => (await import('./up/env.ts')).envCommand(),
    secret: async () => (await import('./secrets/secret.ts')).secretCommand(),
    volume: {
      load: noun('volume', 'list, add and clone replicated volumes, and read their files', [
        'list shop',
        'add shop ./public/uploads',
      ]),
      subcommands: {
        list: async () => (await import('./volumes/volumes.ts')).volumesCommand(),
        add: async () => (await import('./up/data.ts')).addDataCommand(),
        ignore: async () => (await import('./up/data.ts')).ignoreDataCommand(),
        files: async () => (await import('./volumes/files.ts')).filesCommand(),
        clone: async () => (await import('./volumes/clone.ts')).cloneCommand(),
      },
    },
    snapshot: {
      load: noun('snapshot', 'create, list, restore and remove snapshots on the nodes', [
        'create shop',
        'restore shop --at 2h',
      ]),
      subcommands: {
        create: async () => (await import('./volumes/snapshot.ts')).snapshotCommand(),
        list: async () => (await import('./volumes/snapshots.ts')).snapshotsCommand(),
        restore: async () => (await import('./volumes/restore.ts')).snapshotRestoreCommand(),
        remove: async () => (await import('./volumes/snapshot-delete.ts')).snapshotRemoveCommand(),
      },
    },
    backup: {
      load: noun('backup', 'create, list, restore and verify backups outside the cluster', [
        'store s3:https://s3.example.com/covey --every 1d',
        'create shop',
      ]),
      subcommands: {
        create: async () => (await import('./backups/backup.ts')).backupCommand(),
        list: async () => (await import('./backups/backups.ts')).backupsCommand(),
        restore: async () => (await import('./volumes/restore.ts')).backupRestoreCommand(),
        verify: async () => (await import('./backups/verify.ts')).verifyCommand(),
        store: async () => (await import('./backups/store.ts')).backupStoreCommand(),
      },
    },
    failover: {
      load: noun('failover', "show, turn on or off, test or start an app's failover", [
        'on shop',
        'test shop',
      ]),
      subcommands: {
        show: async () => (await import('./apps/failover.ts')).showFailoverCommand(),
        on: async () => (await import('./apps/failover.ts')).setFailoverCommand('on'),
        off: async () => (await import('./apps/failover.ts')).setFailoverCommand('off'),
        durable: async () => (await import('./apps/durable.ts')).durableCommand(),
        test: async () => (await import('./apps/failover.ts')).testFailoverCommand(),
        now: async () => (await import('./apps/failover.ts')).failoverNowCommand(),
      },
    },
  },
  'Cluster:': {
    cluster: {
      load: async () => (await import('./cluster/cluster.ts')).clusterCommand(),
      subcommands: {
        config: async () => (await import('./config/config.ts')).configCommand(),
        export: async () => (await import('./cluster-file/commands.ts')).exportClusterCommand(),
        apply: async () => (await import('./cluster-file/commands.ts')).applyClusterCommand(),
        block: async () => (await import('./apps/block.ts')).blockEverywhereCommand(),
        dns: async () => (await import('./ingress/dns.ts')).dnsCommand(),
        'floating-ip': async () => (await import('./ingress/floating-ip.ts')).floatingIpCommand(),
        ca: async () => (await import('./certificates/ca.ts')).caCommand(),
        records: async () => (await import('./status/records.ts')).recordsCommand(),
        watch: async () => (await import('./status/watch.ts')).watchCommand(),
      },
    },
    node: {
      load: noun('node', 'list, add, diagnose, drain and remove nodes', ['list', 'add root@server2']),
      subcommands: {
        list: async () => (await import('./nodes/nodes.ts')).nodesCommand(),
        add: async () => (await import('./cluster/cluster.ts')).addNodeCommand(),
        doctor: async () => (await import('./nodes/doctor.ts')).doctorCommand(),
        drain: async () => (await import('./nodes/drain.ts')).drain(),
        cordon: async () => (await import('./nodes/cordon.ts')).cordonCommand(),
        uncordon: async () => (await import('./nodes/cordon.ts')).uncordonCommand(),
        leave: async () => (await import('./nodes/leave.ts')).leaveCommand(),
        remove: async () => (await import('./nodes/remove.ts')).removeCommand(),
      },
    },
    user: {
      load: async () => (await import('./access/user.ts')).userCommand(),
      subcommands: {
        token: async () => (await import('./access/token.ts')).tokenCommand(),
        whoami: async () => (await import('./access/whoami.ts')).whoamiCommand(),
      },
    },
    debug: {
      load: noun('debug', 'write a bug report, run tests, and print the proxy configuration', [
        'report',
        'health',
        'render --diff',
      ]),
      subcommands: {
        report: async () => (await import('./report/report.ts')).reportCommand(),
        health: async () => (await import('./nodes/health.ts')).healthCommand(),
        render: async () => (await import('./status/render.ts')).renderCommand(),
        event: async () => (await import('./nodes/event.ts')).eventCommand(),
        drill: async () => (await import('./drill/drill.ts')).drill(),
        'test-notification': async () =>
          (await import('./nodes/test-notification.ts')).testNotificationCommand(),
      },
    },
  },
  'CLI:': {
    login: async () => (await import('./login.ts')).loginCommand(),
    logout: async () => (await import('./login.ts')).logoutCommand(),
    version: async () => (await import('./version.ts')).versionCommand(),
    completion: async () => (await import('./completion.ts')).completionCommand(),
  },
};

const topLevel: Entries = Object.assign({}, ...Object.values(groups));

export const commandNames: readonly string[] = Object.keys(topLevel);

/**
 * Loads the command that a command line starts with. If a word names no command, all commands at
 * its level are loaded, for the help and for suggestions after a typo.
 */
export async function loadCommands(line: readonly string[] = []): Promise<Command[]> {
  const commands = await loadEntries(topLevel, line);
  for (const [heading, entries] of Object.entries(groups))
    for (const command of commands) if (command.name() in entries) command.helpGroup(heading);
  return commands;
}

function loadEntries(entries: Entries, [word, ...rest]: readonly string[]): Promise<Command[]> {
  const named = Object.entries(entries).find(([name]) => name === word)?.[1];
  return Promise.all(
    named ? [loadEntry(named, rest)] : Object.values(entries).map((each) => loadEntry(each, [])),
  );
}

async function loadEntry(entry: Entry, rest: readonly string[]): Promise<Command> {
  if (typeof entry === 'function') return await entry();
  const command = await entry.load();
  if (command.commands.some((each) => each.name() === rest[0])) return command;
  for (const subcommand of await loadEntries(entry.subcommands, rest)) command.addCommand(subcommand);
  return command;
}
