import type { Upstream } from '../../app/entrances/upstreams.ts';
import type { Hold } from '../../app/hold.ts';
import type { Mandate } from '../../volumes/transfer/send.ts';
import type { StepResults } from '../results.ts';

/** Reports the progress of a running step. `percent` is absent or -1 if it is unknown. */
export type ReportStepProgress = (detail: string, percent?: number) => void;

export interface ActionOptions {
  signal: AbortSignal;
  report: ReportStepProgress;
  /** The operation that the step belongs to. Another node requires it before it accepts data. */
  mandate: Mandate;
}

/** Specifies a hold. Requests are held on `node` instead of being served on `from`. */
export interface HoldRequest extends Pick<Hold, 'node' | 'from' | 'longer' | 'next'> {
  /** `next` has links that no record has, so their targets' nodes must apply the hold too. */
  hasNewLinks?: boolean | undefined;
  /** Also extend the hold by the time that the app usually needs to start. */
  isAdaptive?: boolean | undefined;
  /** The app serves no requests. The hold only lets its containers reach the sites in `next`. */
  isDown?: boolean | undefined;
  /** The other nodes have routed the app's requests to another node than `node` so far. */
  changesMaster?: boolean | undefined;
}

/** The dependencies of the steps that run on the coordinator. The operation's app is locked. */
export interface CoordinatorDeps {
  hold(request: HoldRequest, signal: AbortSignal): Promise<void>;
  /** Returns the result of the step `baseline` on a node. */
  measureBaseline(
    node: string,
    target: { project: string; sites: Upstream[] },
    signal: AbortSignal,
  ): Promise<unknown>;
  /** Releases the held requests to the node that served them before. */
  releaseHold(signal: AbortSignal): Promise<void>;
  /** Returns functions that start and end the app's maintenance for the operation with this ID. */
  maintenanceOf(operation: string): Record<'begin' | 'end', (signal: AbortSignal) => Promise<void>>;
  /** Revokes the holder's lease, unless it was renewed. Errors: `refused`, `conflict`. */
  acquireLease(
    lease: { holder: string; incarnation: string; counter: number; notBefore: number },
    signal: AbortSignal,
  ): Promise<void>;
  /** Releases the lock of the other app, whose data the operation has copied. */
  unlock(): Promise<void>;
  /** Writes the record if it changes, and marks the journal as committed. Errors: `conflict`. */
  commit(options: CoordinatorOptions): Promise<void>;
  /** Resolves when every live node serves the committed record. Errors: `unavailable`. */
  acknowledge(signal: AbortSignal): Promise<void>;
}

export interface CoordinatorOptions {
  /** The step's ID, and the node on whose behalf it runs. */
  step: { id: string; node: string };
  signal: AbortSignal;
  results: StepResults;
}

/**
 * Each reported line is one gRPC message, queued in memory until the client reads it. Without these
 * limits, the output of a script could fail its step or exhaust the peer's memory.
 */
const OUTPUT_LIMITS = { lineCharacters: 2_000, burstLines: 10_000, linesPerSecond: 100 };

/** Returns a callback that reports a command's output line by line, within `OUTPUT_LIMITS`. */
export function createLineReporter(report: ReportStepProgress): (line: string) => void {
  const { lineCharacters, burstLines, linesPerSecond } = OUTPUT_LIMITS;
  let allowance = burstLines;
  let refilledAt = performance.now();
  let hasDropped = false;
  return (line) => {
    const now = performance.now();
    allowance = Math.min(burstLines, allowance + ((now - refilledAt) / 1_000) * linesPerSecond);
    refilledAt = now;
    if (allowance >= 1) {
      allowance -= 1;
      report(line.length > lineCharacters ? `${line.slice(0, lineCharacters)}…` : line);
    } else if (!hasDropped) {
      hasDropped = true;
      report('The command prints too fast: some lines are not shown.');
    }
  };
}

/** The minimum progress between two reports of the same phase. */
const REPORT_INTERVAL_PERCENT = 25;

/**
 * Returns a callback that reports git's output. git counts to 100% in each of its phases, so most
 * of the percentages are skipped.
 */
export function createGitProgressReporter(report: ReportStepProgress): (line: string) => void {
  let last = { phase: '', percent: -1 };
  return (line) => {
    const [, phase = '', number] = /^(?:remote: )?([^:]+):\s+(\d+)%/.exec(line) ?? [];
    const percent = Number(number);
    if (number === undefined) return report(line);
    if (phase === last.phase && percent < last.percent + REPORT_INTERVAL_PERCENT) return;
    last = { phase, percent };
    report(phase, percent);
  };
}
