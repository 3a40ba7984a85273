import type { Command } from 'commander';

/** The heading under which `covey --help` also lists the `help` command. */
export const CLI_GROUP = 'CLI:';

/**
 * The commands of the CLI by heading and name, in the order of `covey --help`. Each is imported on
 * demand: loading all of them takes several times as long as Node needs to start.
 */
const groups: Readonly<Record<string, Readonly<Record<string, () => Promise<Command>>>>> = {
  'Common commands:': {
    up: async () => (await import('./up/up.ts')).upCommand(),
    status: async () => (await import('./status/status.ts')).statusCommand(),
    apps: async () => (await import('./status/apps.ts')).appsCommand(),
    logs: async () => (await import('./containers/logs.ts')).logsCommand(),
    exec: async () => (await import('./containers/exec.ts')).execCommand(),
    domain: async () => (await import('./up/domain.ts')).domainCommand(),
    env: async () => (await import('./up/env.ts')).envCommand(),
    rollback: async () => (await import('./apps/rollback.ts')).rollbackCommand(),
    move: async () => (await import('./apps/move.ts')).moveCommand(),
    ui: async () => (await import('./ui.ts')).uiCommand(),
  },
  'Apps:': {
    app: async () => (await import('./status/app.ts')).appCommand(),
    run: async () => (await import('./containers/run.ts')).runOneOffCommand(),
    'port-forward': async () => (await import('./containers/port-forward.ts')).portForwardCommand(),
    check: async () => (await import('./apps/check.ts')).checkCommand(),
    push: async () => (await import('./apps/push.ts')).pushCommand(),
    deploy: async () => (await import('./apps/deploy.ts')).deployCommand(),
    import: async () => (await import('./import/import.ts')).importCommand(),
    adopt: async () => (await import('./up/adopt.ts')).adoptCommand(),
    rename: async () => (await import('./apps/rename.ts')).renameCommand(),
    source: async () => (await import('./up/source-command.ts')).sourceCommand(),
    secret: async () => (await import('./secrets/secret.ts')).secretCommand(),
    certificates: async () => (await import('./certificates/certificates.ts')).certificatesCommand(),
    preview: async () => (await import('./apps/preview.ts')).preview(),
    follow: async () => (await import('./apps/follow.ts')).followCommand(),
    releases: async () => (await import('./apps/releases.ts')).releasesCommand(),
    history: async () => (await import('./status/history.ts')).historyCommand(),
    outdated: async () => (await import('./status/outdated.ts')).outdatedCommand(),
    update: async () => (await import('./apps/update.ts')).updateCommand(),
    stop: async () => (await import('./lifecycle/commands.ts')).stopCommand(),
    start: async () => (await import('./lifecycle/commands.ts')).startCommand(),
    restart: async () => (await import('./lifecycle/commands.ts')).restartCommand(),
    failover: async () => (await import('./apps/failover.ts')).failoverCommand(),
    maintenance: async () => (await import('./apps/maintenance.ts')).maintenanceCommand(),
    migrate: async () => (await import('./apps/migrate.ts')).migrateCommand(),
    destroy: async () => (await import('./apps/destroy.ts')).destroyCommand(),
  },
  'Volumes and snapshots:': {
    volumes: async () => (await import('./volumes/volumes.ts')).volumesCommand(),
    data: async () => (await import('./up/data.ts')).dataCommand(),
    files: async () => (await import('./volumes/files.ts')).filesCommand(),
    cp: async () => (await import('./copy/cp.ts')).cpCommand(),
    snapshot: async () => (await import('./volumes/snapshot.ts')).snapshotCommand(),
    snapshots: async () => (await import('./volumes/snapshots.ts')).snapshotsCommand(),
    restore: async () => (await import('./volumes/restore.ts')).restoreCommand(),
    clone: async () => (await import('./volumes/clone.ts')).cloneCommand(),
  },
  'Backups:': {
    backup: async () => (await import('./backups/backup.ts')).backupCommand(),
    backups: async () => (await import('./backups/backups.ts')).backupsCommand(),
    verify: async () => (await import('./backups/verify.ts')).verifyCommand(),
    'backup-store': async () => (await import('./backups/store.ts')).backupStoreCommand(),
  },
  'Cluster and nodes:': {
    cluster: async () => (await import('./cluster/cluster.ts')).clusterCommand(),
    config: async () => (await import('./config/config.ts')).configCommand(),
    nodes: async () => (await import('./nodes/nodes.ts')).nodesCommand(),
    doctor: async () => (await import('./nodes/doctor.ts')).doctorCommand(),
    watch: async () => (await import('./status/watch.ts')).watchCommand(),
    'test-notification': async () => (await import('./nodes/test-notification.ts')).testNotificationCommand(),
    drain: async () => (await import('./nodes/drain.ts')).drain(),
    dns: async () => (await import('./ingress/dns.ts')).dnsCommand(),
    'floating-ip': async () => (await import('./ingress/floating-ip.ts')).floatingIpCommand(),
    cordon: async () => (await import('./nodes/cordon.ts')).cordonCommand(),
    uncordon: async () => (await import('./nodes/cordon.ts')).uncordonCommand(),
    leave: async () => (await import('./nodes/leave.ts')).leaveCommand(),
    remove: async () => (await import('./nodes/remove.ts')).removeCommand(),
  },
  'Access control:': {
    login: async () => (await import('./login.ts')).loginCommand(),
    logout: async () => (await import('./login.ts')).logoutCommand(),
    whoami: async () => (await import('./access/whoami.ts')).whoamiCommand(),
    user: async () => (await import('./access/user.ts')).userCommand(),
    token: async () => (await import('./access/token.ts')).tokenCommand(),
  },
  [CLI_GROUP]: {
    version: async () => (await import('./version.ts')).versionCommand(),
    completion: async () => (await import('./completion.ts')).completionCommand(),
  },
  'Advanced commands:': {
    drill: async () => (await import('./drill/drill.ts')).drill(),
    ca: async () => (await import('./certificates/ca.ts')).caCommand(),
    health: async () => (await import('./nodes/health.ts')).healthCommand(),
    render: async () => (await import('./status/render.ts')).renderCommand(),
    records: async () => (await import('./status/records.ts')).recordsCommand(),
    event: async () => (await import('./nodes/event.ts')).eventCommand(),
  },
};

/** The released names of renamed commands. They still work, but the help does not show them. */
const FORMER_NAMES: Readonly<Record<string, readonly string[]>> = {
  preview: ['try'],
  verify: ['prove'],
};

const commands = Object.entries(groups).flatMap(([heading, loaders]) =>
  Object.entries(loaders).map(([name, load]) => ({ name, heading, load, aliases: FORMER_NAMES[name] ?? [] })),
);

export const commandNames: readonly string[] = commands.map(({ name }) => name);

/** Returns the current name of the command that `word` names, or undefined if there is none. */
export function findCommandName(word: string): string | undefined {
  return commands.find(({ name, aliases }) => name === word || aliases.includes(word))?.name;
}

/** Loads the named commands, or all of them. Unknown names are ignored. */
export function loadCommands(names: readonly string[] = commandNames): Promise<Command[]> {
  const selected = commands.filter(({ name }) => names.includes(name));
  return Promise.all(
    selected.map(async ({ load, heading, aliases }) => (await load()).helpGroup(heading).aliases(aliases)),
  );
}
