import { backupIntervalMs } from '../../app/definition/backup.ts';
import { type Hours, nextTimeWithinHours } from '../../app/hours.ts';
import { CLUSTER_APP_NAME } from '../../app/keys.ts';
import { appsOfMaster } from '../../cluster/app-queries.ts';
import type { Member } from '../../consul/members.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Watched } from '../../lib/watched.ts';
import type { JobKind, ScheduledJob } from '../job.ts';
import { appJobKey, type BackupState } from './backup-state.ts';
import { isRetentionPending, upkeepDue } from './store/upkeep.ts';
import { UPKEEP_TASKS, type UpkeepTask } from './store/upkeep-state.ts';

/** The retry delays after a failure. `first` also applies if an operation holds the lock. */
const RETRY_MS = { first: 5 * 60_000, longest: 60 * 60_000 };

/** How often to check whether Consul's data has changed. */
const CHANGE_CHECK_INTERVAL_MS = 60 * 60_000;

/** The maximum age of the newest backup of Consul's data, even if nothing has changed. */
const MAX_CLUSTER_BACKUP_AGE_MS = 24 * 60 * 60_000;

/**
 * Backs up the data that exists only in Consul, within an hour of a change and at least once a day.
 * The live node with the first name does this. If two nodes disagree on which are live, both send
 * the same data, which costs little.
 */
export function clusterBackupJobs(deps: {
  node: string;
  backupState: () => BackupState | undefined;
  members: () => Promise<readonly Pick<Member, 'name' | 'state'>[]>;
  digest: (signal: AbortSignal) => Promise<string>;
  backUp: (signal: AbortSignal) => Promise<unknown>;
}): JobKind {
  const { node, backupState, members, digest, backUp } = deps;
  let checkedAt = 0;

  async function run(signal: AbortSignal): Promise<'done'> {
    const startedAt = Date.now();
    const live = (await members()).filter(({ state }) => state === 'alive').map(({ name }) => name);
    const { good } = backupState()?.last.get(CLUSTER_APP_NAME) ?? {};
    const isRecent = good && startedAt - good.at < MAX_CLUSTER_BACKUP_AGE_MS && good.at <= startedAt;
    if (live.toSorted()[0] === node && (!isRecent || good.digest !== (await digest(signal))))
      await backUp(signal);
    checkedAt = startedAt;
    return 'done';
  }

  return {
    name: 'Consul backup',
    hasOwnProblem: true,
    failure: "Cannot back up Consul's data",
    concurrency: 1,
    jobs: () => {
      const { every = 0, hours } = backupState() ?? {};
      if (every === 0) return [];
      const due = dueWithin(hours, Math.min(checkedAt, Date.now()) + CHANGE_CHECK_INTERVAL_MS);
      return [{ key: CLUSTER_APP_NAME, subject: {}, due, retry: RETRY_MS, run }];
    },
  };
}

/**
 * Runs the weekly check and the daily prune of the repository. They run on the node that sent the
 * newest backup, because not every node may have access to the store. If that node is down, any
 * other node runs them.
 */
export function backupUpkeepJobs(deps: {
  node: string;
  members: () => Promise<readonly Pick<Member, 'name' | 'state'>[]>;
  backupState: Pick<Watched<BackupState | undefined>, 'get' | 'changes'>;
  run: (task: UpkeepTask, signal: AbortSignal) => Promise<boolean>;
}): JobKind {
  async function isLeftToAnotherNode({ last }: BackupState): Promise<boolean> {
    const backups = [...last.values()].flatMap(({ good }) => good ?? []);
    const sender = backups.toSorted((a, b) => a.at - b.at).at(-1)?.node;
    if (sender === deps.node) return false;
    return (await deps.members()).some(({ name, state }) => name === sender && state === 'alive');
  }

  // A run that starts from outdated state finds nothing to do. Newer state must end its back-off.
  let latest: BackupState | undefined;
  let version = 0;

  return {
    name: 'backup store upkeep',
    hasOwnProblem: true,
    failure: 'Cannot check or prune the backup repository',
    concurrency: 1,
    changes: deps.backupState.changes,
    jobs: () => {
      const backupState = deps.backupState.get();
      if (backupState === undefined) return [];
      if (backupState !== latest) version += 1;
      latest = backupState;
      return UPKEEP_TASKS.map((task): ScheduledJob => {
        const due = upkeepDue(task, backupState, Date.now());
        // An operator who changes the retention may be waiting for the space.
        const ignoresHours = !Number.isFinite(due) || (task === 'prune' && isRetentionPending(backupState));
        return {
          key: task,
          subject: {},
          version,
          due: ignoresHours ? due : dueWithin(backupState.hours, due),
          retry: RETRY_MS,
          run: async (signal) => {
            if (await isLeftToAnotherNode(backupState)) return 'soon';
            return (await deps.run(task, signal)) ? 'done' : 'soon';
          },
        };
      });
    },
  };
}

/** Returns the earliest time within `hours` at which a job that is due at `due` may start. */
function dueWithin(hours: Hours | undefined, due: number): number {
  const now = Date.now();
  const opens = hours ? nextTimeWithinHours(hours, Math.max(due, now)) : due;
  return opens > now ? opens : due;
}

/**
 * Backs up the apps whose master is this node. The master schedules a backup even if another node
 * sends it, because the master is up whenever the app is. Backups run one at a time, starting with
 * the app that has waited longest.
 */
export function backupJobs(deps: {
  node: string;
  backupState: () => BackupState | undefined;
  backUp: (app: string, signal: AbortSignal) => Promise<{ at: number }>;
  retry?: typeof RETRY_MS;
}): JobKind {
  const { node, backupState, backUp, retry = RETRY_MS } = deps;
  /**
   * The times of the latest backups started here. They bridge the delay until Consul reports them.
   * The keys are those of the jobs.
   */
  const backedUpAt = new Map<string, number>();

  async function backUpApp(app: string, key: string, signal: AbortSignal): Promise<'done' | 'soon'> {
    try {
      backedUpAt.set(key, (await backUp(app, signal)).at);
      return 'done';
    } catch (thrown) {
      if (asCoveyError(thrown).code === 'locked') return 'soon';
      throw thrown;
    }
  }

  return {
    name: 'app backup',
    hasOwnProblem: true,
    failure: 'Cannot back up the app',
    concurrency: 1,
    jobs: (view) => {
      const { every: defaultIntervalMs = 0, hours, last } = backupState() ?? {};
      if (defaultIntervalMs === 0) return [];
      return appsOfMaster(node, view)
        .filter(({ record }) => !record.importing)
        .flatMap(({ name: app, record }): ScheduledJob[] => {
          const every = backupIntervalMs(record, defaultIntervalMs);
          if (every === 0) return [];
          const key = appJobKey(app, record);
          const at = Math.max(last?.get(app)?.good?.at ?? 0, backedUpAt.get(key) ?? 0);
          // A clock that was set back must not postpone the backup.
          const due = dueWithin(hours, Math.min(at, Date.now()) + every);
          return [{ key, subject: { app }, due, retry, run: (signal) => backUpApp(app, key, signal) }];
        });
    },
  };
}
