import type { Command } from 'commander';

/** The heading under which `covey --help` also lists the `help` command. */
export const CLI_GROUP = 'CLI:';

/**
 * The commands of the CLI by heading and name, in the order of `covey --help`. Each is imported on
 * demand: loading all of them takes several times as long as Node needs to start.
 */
const groups: Readonly<Record<string, Readonly<Record<string, () => Promise<Command>>>>> = {
  'Common commands:': {
    push: async () => (await import('./apps/push.ts')).push(),
    deploy: async () => (await import('./apps/deploy.ts')).deploy(),
    status: async () => (await import('./status/status.ts')).status(),
    apps: async () => (await import('./status/apps.ts')).apps(),
    logs: async () => (await import('./containers/logs.ts')).logs(),
    exec: async () => (await import('./containers/exec.ts')).exec(),
    secret: async () => (await import('./secrets/secret.ts')).secret(),
    rollback: async () => (await import('./apps/rollback.ts')).rollback(),
    move: async () => (await import('./apps/move.ts')).move(),
    ui: async () => (await import('./ui.ts')).ui(),
  },
  'Apps:': {
    app: async () => (await import('./status/app.ts')).app(),
    check: async () => (await import('./apps/check.ts')).check(),
    preview: async () => (await import('./apps/preview.ts')).preview(),
    follow: async () => (await import('./apps/follow.ts')).follow(),
    releases: async () => (await import('./apps/releases.ts')).releases(),
    history: async () => (await import('./status/history.ts')).history(),
    outdated: async () => (await import('./status/outdated.ts')).outdated(),
    update: async () => (await import('./apps/update.ts')).update(),
    maintenance: async () => (await import('./apps/maintenance.ts')).maintenance(),
    migrate: async () => (await import('./apps/migrate.ts')).migrate(),
    destroy: async () => (await import('./apps/destroy.ts')).destroy(),
  },
  'Volumes and snapshots:': {
    volumes: async () => (await import('./volumes/volumes.ts')).volumes(),
    files: async () => (await import('./volumes/files.ts')).files(),
    snapshot: async () => (await import('./volumes/snapshot.ts')).snapshot(),
    snapshots: async () => (await import('./volumes/snapshots.ts')).snapshots(),
    restore: async () => (await import('./volumes/restore.ts')).restore(),
    clone: async () => (await import('./volumes/clone.ts')).clone(),
  },
  'Backups:': {
    backup: async () => (await import('./backups/backup.ts')).backup(),
    backups: async () => (await import('./backups/backups.ts')).backups(),
    verify: async () => (await import('./backups/verify.ts')).verify(),
    'backup-store': async () => (await import('./backups/store.ts')).backupStore(),
  },
  'Cluster and nodes:': {
    cluster: async () => (await import('./cluster/cluster.ts')).cluster(),
    nodes: async () => (await import('./nodes/nodes.ts')).nodes(),
    doctor: async () => (await import('./nodes/doctor.ts')).doctor(),
    watch: async () => (await import('./status/watch.ts')).watch(),
    drain: async () => (await import('./nodes/drain.ts')).drain(),
    leave: async () => (await import('./nodes/leave.ts')).leave(),
    remove: async () => (await import('./nodes/remove.ts')).remove(),
  },
  'Access control:': {
    login: async () => (await import('./login.ts')).login(),
    logout: async () => (await import('./login.ts')).logout(),
    whoami: async () => (await import('./access/whoami.ts')).whoami(),
    user: async () => (await import('./access/user.ts')).user(),
    token: async () => (await import('./access/token.ts')).token(),
  },
  [CLI_GROUP]: {
    version: async () => (await import('./version.ts')).version(),
    completion: async () => (await import('./completion.ts')).completion(),
  },
  'Advanced commands:': {
    drill: async () => (await import('./drill/drill.ts')).drill(),
    ca: async () => (await import('./certificates/ca.ts')).ca(),
    health: async () => (await import('./nodes/health.ts')).health(),
    render: async () => (await import('./status/render.ts')).render(),
    records: async () => (await import('./status/records.ts')).records(),
    event: async () => (await import('./nodes/event.ts')).event(),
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
