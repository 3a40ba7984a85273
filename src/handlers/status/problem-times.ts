import { type Problem, problemKey } from '../../lib/problem.ts';

/** How long a resolved problem stays listed. */
const RESOLVED_RETENTION_MS = 60 * 60_000;

/**
 * A problem that lasts less than this is transient, as in every deploy, and is not listed as
 * resolved. A problem that returns within this time is treated as uninterrupted.
 */
const TRANSIENT_MS = 60_000;

/** A lost node causes a problem for each of its apps. */
const MAX_RESOLVED = 50;

/** A problem with its latest message. Times are Unix milliseconds. */
interface TimedProblem {
  problem: Problem;
  since: number;
  /** 0 while the problem lasts. */
  until: number;
  /** The problem already existed when this peer started, so it may be older than `since`. */
  orEarlier: boolean;
}

/** Records when problems and notices start and end. It identifies them by `problemKey`. */
export interface ProblemTimes {
  /**
   * Records the complete list of current problems and notices. Returns the current problems,
   * followed by the recently resolved ones, newest first. The result contains no notices.
   */
  update(current: readonly Problem[]): TimedProblem[];
  /** Returns when a current problem or notice started, or 0 if `update` has not received it. */
  since(problem: Problem): number;
  /**
   * Returns the problems to send as cluster events: those that are not transient. That includes
   * the ones found at this peer's start, which a reboot may have caused. A resolved problem is
   * included until it can no longer return as the same one.
   */
  lasting(): Problem[];
}

export function createProblemTimes(now: () => number = Date.now): ProblemTimes {
  const tracked = new Map<string, TimedProblem>();
  let isFirst = true;

  const trackedErrors = () => [...tracked.values()].filter(({ problem }) => problem.severity === 'error');

  function listed(): TimedProblem[] {
    const errors = trackedErrors();
    const resolved = errors.filter(({ since, until }) => until - since >= TRANSIENT_MS);
    return [
      ...errors.filter(({ until }) => until === 0),
      ...resolved.toSorted((a, b) => b.until - a.until).slice(0, MAX_RESOLVED),
    ];
  }

  return {
    update: (current) => {
      const at = now();
      const present = new Map(current.map((problem) => [problemKey(problem), problem]));
      for (const [key, problem] of present) {
        const previous = tracked.get(key);
        const start = previous && mayContinue(previous, at) ? previous : { since: at, orEarlier: isFirst };
        tracked.set(key, { ...start, problem, until: 0 });
      }
      isFirst = false;
      for (const [key, timed] of tracked) {
        const { since, until } = timed;
        const retention = until - since < TRANSIENT_MS ? TRANSIENT_MS : RESOLVED_RETENTION_MS;
        if (until === 0 && !present.has(key)) tracked.set(key, { ...timed, until: at });
        else if (until > 0 && at - until > retention) tracked.delete(key);
      }
      return listed();
    },
    since: (problem) => {
      const timed = tracked.get(problemKey(problem));
      return timed?.until === 0 ? timed.since : 0;
    },
    lasting: () => {
      const at = now();
      return trackedErrors()
        .filter((timed) => mayContinue(timed, at))
        .filter(({ since, until }) => (until || at) - since >= TRANSIENT_MS)
        .map(({ problem }) => problem);
    },
  };
}

const mayContinue = ({ until }: TimedProblem, now: number): boolean =>
  until === 0 || now - until < TRANSIENT_MS;
