import type { ReplicationGroup } from '../sets/members.ts';

/** A round after which the slave has everything that the app had written at its start. */
export interface CompletedRound {
  /** The length of the streams. It is 0 if the slave already had that state. */
  bytes: number;
}

/** A reason to replicate an app's snapshot set before its interval has passed. */
export interface RoundDemand {
  /** Returns when it needs the next round, in Unix milliseconds, or Infinity. It is 0 while responses wait. */
  dueAt(group: ReplicationGroup): number;
  /**
   * Is called when any round of the app starts. Returns the function to call at its end, with null if
   * the round has failed, was paused, or has sent an earlier state. That function never throws.
   */
  begin(group: ReplicationGroup): (round: CompletedRound | null) => Promise<void> | void;
}
