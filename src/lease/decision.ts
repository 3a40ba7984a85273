import { formatDuration } from '../lib/durations.ts';
import {
  BROKEN_MASTER_DELAY_MS,
  FAILOVER_HEAD_START_MS,
  LEASE_OVERDUE_AFTER_MS,
  LEASE_UNGUARDED_AFTER_MS,
  STOPPED_DOCKER_DELAY_MS,
} from './timing.ts';

/** The facts from which a slave decides on an automatic failover. Durations are in milliseconds. */
export interface FailoverSituation {
  master: string;
  after: number;
  maxAge: number;
  /** Whether this node can reach Consul, so that `state` is current. */
  isConsulReachable: boolean;
  /** The master's state in Consul, or undefined if it is not a member. */
  state: 'alive' | 'failed' | 'left' | undefined;
  /** The live nodes, including this one, whose peers can reach the master's peer. */
  reachedBy: readonly string[];
  /** The master's lease, or undefined if it is missing or unreadable. */
  lease:
    | {
        covers: boolean;
        guarded: boolean;
        /** The watchdog on the master freezes the app even if the peer does not. */
        watched?: boolean;
        /** The master has stopped the app for the slave to take over. Without `guarded`, Docker was stopped. */
        released?: boolean;
        /** How long the master may run the app after a renewal. The record may have a shorter `after` by now. */
        termMs?: number;
        /**
         * The time since this node saw the last renewal, or since it first saw the lease if there
         * was none.
         */
        silentFor: number;
        hasChanged: boolean;
        /** This node has seen the lease being created or restored, and no renewal since. */
        isNew?: boolean;
        /** The time from the last observed renewal to the master's latest sign of life. */
        seenAfter: number;
      }
    | undefined;
  /** A node on which an unfinished operation has started a copy of the app that nothing would stop. */
  unfinishedOn: string | undefined;
  /** An unfinished operation may have left this node with the data of another release. */
  mayHaveWrongData?: boolean;
  /** The app has durable writes, and its master does not promise that this node has them. */
  lacksPromise?: boolean;
  /** The app is stopped, and a replica is from before the stop. */
  missesStop?: boolean;
  /** The files that an unconverted app has written into its release directory. */
  unprotectedWrites?: readonly string[];
  /**
   * The age of each volume's replica on this node at the master's last renewal, after which the app
   * has stopped writing. It is null if there is no replica, and `unknown` if it could only be derived
   * from a wrong clock.
   */
  volumes: readonly { volume: string; age: number | null | 'unknown'; isDamaged?: boolean }[];
}

export const UNPROMISED_REPLICA =
  'the app has durable writes, and its replica may lack some that were confirmed';

/** `wait`: the master is not lost, or not for long enough. `refuse`: an operator must decide. */
export type FailoverDecision = { verdict: 'take over' } | { verdict: 'wait' | 'refuse'; why: string };

/**
 * Decides whether the slave starts a failover. The operation's `fence` step then waits until the
 * lease has gone unrenewed for the full delay, and confirms that with Consul's leader.
 */
