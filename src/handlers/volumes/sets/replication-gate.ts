import { APP_PREFIX, lockKey } from '../../../app/keys.ts';
import { parseRecord } from '../../../app/record.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Fences } from '../../../engine/guards/fences.ts';
import { type JournalEntry, readJournal, startedStepsOf, unfinishedSteps } from '../../../engine/journal.ts';
import type { Action } from '../../../engine/plan.ts';
import type { LeaseKeeper } from '../../../lease/keeper.ts';
import { asCoveyError } from '../../../lib/errors.ts';

/** The steps during which the recorded release keeps running on its own data. */
const PREPARATORY_STEPS: ReadonlySet<Action['kind']> = new Set([
  'admit',
  'build',
  'certificates',
  'check',
  'command',
  'compare',
  'create',
  'expect',
  'fetch',
  'image-volumes',
  'inspect',
  'keep',
  'prepare',
  'retain',
  'send',
  'survey',
] as const);

export interface ReplicationGate {
  /**
   * Returns whether the live volumes on this node are the app's data. That is also the case while an
   * operation holds the lock and is still preparing, such as during a build. From its first change until
   * the commit, the data may be undone and must not be replicated. While Consul is unavailable, its last
   * positive response applies if the app `needsNoConsul`.
   * Errors: those of `Kv`, and `invalid` for an unreadable record or journal.
   */
  isOpen(app: string, signal: AbortSignal): Promise<boolean>;
  /** Whether Consul has allowed the replication, and no operation has run a step here since. */
  isSettled(app: string): boolean;
  /** Whether the app `isSettled` and its lease is valid. */
  needsNoConsul(app: string): boolean;
}

interface ReplicationGateDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  fences: Pick<Fences, 'passCount'>;
  lease: Pick<LeaseKeeper, 'covers' | 'forbids'>;
  /** See `Memory.consulHasLeader`. */
  consulHasLeader(): boolean | undefined;
}

export function createReplicationGate(deps: ReplicationGateDeps): ReplicationGate {
  const { fences, lease } = deps;
  /** For each app, its `passCount` before the last positive response. */
  const settledAt = new Map<string, number>();
  const isSettled = (app: string) => settledAt.get(app) === fences.passCount(app);
  const needsNoConsul = (app: string) => isSettled(app) && lease.covers(app) && !lease.forbids(app);
  return {
    isSettled,
    needsNoConsul,
    isOpen: async (app, signal) => {
      // Without a leader, each read would wait for its timeout.
      if (deps.consulHasLeader() === false && needsNoConsul(app)) return true;
      const passCount = fences.passCount(app);
      try {
        const isOpen = await isOpenInConsul(deps, app, signal);
        if (isOpen) settledAt.set(app, passCount);
        else settledAt.delete(app);
        return isOpen;
      } catch (thrown) {
        if (asCoveyError(thrown).code === 'unavailable' && needsNoConsul(app)) return true;
        throw thrown;
      }
    },
  };
}

async function isOpenInConsul(
  { node, kv }: { node: string; kv: Pick<Kv, 'get'> },
  app: string,
  signal: AbortSignal,
): Promise<boolean> {
  const read = (key: string) => kv.get(key, { consistent: true, signal });
  const isLocked = (await read(lockKey(app)))?.session !== undefined;
  const journal = (await readJournal(kv, app, signal))?.entry;
  if (journal && (isLocked ? isChangingApp(journal) : awaitsUndoOn(node, journal))) return false;
  const entry = await read(`${APP_PREFIX}${app}`);
  return entry !== undefined && parseRecord(app, entry.value).master === node;
}

/** An interrupted operation holds no lock until its recovery, which then reverts the data. */
const awaitsUndoOn = (node: string, entry: JournalEntry): boolean =>
  !entry.committed &&
  startedStepsOf(entry).some(({ step }) => step.node === node && !PREPARATORY_STEPS.has(step.action.kind));

function isChangingApp(entry: JournalEntry): boolean {
  // A promotion would make older data the newest set.
  if (entry.committed) return unfinishedSteps(entry).some(({ action }) => action.kind === 'promote');
  return startedStepsOf(entry).some(({ step }) => !PREPARATORY_STEPS.has(step.action.kind));
}
