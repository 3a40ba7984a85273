import type { Mandate } from '../../volumes/transfer/send.ts';
import type { Results } from '../results.ts';

/** What a running step says of itself. */
export type Report = (percent: number, detail: string) => void;

export interface ActionOptions {
  signal: AbortSignal;
  report: Report;
  /** On whose behalf it is done: another node asks for it before it takes data. */
  mandate: Mandate;
}

/** What the coordinator's own steps work with; the operation's app is locked. */
export interface CoordinatorDeps {
  /** Lets requests wait on `node`, not on `from`; `longer` than usual by so many seconds. */
  hold(ends: { node: string; from: string; longer?: number }, signal: AbortSignal): Promise<void>;
  /** Lets them go on to where they came from. */
  giveBack(signal: AbortSignal): Promise<void>;
  /** The app's maintenance, as far as the operation of that id has to do with it. */
  maintained(operation: string): Record<'begin' | 'end', (signal: AbortSignal) => Promise<void>>;
  /** Takes the lease from its holder, if it was not renewed. Errors: `refused`, `conflict`. */
  takeLease(
    lease: { holder: string; incarnation: string; counter: number; notBefore: number },
    signal: AbortSignal,
  ): Promise<void>;
  /** Gives back the lock of the app whose data was taken. */
  unlock(): Promise<void>;
  /** Writes the record, if it changes, and that it is committed. Errors: `conflict`. */
  commit(options: CoordinatorOptions): Promise<void>;
  /** Resolves when every live node serves what was committed. Errors: `unavailable`. */
  acknowledge(signal: AbortSignal): Promise<void>;
}

export interface CoordinatorOptions {
  /** The step that it is, and the node on whose behalf it is done. */
  step: { id: string; node: string };
  signal: AbortSignal;
  results: Results;
}

/**
 * Each reported line is one gRPC message, queued in memory until the client reads it. Without these
 * limits, the output of a script could fail its step or exhaust the peer's memory.
 */
const OUTPUT_LIMITS = { lineCharacters: 2_000, burstLines: 10_000, linesPerSecond: 100 };

/** Returns a callback that reports a command's output line by line, within `OUTPUT_LIMITS`. */
export function lines(report: Report): (line: string) => void {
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
      report(-1, line.length > lineCharacters ? `${line.slice(0, lineCharacters)}…` : line);
    } else if (!hasDropped) {
      hasDropped = true;
      report(-1, 'The command prints too fast: some lines are not shown.');
    }
  };
}

/** Percent between two reports of one phase. */
const PACE = 25;

/** The same for git, which counts up to 100 % in each of its phases: not every one is told. */
export function percents(report: Report): (line: string) => void {
  let last = { phase: '', percent: -1 };
  return (line) => {
    const [, phase = '', number] = /^(?:remote: )?([^:]+):\s+(\d+)%/.exec(line) ?? [];
    const percent = Number(number);
    if (number === undefined) return report(-1, line);
    if (phase === last.phase && percent < last.percent + PACE) return;
    last = { phase, percent };
    report(percent, phase);
  };
}
