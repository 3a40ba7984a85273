import { setTimeout as sleep } from 'node:timers/promises';
import { type AppClient, noteNumber } from './client.ts';

const PAUSE_MS = 100;

/** Longer than covey holds a request, so that a late response is measured and not cut off. */
const REQUEST_TIMEOUT_MS = 90_000;

/** Repeats `visit` while `operation` runs, and once more afterwards. Returns the errors of the visits. */
export async function failuresDuring(
  operation: () => Promise<unknown>,
  visit: () => Promise<unknown>,
): Promise<string[]> {
  const failures: string[] = [];
  const visitOnce = () => visit().catch((thrown) => failures.push(`${thrown}`));
  let isDone = false;
  const visiting = (async () => {
    for (; !isDone; await sleep(PAUSE_MS)) await visitOnce();
    await visitOnce();
  })();
  try {
    await operation();
  } finally {
    isDone = true;
    await visiting;
  }
  return failures;
}

/** A note that the app has acknowledged. The times are milliseconds since the epoch. */
export interface AcknowledgedWrite {
  note: string;
  sentAt: number;
  acknowledgedAt: number;
}

export interface TrafficReport {
  /** The errors of failed requests, and the acknowledged notes that a read did not return. */
  failures: string[];
  /** The duration of the slowest read or write. */
  longestWaitMs: number;
}

export type Traffic = ReturnType<typeof createTraffic>;

/** Returns a load generator that records which notes the app has acknowledged. */
export function createTraffic(client: AppClient) {
  /** In the order of their acknowledgments. */
  let writes: AcknowledgedWrite[] = [];
  let sentCount = 0;
  const timeout = () => AbortSignal.timeout(REQUEST_TIMEOUT_MS);

  async function write(): Promise<void> {
    const [note, sentAt] = [noteNumber(++sentCount), Date.now()];
    await client.write(note, timeout());
    writes.push({ note, sentAt, acknowledgedAt: Date.now() });
  }

  async function readBack(expected: readonly AcknowledgedWrite[]): Promise<void> {
    const stored = new Set(await client.read(timeout()));
    const lost = expected.map(({ note }) => note).filter((note) => !stored.has(note));
    if (lost.length > 0) throw new Error(`A read did not return the acknowledged ${lost.join(', ')}.`);
  }

  /** Keeps a long poll open while `operation` runs. Returns the errors of the polls. */
  async function pollDuring(operation: () => Promise<unknown>): Promise<string[]> {
    const done = new AbortController();
    const poll = async () => {
      try {
        await client.poll?.(done.signal);
      } catch (thrown) {
        // The last poll is aborted on purpose.
        if (!done.signal.aborted) throw new Error(`Long poll: ${thrown}`);
      }
    };
    return failuresDuring(() => operation().finally(() => done.abort()), poll);
  }

  return {
    write,
    /** Writes, reads and polls in parallel while `operation` runs. Reads must return the writes before `keptUntil`. */
    async during(operation: () => Promise<unknown>, keptUntil = Infinity): Promise<TrafficReport> {
      let longestWaitMs = 0;
      const timed = (request: () => Promise<void>) => async () => {
        const startedAt = performance.now();
        await request().finally(() => {
          longestWaitMs = Math.max(longestWaitMs, performance.now() - startedAt);
        });
      };
      const read = () => readBack(writes.filter(({ acknowledgedAt }) => acknowledgedAt < keptUntil));
      const running = operation();
      const failures = await Promise.all([
        failuresDuring(() => running, timed(write)),
        failuresDuring(() => running, timed(read)),
        pollDuring(() => running),
      ]);
      return { failures: failures.flat(), longestWaitMs };
    },
    /**
     * Returns the acknowledged writes, each with whether the app still has it. Later reads no longer
     * expect the lost ones.
     */
    async audit(): Promise<(AcknowledgedWrite & { isStored: boolean })[]> {
      const stored = new Set(await client.read(timeout()));
      const audited = writes.map((each) => ({ ...each, isStored: stored.has(each.note) }));
      writes = audited.filter(({ isStored }) => isStored);
      return audited;
    },
  };
}
