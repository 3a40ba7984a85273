// Many small apps at once, each with a volume, a slave, and a visitor who counts what it has
// acknowledged.
import { setTimeout as pause } from 'node:timers/promises';
import { z } from 'zod';
import { identify } from '../../src/app/identity.ts';
import { arm } from './faulty.ts';
import { records } from './keys.ts';
import type { StepName } from './moves.ts';
import type { Roles } from './placement.ts';
import {
  covey,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type NodeName,
  on,
  type PublishedApp,
  publish,
  record,
  through,
} from './support.ts';
import { FOLDER } from './writing.ts';

/** Between two rows of a visitor, in milliseconds. */
const PACE = 1_000;

/**
 * As long as it runs it writes down the time, beside its data: so two copies that run at once are
 * found. Those with automatic takeover are replicated more often.
 */
const compose = (name: string, takesOver: boolean): string => `services:
  web:
    build: .
    restart: unless-stopped
    environment:
      CADDYFILE: |
        http://${name}.lab {
            reverse_proxy http://$CONTAINER:8000
        }
    command:
      - sh
      - -c
      - |
        perl -MTime::HiRes=time,sleep -e '
          for (;;) {
            open my $$file, ">>", "/writes/${name}" or die "/writes: $$!";
            printf $$file "%d\\n", time * 1e9;
            close $$file;
            sleep 0.2;
          }' &
        exec perl /srv/server.pl
    volumes: ["data:/data", "${FOLDER}:/writes"]
    networks: [cluster_default]
volumes:
  data:
    driver: anybox/buttervolume:latest
    labels:
      covey.replicate: ${takesOver ? '20s' : '5m'}
networks:
  cluster_default:
    external: true
${takesOver ? 'x-covey: { takeover: { after: 10s, max-age: 1h } }\n' : ''}`;

type Named = Pick<PublishedApp, 'name' | 'project' | 'http'>;

/**
 * Something that is done to an app: `old` is its master, `next` is to be it, `third` coordinates.
 */
export interface Work {
  member: Member;
  what: string;
  argv: string[];
  roles: Roles;
}

const moved = (app: Named, { old, next }: Roles): string[] => [
  ...['deploy', app.http, 'master', '--master', next, '--slave', old],
];

/** What may be under way, as words of the command. The app stays unless it `goes` somewhere. */
const OPERATIONS = {
  'goes to its slave': { goes: 'slave', argv: (app, roles) => [...moved(app, roles), '--update'] },
  'goes to the third node': { goes: 'third', argv: moved },
  'goes with its commit': {
    goes: 'slave',
    argv: ({ name }, { old, next }) => ['move', name, '--to', next, '--slave', old, '--same-commit'],
  },
  'is deployed again': { argv: ({ http }) => ['deploy', http, 'master'] },
  'goes back to a snapshot': { argv: ({ name }) => ['restore', name, '--yes'] },
  'has a snapshot made': { argv: ({ name }) => ['snapshot', name] },
} satisfies Record<string, { goes?: 'slave' | 'third'; argv(app: Named, roles: Roles): string[] }>;
export type OperationName = keyof typeof OPERATIONS;
export const operations = Object.keys(OPERATIONS) as OperationName[];

/** Where an app is, and where it is not. */
export interface Place {
  master: NodeName;
  slave: NodeName | null;
  /** Neither, and the slave's place if there is none. */
  free: NodeName;
}

/** Where each of these apps is. Fails for one without a record. */
export async function places(members: readonly Member[]): Promise<Place[]> {
  const all = await records();
  return members.map(({ app }) => {
    const now = all.get(app.name);
    if (now === undefined) throw new Error(`Consul has no record of ${app.name}`);
    const { master, slave } = now as unknown as Place;
    return { master, slave, free: NODES.find((node) => node !== master && node !== slave) as NodeName };
  });
}

/** An operation on an app that is there. */
export function workOn(member: Member, place: Place, what: OperationName, third: NodeName): Work {
  const { master: old, slave, free } = place;
  const operation: { goes?: 'slave' | 'third'; argv(app: Named, roles: Roles): string[] } = OPERATIONS[what];
  const next = { slave: slave ?? free, third: free, stays: old }[operation.goes ?? 'stays'];
  const roles = { old, next, third };
  return { member, what, argv: operation.argv(member.app, roles), roles };
}

/** Undefined where it is done; else what went wrong. */
export async function perform({ argv, roles }: Work, ...more: string[]): Promise<string | undefined> {
  const { exitCode, stdout, stderr } = await covey(roles.third, ...argv, ...more);
  return exitCode === 0 ? undefined : `${exitCode}: ${stderr.trim() || stdout.trim().split('\n').at(-1)}`;
}