export function decideFailover(situation: FailoverSituation): FailoverDecision {
  const { master, state, lease, reachedBy, unfinishedOn } = situation;
  const delay = failoverDelayMs(situation);
  const isDue = lease !== undefined && lease.silentFor >= delay - FAILOVER_HEAD_START_MS;
  // The app is stopped or frozen, or soon will be, even though its master responds.
  const isStopped = lease?.released || (lease?.watched && lease.guarded && isDue);
  if (!situation.isConsulReachable) return wait('Consul is unreachable');
  if (state === undefined) return wait(`${master} is not a Consul member`);
  if (state === 'alive' && !isStopped) return wait(`${master} is alive`);
  if (state === 'left') return refuse(`${master} was removed from the cluster deliberately`);
  if (reachedBy.length > 0 && !isStopped)
    return wait(`${reachedBy.join(', ')} can still reach ${master}, although Consul reports it as failed`);
  if (lease === undefined)
    return refuse(`${master} has no lease, so it might not stop the app when it is cut off`);
  if (!lease.covers) return refuse(`the lease of ${master} does not cover the app`);
  if (!lease.guarded && !lease.released)
    return refuse(`the peer of ${master} was stopped deliberately, so the app may still be running there`);
  if (lease.isNew) return refuse(`the lease of ${master} is new and has not been renewed yet`);
  if (!lease.hasChanged)
    return refuse(`this node has not seen ${master} renew its lease: its own peer has started since`);
  if (lease.seenAfter > LEASE_UNGUARDED_AFTER_MS && !lease.watched && !lease.released)
    return refuse(
      `${master} was still alive ${formatDuration(lease.seenAfter)} after its last lease renewal, ` +
        'so only its peer may have failed and the app may still be running there',
    );
  if (unfinishedOn !== undefined)
    return refuse(`an unfinished operation may have left the app running on ${unfinishedOn}`);
  if (situation.mayHaveWrongData)
    return refuse("an unfinished operation may have left a replica that does not match the app's release");
  if (situation.unprotectedWrites?.length)
    return refuse(`only ${master} has the data in ${situation.unprotectedWrites.join(', ')}`);
  const problems = replicaProblems(situation);
  if (problems.length > 0) return refuse(problems.join('; '));
  if (situation.lacksPromise) return refuse(UNPROMISED_REPLICA);
  if (situation.missesStop) return refuse('the app is stopped, and its replica is from before the stop');
  if (!isDue)
    return wait(
      `${master} has been unreachable for ${formatDuration(lease.silentFor)} of the required ${formatDuration(delay)}`,
    );
  return { verdict: 'take over' };
}

/** Whether the master's machine has shown a sign of life since it should have stopped the app. */
export const doesMasterRespond = ({ state, reachedBy, lease }: FailoverSituation): boolean =>
  state === 'alive' || reachedBy.length > 0 || (lease?.seenAfter ?? 0) > LEASE_UNGUARDED_AFTER_MS;

/** Returns the time from the master's last renewal until the slave may start the app. */
export function failoverDelayMs(situation: FailoverSituation): number {
  const { after, lease } = situation;
  if (lease?.released) return lease.guarded ? 0 : Math.max(after, STOPPED_DOCKER_DELAY_MS);
  return Math.max(after, lease?.termMs ?? 0, doesMasterRespond(situation) ? BROKEN_MASTER_DELAY_MS : 0);
}

/** Returns why the slave would not take over if the master were lost, apart from waiting times. */
export function failoverObstacle(situation: FailoverSituation): string | undefined {
  const { state, after, lease } = situation;
  if (state !== 'alive') return reasonOf(decideFailover(situation));
  if (lease?.covers && lease.guarded && !lease.watched && isAbandoned(lease))
    return `${situation.master} is alive, but does not renew its lease`;
  const silentFor = Math.max(after, lease?.termMs ?? 0);
  const expiredLease = lease && { ...lease, hasChanged: true, seenAfter: 0, silentFor };
  return reasonOf(
    decideFailover({
      ...situation,
      isConsulReachable: true,
      state: 'failed',
      reachedBy: [],
      lease: expiredLease,
    }),
  );
}

const reasonOf = (decision: FailoverDecision) => (decision.verdict === 'refuse' ? decision.why : undefined);

/** Whether the lease has gone unrenewed for so long that a live holder must have lost its peer. */
const isAbandoned = ({ silentFor }: { silentFor: number }) =>
  silentFor > LEASE_OVERDUE_AFTER_MS + LEASE_UNGUARDED_AFTER_MS;

/** Returns one message for each replica that is missing, damaged or too old. */
function replicaProblems({ volumes, maxAge }: Pick<FailoverSituation, 'volumes' | 'maxAge'>): string[] {
  return volumes.flatMap(({ volume, age, isDamaged }) => {
    if (age === null) return [`volume ${volume} has no replica`];
    if (isDamaged) return [`the replica of volume ${volume} is damaged`];
    if (age === 'unknown')
      return [
        `the age of the replica of volume ${volume} is unknown: a clock was wrong, ` +
          'or the volume has not been replicated yet',
      ];
    if (age <= maxAge) return [];
    return [
      `the replica of volume ${volume} is ${formatDuration(age)} old, ` +
        `and the limit is ${formatDuration(maxAge)}`,
    ];
  });
}

const wait = (why: string): FailoverDecision => ({ verdict: 'wait', why });
const refuse = (why: string): FailoverDecision => ({ verdict: 'refuse', why });
