import { formatDuration } from '../lib/durations.ts';
import { HEAD_START, SILENT_AFTER, UNGUARDED_AFTER } from './bounds.ts';

/** What a slave knows of an app's master when it may take over. Spans are in milliseconds. */
export interface Situation {
  master: string;
  after: number;
  maxAge: number;
  /** Consul answers here, so what it says of the master is new. */
  consulAnswers: boolean;
  /** As Consul says; undefined: it knows no such node. */
  state: 'alive' | 'failed' | 'left' | undefined;
  /** Other live nodes whose peers reach the master's, and this one. */
  reachedBy: readonly string[];
  /** The master's lease; undefined: there is none, or it can't be read. */
  lease:
    | {
        covers: boolean;
        guarded: boolean;
        /** Since this node saw it change; since it saw it first, where it never changed. */
        silentFor: number;
        hasChanged: boolean;
        /** From its last change, as seen here, to the latest sign of life of the master. */
        seenAfter: number;
      }
    | undefined;
  /** A node that can't be asked, on which something is neither undone nor recorded. */
  unfinishedOn: string | undefined;
  /** How old what is here of each is; null: nothing. Unknown: only a wrong clock could tell. */
  volumes: readonly { volume: string; age: number | null | 'unknown' }[];
}

/** `wait`: the master is not lost, or not for long enough. `refuse`: only people can decide. */
export type Decision = { verdict: 'take over' } | { verdict: 'wait' | 'refuse'; why: string };

/**
 * Whether the slave begins to take over. Its step `fence` waits until the lease has been silent for
 * the whole time, and asks Consul's leader.
 */
export function decide(situation: Situation): Decision {
  const { master, after, state, lease, reachedBy, unfinishedOn } = situation;
  if (!situation.consulAnswers) return wait('Consul is unreachable');
  if (state === undefined) return wait(`${master} is not a Consul member`);
  if (state === 'alive') return wait(`${master} is alive`);
  if (state === 'left') return refuse(`${master} was removed from the cluster deliberately`);
  if (reachedBy.length > 0)
    return wait(`${reachedBy.join(', ')} can still reach ${master}, although Consul reports it as failed`);
  if (lease === undefined)
    return refuse(`${master} has no lease, so it might not stop the app when it is cut off`);
  if (!lease.covers) return refuse(`the lease of ${master} does not cover the app`);
  if (!lease.guarded)
    return refuse(`the peer of ${master} was stopped deliberately, so the app may still be running there`);
  if (!lease.hasChanged)
    return refuse(
      `this node has not seen ${master} renew its lease: this node's peer started after the last renewal`,
    );
  if (lease.seenAfter > UNGUARDED_AFTER)
    return refuse(
      `${master} was still alive ${formatDuration(lease.seenAfter)} after its last lease renewal, ` +
        'so only its peer may have failed and the app may still be running there',
    );
  if (unfinishedOn !== undefined)
    return refuse(`an unfinished operation has run steps on ${unfinishedOn}, which is unreachable`);
  const old = tooOld(situation);
  if (old.length > 0) return refuse(old.join('; '));
  if (lease.silentFor < after - HEAD_START)
    return wait(
      `${master} has been unreachable for ${formatDuration(lease.silentFor)} of the required ${formatDuration(after)}`,
    );
  return { verdict: 'take over' };
}

/** Why the slave would not take over if the master were lost, but for reasons of time. */
export function hindrance(situation: Situation): string | undefined {
  const { state, after, lease } = situation;
  if (state !== 'alive') return reasonOf(decide(situation));
  if (lease?.covers && lease.guarded && isAbandoned(lease))
    return `${situation.master} is alive, but does not renew its lease`;
  const ready = lease && { ...lease, hasChanged: true, seenAfter: 0, silentFor: after };
  return reasonOf(
    decide({ ...situation, consulAnswers: true, state: 'failed', reachedBy: [], lease: ready }),
  );
}

const reasonOf = (decision: Decision) => (decision.verdict === 'refuse' ? decision.why : undefined);

/** Silent for so long that its holder, if it is there, has lost its peer. */
const isAbandoned = ({ silentFor }: { silentFor: number }) => silentFor > SILENT_AFTER + UNGUARDED_AFTER;

/** The replicas that are missing or too old, one line each. */
function tooOld({ volumes, maxAge }: Pick<Situation, 'volumes' | 'maxAge'>): string[] {
  return volumes.flatMap(({ volume, age }) => {
    if (age === null) return [`volume ${volume} has no replica`];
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

const wait = (why: string): Decision => ({ verdict: 'wait', why });
const refuse = (why: string): Decision => ({ verdict: 'refuse', why });