/** The same once more, wherever the app is by now: a move may have been finished. */
export const again = (work: Work): Work =>
  work.argv[0] === 'move' ? { ...work, argv: moved(work.member.app, work.roles) } : work;

/** Lets a step at the operation's coordinator wait or fail, of whichever app comes to it first. */
export async function armStep({ roles }: Work, step: StepName, how: 'wait' | 'fail'): Promise<void> {
  const [kind, role] = step.split('@') as [string, keyof Roles];
  await arm(roles.third, `begin:${kind}@${roles[role]}`, how);
}

const past = z.object({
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
type Past = z.infer<typeof past>['operations'];

/** That an undo has put aside what an app had written, once its requests had waited long enough. */
const UNDONE = 'before the undo';

/** What was done to apps, or undone so, since a time in unix milliseconds. */
export async function doneSince(time: number): Promise<Past> {
  const { operations } = past.parse(
    JSON.parse(await must('node3', 'covey', 'history', '--limit', '1000', '--json')),
  );
  return operations
    .filter(({ begun }) => begun >= time)
    .filter(({ outcome, errorMessage }) => outcome === 'done' || errorMessage.includes(UNDONE));
}

export type Member = Awaited<ReturnType<typeof join>>;

/**
 * An app of this name: the one that an earlier run has left, if it is the same, or a new one, which
 * is in git alone.
 */
export async function join(name: string, takesOver: boolean) {
  const host = `${name}.lab`;
  const http = `http://git/${name}.git`;
  const app = { ...identify(http, 'master'), http };
  const text = compose(name, takesOver);
  const isNew = !(await runs(app, text));
  if (isNew) {
    await destroy(http);
    await dropSnapshots(app);
    await publish(name, { compose: text, files: { 'update.sh': 'exit 0\n' } });
  }
  /** No other run has written rows of this name. */
  const run = Date.now().toString(36);
  const acknowledged = new Set<string>();
  let written = 0;
  let sent = 0;
  let going = true;
  let visits = Promise.resolve();

  async function write(): Promise<void> {
    while (going) {
      const node = NODES[sent % NODES.length] as NodeName;
      const text = `${run}-${sent++}`;
      const form = { host, path: '/notes', form: { text }, within: 10_000 };
      const page = await through(node, form).catch(() => undefined); // then it is not acknowledged
      if (page?.status === 201) {
        acknowledged.add(text);
        written += 1;
      }
      await pause(PACE); // the pace of a visitor
    }
  }

  return {
    app,
    name,
    isNew,
    visit: () => {
      visits = write();
    },
    leave: async () => {
      going = false;
      await visits;
    },
    written: () => written,
    /**
     * Looks for all that was acknowledged until now. What a restore or a takeover has put aside has
     * to be in some snapshot; the rest in the app.
     */
    judge: async (done: Past): Promise<{ lost: string[]; aside: number }> => {
      const told = [...acknowledged];
      const page = await eventually(
        () => through('node3', { host, path: '/notes' }),
        ({ status }) => status === 200,
        300_000,
      );
      const missing = without(told, page.body);
      for (const row of missing) acknowledged.delete(row);
      const mayBeAside = done.some(
        (each) =>
          each.app === app.name &&
          (each.takeover || each.operation === 'restore' || each.errorMessage.includes(UNDONE)),
      );
      if (missing.length === 0 || !mayBeAside) return { lost: missing, aside: 0 };
      const script = 'for each in "$1"_data@*/notes; do [ ! -e "$each" ] || cat "$each"; done';
      const path = `/var/lib/buttervolume/snapshots/${app.project}`;
      const kept = await Promise.all(NODES.map((node) => must(node, 'sh', '-c', script, 'sh', path)));
      const lost = without(missing, kept.join('\n'));
      return { lost, aside: missing.length - lost.length };
    },
  };
}

/** Whether an app is deployed with this compose file. */
async function runs({ name }: Named, text: string): Promise<boolean> {
  const found = await record(name);
  if (found === undefined) return false;
  const path = `/deploy/${name}-${found.deploy_id}/docker-compose.yml`;
  return (await on(`${found.master}`, ['cat', path])).stdout === text;
}

function without(rows: readonly string[], notes: string): string[] {
  const kept = new Set(notes.split('\n').map((line) => line.replace('text=', '')));
  return rows.filter((row) => !kept.has(row));
}
