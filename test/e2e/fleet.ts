// A fleet of small apps. Each has a volume, a slave, and a client that tracks the rows that the app
// has acknowledged.
import { setTimeout as pause } from 'node:timers/promises';
import { z } from 'zod';
import { identify } from '../../src/app/identity.ts';
import { records } from './consul-keys.ts';
import type { Roles } from './placement.ts';
import {
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';
import { loggingCommand, WRITE_LOG_DIR } from './write-log.ts';

/** The pause between two writes of a client. */
const WRITE_INTERVAL_MS = 1_000;

/**
 * Returns the compose file of a fleet app. While it runs, the app logs timestamps outside its
 * volume, which reveals two copies running at once. Apps with automatic failover are replicated
 * more often.
 */
const compose = (name: string, hasFailover: boolean): string => `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${name}.lab {
            reverse_proxy http://$CONTAINER:8000
        }
${loggingCommand(name)}
    volumes: ["data:/data", "${WRITE_LOG_DIR}:/writes"]
    networks: [cluster_default]
volumes:
  data:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: ${hasFailover ? '20s' : '5m'}
networks:
  cluster_default:
    external: true
${hasFailover ? 'x-covey: { takeover: { after: 10s, max-age: 1h } }\n' : ''}`;

type Named = Pick<PublishedApp, 'name' | 'project' | 'http'>;

/**
 * An operation on an app, with the label `what`. In `roles`, `old` is the current master, `next`
 * the future master, and `third` the coordinator.
 */
export interface FleetOperation {
  member: FleetApp;
  what: string;
  argv: string[];
  roles: Roles;
}

const moveArgs = (app: Named, { old, next }: Roles): string[] => [
  ...['app', 'deploy', app.http, 'master', '--master', next, '--replica', old],
];

/** The possible operations, as CLI arguments. `goes` is the destination if the app moves. */
const OPERATIONS = {
  'goes to its replica': { goes: 'slave', argv: (app, roles) => [...moveArgs(app, roles), '--update'] },
  'goes to the third node': { goes: 'third', argv: moveArgs },
  'goes with its commit': {
    goes: 'slave',
    argv: ({ name }, { old, next }) => ['move', name, '--to', next, '--replica', old, '--same-commit'],
  },
  'is deployed again': { argv: ({ http }) => ['app', 'deploy', http, 'master'] },
  'goes back to a snapshot': { argv: ({ name }) => ['snapshot', 'restore', name, '--yes'] },
  'has a snapshot made': { argv: ({ name }) => ['snapshot', 'create', name] },
} satisfies Record<string, { goes?: 'slave' | 'third'; argv(app: Named, roles: Roles): string[] }>;
export type OperationName = keyof typeof OPERATIONS;
export const operations = Object.keys(OPERATIONS) as OperationName[];

/** An app's nodes, and a node that it does not use. */
export interface Placement {
  master: NodeName;
  slave: NodeName | null;
  /** A node that is neither master nor slave. It becomes the slave if the app has none. */
  free: NodeName;
}

/** Returns the placement of each app. Throws if an app has no record. */
export async function placementsOf(members: readonly FleetApp[]): Promise<Placement[]> {
  const all = await records();
  return members.map(({ app }) => {
    const current = all.get(app.name);
    if (current === undefined) throw new Error(`Consul has no record of ${app.name}`);
    const { master, slave } = current as unknown as Placement;
    return { master, slave, free: NODES.find((node) => node !== master && node !== slave) as NodeName };
  });
}

/** Returns an operation on a deployed app. */
export function createOperation(
  member: FleetApp,
  placement: Placement,
  what: OperationName,
  third: NodeName,
): FleetOperation {
  const { master: old, slave, free } = placement;
  const operation: { goes?: 'slave' | 'third'; argv(app: Named, roles: Roles): string[] } = OPERATIONS[what];
  const next = { slave: slave ?? free, third: free, stays: old }[operation.goes ?? 'stays'];
  const roles = { old, next, third };
  return { member, what, argv: operation.argv(member.app, roles), roles };
}

/** Runs an operation. Returns undefined on success, and otherwise the error. */
export async function runOperation(
  { argv, roles }: FleetOperation,
  ...extraArgs: string[]
): Promise<string | undefined> {
  const { exitCode, stdout, stderr } = await covey(roles.third, ...argv, ...extraArgs);
  return exitCode === 0 ? undefined : `${exitCode}: ${stderr.trim() || stdout.trim().split('\n').at(-1)}`;
}

/**
 * Returns a repeatable form of an operation. A move becomes a deploy, because the interrupted move
 * may have been finished.
 */
export const repeatable = (work: FleetOperation): FleetOperation =>
  work.argv[0] === 'move' ? { ...work, argv: moveArgs(work.member.app, work.roles) } : work;

const historySchema = z.object({
  operations: z.array(
    z.object({
      app: z.string(),
      operation: z.string(),
      outcome: z.string(),
      takeover: z.boolean(),
      begun: z.coerce.number(),
      errorMessage: z.string().default(''),
    }),
  ),
});
type PastOperations = z.infer<typeof historySchema>['operations'];

/**
 * Appears in an error if an undo saved the app's new writes in a safety snapshot. The app can have
 * such writes if the hold on its requests had expired.
 */
const SAVED_BY_UNDO = 'before the undo';

/**
 * Returns the operations since `time`, in Unix milliseconds, that succeeded or whose undo saved
 * writes in a safety snapshot.
 */
export async function doneSince(time: number): Promise<PastOperations> {
  const { operations } = historySchema.parse(
    JSON.parse(await must('node3', 'covey', 'app', 'history', '--limit', '1000', '--json')),
  );
  return operations
    .filter(({ begun }) => begun >= time)
    .filter(({ outcome, errorMessage }) => outcome === 'done' || errorMessage.includes(SAVED_BY_UNDO));
}

export type FleetApp = Awaited<ReturnType<typeof createFleetApp>>;

/**
 * Returns a fleet app and its client. Reuses the app of an earlier run if its compose file is the
 * same. Otherwise publishes a new app, without deploying it.
 */
export async function createFleetApp(name: string, hasFailover: boolean) {
  const host = `${name}.lab`;
  const http = `http://git/${name}.git`;
  const app = { ...identify(http, 'master'), http };
  const text = compose(name, hasFailover);
  const isNew = !(await isDeployedWith(app, text));
  if (isNew) {
    await destroy(http);
    await dropSnapshots(app);
    await publish(name, { compose: text, files: { 'update.sh': 'exit 0\n' } });
  }
  /** Makes the rows of this run unique. */
  const runId = Date.now().toString(36);
  const acknowledged = new Set<string>();
  let written = 0;
  let sent = 0;
  let isWriting = true;
  let writerLoop = Promise.resolve();

  async function write(): Promise<void> {
    while (isWriting) {
      const node = NODES[sent % NODES.length] as NodeName;
      const text = `${runId}-${sent++}`;
      const form = { host, path: '/notes', form: { text }, within: 10_000 };
      const page = await requestVia(node, form).catch(() => undefined); // A failed request is not acknowledged.
      if (page?.status === 201) {
        acknowledged.add(text);
        written += 1;
      }
      await pause(WRITE_INTERVAL_MS); // The delay sets the client's write rate.
    }
  }

  return {
    app,
    name,
    isNew,
    startWriting: () => {
      writerLoop = write();
    },
    stopWriting: async () => {
      isWriting = false;
      await writerLoop;
    },
    written: () => written,
    /**
     * Searches for every row acknowledged so far. Rows replaced by a restore, a failover or an undo
     * must be in a snapshot, and are counted in `aside`. All other rows must be in the app.
     * @param wasRestored whether `covey snapshot restore` succeeded. A restore of Consul can erase that
     * operation from the history in `done`.
     */
    checkRows: async (
      done: PastOperations,
      wasRestored = false,
    ): Promise<{ lost: string[]; aside: number }> => {
      const expectedRows = [...acknowledged];
      const page = await eventually(
        () => requestVia('node3', { host, path: '/notes' }),
        ({ status }) => status === 200,
        300_000,
      );
      const missing = missingRows(expectedRows, page.body);
      for (const row of missing) acknowledged.delete(row);
      const mayBeInSnapshot =
        wasRestored ||
        done.some(
          (each) =>
            each.app === app.name &&
            (each.takeover || each.operation === 'restore' || each.errorMessage.includes(SAVED_BY_UNDO)),
        );
      if (missing.length === 0 || !mayBeInSnapshot) return { lost: missing, aside: 0 };
      const lost = missingRows(missing, await rowsInSnapshots(app.project, NODES));
      return { lost, aside: missing.length - lost.length };
    },
  };
}

/** Returns whether the app is deployed with this compose file. */
async function isDeployedWith({ name }: Named, text: string): Promise<boolean> {
  const found = await record(name);
  if (found === undefined) return false;
  const path = `/deploy/${name}-${found.deploy_id}/docker-compose.yml`;
  return (await runOn(`${found.master}`, ['cat', path])).stdout === text;
}

/** Returns the notes in all snapshots of a project on these nodes. */
export async function rowsInSnapshots(project: string, nodes: readonly string[]): Promise<string> {
  const script = 'for each in "$1"_data@*/notes; do [ ! -e "$each" ] || cat "$each"; done';
  const path = `/var/lib/buttervolume/snapshots/${project}`;
  const stored = await Promise.all(nodes.map((node) => must(node, 'sh', '-c', script, 'sh', path)));
  return stored.join('\n');
}

export function missingRows(rows: readonly string[], notes: string): string[] {
  const stored = new Set(notes.split('\n').map((line) => line.replace('text=', '')));
  return rows.filter((row) => !stored.has(row));
}
