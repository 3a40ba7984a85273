/** The result of one request of a drill. Times are in milliseconds. */
export interface DrillSample {
  /** The phase of the drill in which the request started. */
  readonly phase: string;
  readonly node: string;
  /** The kind of connection, such as "https, HTTP/2". */
  readonly way: string;
  /** The start time of the request, relative to the start of the load. */
  readonly at: number;
  /** The time until the response was complete or the request failed. */
  readonly wait: number;
  readonly problem?: string;
  /**
   * The request was resent, as a browser would do, because the server closed the connection before
   * processing it.
   */
  readonly retried: boolean;
}

export interface DrillSummary {
  requests: number;
  failed: number;
  retried: number;
  /** Both times include failed requests. They are 0 if there were no requests. */
  p99Ms: number;
  longestMs: number;
}

export interface DrillFailure {
  atMs: number;
  phase: string;
  node: string;
  way: string;
  problem: string;
}

const MAX_REPORTED_FAILURES = 10;

/**
 * Collects the data for a drill's report: the wait of each request, and the details of the earliest
 * failures.
 */
export interface DrillRecorder {
  add(sample: DrillSample): void;
  /** Summarizes one phase, or all phases if `phase` is omitted. */
  summary(phase?: string): DrillSummary;
  nodes(): { node: string; requests: number; failed: number }[];
  failures(): DrillFailure[];
}

export function createDrillRecorder(nodes: readonly string[]): DrillRecorder {
  const phases = new Map<string, Counts>();
  const byNode = new Map(nodes.map((node) => [node, { node, requests: 0, failed: 0 }]));
  let earliestFailures: DrillFailure[] = [];
  return {
    add: ({ phase, node, way, at, wait, problem, retried }) => {
      const counts = phases.get(phase) ?? { waits: [], failed: 0, retried: 0 };
      phases.set(phase, counts);
      counts.waits.push(wait);
      if (retried) counts.retried += 1;
      const nodeCounts = byNode.get(node) ?? { node, requests: 0, failed: 0 };
      byNode.set(node, nodeCounts);
      nodeCounts.requests += 1;
      if (problem === undefined) return;
      counts.failed += 1;
      nodeCounts.failed += 1;
      // Requests finish in a different order than they start.
      earliestFailures = [...earliestFailures, { atMs: Math.round(at), phase, node, way, problem }]
        .toSorted((a, b) => a.atMs - b.atMs)
        .slice(0, MAX_REPORTED_FAILURES);
    },
    summary: (phase) => {
      if (phase === undefined) return summaryOf([...phases.values()]);
      const counts = phases.get(phase);
      return summaryOf(counts ? [counts] : []);
    },
    nodes: () => [...byNode.values()].map((counts) => ({ ...counts })),
    failures: () => earliestFailures,
  };
}

interface Counts {
  readonly waits: number[];
  failed: number;
  retried: number;
}

function summaryOf(all: readonly Counts[]): DrillSummary {
  const waits = all.flatMap((counts) => counts.waits).sort((a, b) => a - b);
  const sum = (field: 'failed' | 'retried') => all.reduce((total, counts) => total + counts[field], 0);
  return {
    requests: waits.length,
    failed: sum('failed'),
    retried: sum('retried'),
    p99Ms: Math.round(percentile(waits, 0.99)),
    longestMs: Math.round(waits.at(-1) ?? 0),
  };
}

/**
 * Returns a nearest-rank percentile: the smallest value that `share` (0 to 1) of the values do not
 * exceed.
 */
function percentile(sorted: readonly number[], share: number): number {
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;
}
