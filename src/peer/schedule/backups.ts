import { backupEvery } from '../../app/definition/backup.ts';
import { firstWithin, type Hours } from '../../app/hours.ts';
import type { KnownBackups } from '../../backups/last.ts';
import { OWN } from '../../backups/store.ts';
import { isRetentionPending, upkeepDue } from '../../backups/upkeep.ts';
import { UPKEEP_TASKS, type UpkeepTask } from '../../backups/upkeep-state.ts';
import { recordedIn } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Watched } from '../../lib/watched.ts';
import type { Job, Kind } from './schedule.ts';

/** To the next try after a failure, in milliseconds; the first also where an operation works. */
const RETRY = { first: 5 * 60_000, longest: 60 * 60_000 };

/** In milliseconds: from one look whether Consul's data has changed to the next. */
const LOOK = 60 * 60_000;

/** So old its newest backup may be, in milliseconds, also where nothing has changed. */
const DAY = 24 * 60 * 60_000;

/**
 * The backups of what Consul alone has: within an hour of a change, and once a day. The first of
 * the live nodes by name makes them. Two that know others as live send the same, which costs
 * little.
 */
export function clusterBackups(deps: {
  node: string;
  known: () => KnownBackups | undefined;
  members: () => Promise<readonly Pick<Member, 'name' | 'state'>[]>;
  digest: (signal: AbortSignal) => Promise<string>;
  backUp: (signal: AbortSignal) => Promise<unknown>;
  retry?: typeof RETRY;
}): Kind {
  const { node, known, members, digest, backUp, retry = RETRY } = deps;
  let looked = 0;

  async function run(signal: AbortSignal): Promise<'done'> {
    const begun = Date.now();
    const live = (await members()).filter(({ state }) => state === 'alive').map(({ name }) => name);
    const { good } = known()?.last.get(OWN) ?? {};
    const isNew = good && begun - good.at < DAY && good.at <= begun;
    if (live.toSorted()[0] === node && (!isNew || good.digest !== (await digest(signal))))
      await backUp(signal);
    looked = begun;
    return 'done';
  }

  return {
    failure: "Cannot back up Consul's data",
    atOnce: 1,
    jobs: () => {
      const { every = 0, hours } = known() ?? {};
      if (every === 0) return [];
      const due = dueWithin(hours, Math.min(looked, Date.now()) + LOOK);
      return [{ key: OWN, about: {}, due, retry, run }];
    },
  };
}

/**
 * The weekly check and the daily prune of the repository. They run on the node that sent the newest
 * backup, as not every node may have access to the store. If that node is down, any other does.
 */
export function backupUpkeep(deps: {
  node: string;
  members: () => Promise<readonly Pick<Member, 'name' | 'state'>[]>;
  known: Pick<Watched<KnownBackups | undefined>, 'get' | 'changes'>;
  run: (task: UpkeepTask, signal: AbortSignal) => Promise<boolean>;
}): Kind {
  async function isLeftToAnotherNode({ last }: KnownBackups): Promise<boolean> {
    const backups = [...last.values()].flatMap(({ good }) => good ?? []);
    const sender = backups.toSorted((a, b) => a.at - b.at).at(-1)?.node;
    if (sender === deps.node) return false;
    return (await deps.members()).some(({ name, state }) => name === sender && state === 'alive');
  }

  // A run that starts from outdated state finds nothing to do. Newer state must end its back-off.
  let latest: KnownBackups | undefined;
  let version = 0;

  return {
    failure: 'Cannot check or prune the backup repository',
    atOnce: 1,
    changes: deps.known.changes,
    jobs: () => {
      const known = deps.known.get();
      if (known === undefined) return [];
      if (known !== latest) version += 1;
      latest = known;
      return UPKEEP_TASKS.map((task): Job => {
        const due = upkeepDue(task, known, Date.now());
        // An operator who changes the retention may be waiting for the space.
        const ignoresHours = !Number.isFinite(due) || (task === 'prune' && isRetentionPending(known));
        return {
          key: task,
          about: {},
          version,
          due: ignoresHours ? due : dueWithin(known.hours, due),
          retry: RETRY,
          run: async (signal) => {
            if (await isLeftToAnotherNode(known)) return 'soon';
            return (await deps.run(task, signal)) ? 'done' : 'soon';
          },
        };
      });
    },
  };
}

/** When what is due may begin. */
function dueWithin(hours: Hours | undefined, due: number): number {
  const now = Date.now();
  const opens = hours ? firstWithin(hours, Math.max(due, now)) : due;
  return opens > now ? opens : due;
}

/**
 * The backups of the apps that run here, whoever sends them: the master is there as long as the app
 * is. One after the other, so that the oldest come first.
 */
export function backups(deps: {
  node: string;
  known: () => KnownBackups | undefined;
  backUp: (app: string, signal: AbortSignal) => Promise<{ at: number }>;
  retry?: typeof RETRY;
}): Kind {
  const { node, known, backUp, retry = RETRY } = deps;
  /** Of the last backups from here, until Consul tells of them. */
  const made = new Map<string, number>();

  async function once(app: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      made.set(app, (await backUp(app, signal)).at);
      return 'done';
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      throw thrown;
    }
  }

  return {
    failure: 'Cannot back up the app',
    atOnce: 1,
    jobs: (view) => {
      const { every: usual = 0, hours, last } = known() ?? {};
      if (usual === 0) return [];
      return recordedIn(view)
        .filter(({ record }) => record.master === node)
        .flatMap(({ name: app, record }): Job[] => {
          const every = backupEvery(record, usual);
          if (every === 0) return [];
          const at = Math.max(last?.get(app)?.good?.at ?? 0, made.get(app) ?? 0);
          // A clock that was set back must not put it off.
          const due = dueWithin(hours, Math.min(at, Date.now()) + every);
          return [{ key: app, about: { app }, due, retry, run: (signal) => once(app, signal) }];
        });
    },
  };
}
