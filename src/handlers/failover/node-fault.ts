import type { Engine } from '../../docker/engine.ts';
import type { Clock } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { StoreCondition } from '../../volumes/store-probe.ts';

/** Why this node cannot run apps although its peer works. */
export interface NodeFault {
  /** `space` is a full store. Such a node still accepts commands, which are needed to free space. */
  part: 'docker' | 'store' | 'space';
  cause: string;
  /** A reading of the clock. */
  since: number;
  isStoreHanging?: boolean;
}

const CHECK_INTERVAL_MS = 2_000;

/**
 * Docker or the store is stuck after 30 s, and only slow before. Checks are counted instead of seconds,
 * so that an overloaded or paused machine has more time.
 */
const CHECKS_UNTIL_STUCK = 15;

/** A Docker that has crashed is not just slow. It only gets the time for a restart. */
const CHECKS_AFTER_CRASH = 6;

/** A store is often full only until BTRFS has freed the space of deleted files. */
const CHECKS_UNTIL_FULL = 10;

const STORE_FAILURES: Partial<Record<StoreCondition, string>> = {
  'read-only': 'the volume store is read-only',
  'io-errors': 'the volume store has I/O errors',
};

interface NodeFaultDeps {
  docker: Pick<Engine, 'ping'>;
  /** Returns why Docker is not running, if systemd has reported that. */
  dockerState(): 'stopped' | 'crashed' | undefined;
  /** See `createStoreProbe`. */
  probeStore(): StoreCondition;
  isStoreFull(): boolean;
  /** Is called with the first result, and after each change. */
  onChange(fault: NodeFault | undefined): void;
  time: Clock;
  logger: Pick<Logger, 'error' | 'info'>;
}

/** The consecutive checks that have failed, and the time of the last one that has passed. */
type Streak = { checks: number; since: number };

/** Checks Docker and the volume store until the signal aborts. It waits for neither of them. */
export async function watchNodeFault(deps: NodeFaultDeps, signal: AbortSignal): Promise<void> {
  const { time, logger } = deps;
  const noStreak = (): Streak => ({ checks: 0, since: time.now() });
  const extend = (streak: Streak, hasFailed: boolean): Streak =>
    hasFailed ? { ...streak, checks: streak.checks + 1 } : noStreak();
  let docker = noStreak();
  let stalled = noStreak();
  let full = noStreak();
  let dockerError: string | undefined;
  let isPinging = false;
  let last: NodeFault | undefined | null = null;

  async function ping(): Promise<void> {
    isPinging = true;
    try {
      await deps.docker.ping({ signal });
      docker = noStreak();
      dockerError = undefined;
    } catch (thrown) {
      dockerError = asCoveyError(thrown).message;
    }
    isPinging = false;
  }

  function findFault(store: StoreCondition): NodeFault | undefined {
    const isStoreHanging = stalled.checks >= CHECKS_UNTIL_STUCK;
    if (docker.checks >= (deps.dockerState() === 'crashed' ? CHECKS_AFTER_CRASH : CHECKS_UNTIL_STUCK))
      return { part: 'docker', cause: 'Docker is not responding', since: docker.since, isStoreHanging };
    if (isStoreHanging)
      return {
        part: 'store',
        cause: 'writes to the volume store hang',
        since: stalled.since,
        isStoreHanging,
      };
    const cause = STORE_FAILURES[store];
    if (cause) return { part: 'store', cause, since: last?.part === 'store' ? last.since : time.now() };
    if (full.checks >= CHECKS_UNTIL_FULL)
      return { part: 'space', cause: 'the volume store is full', since: full.since };
    return undefined;
  }

  const check = () => {
    const store = deps.probeStore();
    stalled = extend(stalled, store === 'stalled');
    full = extend(full, deps.isStoreFull());
    if (deps.dockerState() === 'stopped') docker = noStreak();
    const fault = findFault(store);
    if (last === null || fault?.cause !== last?.cause || fault?.isStoreHanging !== last?.isStoreHanging) {
      if (fault) logger.error({ reason: dockerError }, `This node cannot run apps: ${fault.cause}`);
      else if (last) logger.info('This node can run apps again');
      deps.onChange(fault);
    }
    last = fault;
    // A response resets the streak.
    docker = extend(docker, true);
    if (!isPinging) void ping();
  };
  await poll(check, { intervalMs: CHECK_INTERVAL_MS, clock: time }, signal);
}
