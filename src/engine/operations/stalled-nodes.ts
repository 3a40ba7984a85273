import { failoverLimits } from '../../app/definition/takeover.ts';
import { automaticFailoverOf } from '../../app/protection-goal.ts';
import type { AppRecord } from '../../app/record.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { STALL_HINT, STALL_LIMIT_MS } from '../../lib/stalls.ts';
import type { ReportStepProgress } from '../actions/action.ts';
import type { Step } from '../plan.ts';
import type { Performer } from '../runner.ts';

/**
 * How long a machine may be unreachable if waiting for it keeps the app down. A new master that is cut
 * off has stopped its containers by then. See `UncommittedGuard`.
 */
const URGENT_LIMIT_MS = 10_000;

const PROBE_INTERVAL_MS = 1_000;

/** A busy peer needs longer to respond than its kernel. */
const PEER_PROBE_INTERVAL_MS = 5_000;

interface Probe {
  /** Resolves within `intervalMs`. */
  responds(): Promise<boolean>;
  intervalMs: number;
  /** The node is lost if all probes fail for this long. */
  limitMs: number;
}

export interface StalledNodeDeps {
  /** The name of this node. */
  node: string;
  /** Returns the app's current record, if it has one. */
  record(): AppRecord | undefined;
  /** Returns the names of the members that are alive. */
  liveNodes(): Promise<readonly string[]>;
  /** Returns whether a node's kernel responds, within `PROBE_INTERVAL_MS`. Never throws. */
  isReachable(node: string): Promise<boolean>;
  /** Returns whether a node's peer responds to a call in time. Never throws. */
  isPeerResponding(node: string, timeoutMs: number, signal: AbortSignal): Promise<boolean>;
  time?: Clock;
}

/**
 * Decides how long the steps of one operation wait for a node that does not respond.
 *
 * A paused machine looks the same as a dead one. A step therefore waits for `STALL_LIMIT_MS`, unless
 * the wait keeps the app down: the app is stopped on another node, or it could fail over. A machine whose
 * kernel responds gets the full time, because an undo would have to wait for its peer too.
 */
export function waitingForStalledNodes(deps: StalledNodeDeps, performer: Performer): Performer {
  const { time = systemClock } = deps;
  // Without the list, no step is repeated, and each reports its own error.
  const liveAtStart = deps.liveNodes().catch((): readonly string[] => []);
  const lost = new Set<string>();
  /** The node on which this operation holds the app's requests or has stopped it. */
  let downOn: string | undefined;

  /** Returns how long to wait for a node's machine during a step before the commit. */
  function limitOf(node: string): number {
    if (downOn !== undefined && downOn !== node) return URGENT_LIMIT_MS;
    const record = deps.record();
    const failover = record?.master === node && failoverLimits({ takeover: automaticFailoverOf(record) });
    return failover ? Math.min(STALL_LIMIT_MS, Math.max(URGENT_LIMIT_MS, failover.after)) : STALL_LIMIT_MS;
  }

  /** Returns the error for a node that keeps failing a probe, or undefined once `signal` aborts. */
  async function waitUntilLost(
    node: string,
    { responds, intervalMs, limitMs }: Probe,
    { signal, report }: { signal: AbortSignal; report: ReportStepProgress },
  ): Promise<CoveyError | undefined> {
    // Count probes instead of time, because this machine may be the one that is paused.
    let failures = 0;
    await time.sleep(intervalMs, signal);
    while (!signal.aborted) {
      const [hasResponded] = await Promise.all([responds(), time.sleep(intervalMs, signal)]);
      if (signal.aborted) break;
      failures = hasResponded ? 0 : failures + 1;
      if (failures === 2) report(`waiting for ${node}, which does not respond`);
      if (failures * intervalMs < limitMs) continue;
      lost.add(node);
      const message = `${node} did not respond for ${limitMs / 1000} s.`;
      return new CoveyError('unavailable', message, { hint: STALL_HINT, reason: 'no-response' });
    }
    return undefined;
  }

  /** Runs `work`, and aborts it if one of the nodes is lost. */
  async function whileReachable(
    nodes: readonly string[],
    limitOfNode: (node: string) => number,
    { signal, report }: { signal: AbortSignal; report: ReportStepProgress },
    work: (signal: AbortSignal) => Promise<unknown>,
  ): Promise<unknown> {
    const gaveUp = new AbortController();
    const finished = new AbortController();
    const options = { signal: finished.signal, report };
    for (const node of nodes.filter((each) => each !== deps.node)) {
      const probes: Probe[] = [
        { responds: () => deps.isReachable(node), intervalMs: PROBE_INTERVAL_MS, limitMs: limitOfNode(node) },
        {
          responds: () => deps.isPeerResponding(node, PEER_PROBE_INTERVAL_MS, finished.signal),
          intervalMs: PEER_PROBE_INTERVAL_MS,
          limitMs: STALL_LIMIT_MS,
        },
      ];
      for (const probe of probes)
        void waitUntilLost(node, probe, options).then((error) => error && gaveUp.abort(error));
    }
    try {
      return await work(AbortSignal.any([signal, gaveUp.signal]));
    } finally {
      finished.abort();
    }
  }

  /** Repeats a step that could not connect to a node. Steps are idempotent. */
  async function runUntilConnected(step: Step, options: Parameters<Performer['run']>[1]): Promise<unknown> {
    const { signal } = options;
    let firstFailureAt: number | undefined;
    for (;;) {
      try {
        return await performer.run(step, options);
      } catch (thrown) {
        if (signal.aborted || asCoveyError(thrown).reason !== 'no-response') throw thrown;
        firstFailureAt ??= time.now();
        const live = await liveAtStart;
        const mayReturn = nodesOf(step).every((node) => live.includes(node) && !lost.has(node));
        if (!mayReturn || time.now() - firstFailureAt >= STALL_LIMIT_MS) throw thrown;
        await time.sleep(PROBE_INTERVAL_MS, signal);
        signal.throwIfAborted();
      }
    }
  }

  // Recovery retries undos and the steps after the commit, so they need not keep the app locked.
  const urgent = () => URGENT_LIMIT_MS;
  return {
    run: (step, options) => {
      const { action, node, afterCommit } = step;
      if (afterCommit)
        return whileReachable(nodesOf(step), urgent, options, (signal) =>
          performer.run(step, { ...options, signal }),
        );
      const stopsApp =
        action.kind === 'stop' && action.services === undefined && action.partial?.services.length !== 0;
      if (action.kind === 'drain' || stopsApp) downOn ??= node;
      return whileReachable(nodesOf(step), limitOf, options, (signal) =>
        runUntilConnected(step, { ...options, signal }),
      );
    },
    undo: (step, result, options) =>
      whileReachable([step.node], urgent, options, (signal) =>
        performer.undo(step, result, { ...options, signal }).catch((thrown: unknown) => {
          // The app is down while a later step of the undo waits for the same node.
          if (asCoveyError(thrown).reason === 'no-response') lost.add(step.node);
          throw thrown;
        }),
      ),
  };
}

/** Returns the nodes that a step needs. */
const nodesOf = ({ node, action }: Step): string[] => (action.kind === 'send' ? [node, action.to] : [node]);
