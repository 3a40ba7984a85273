import { setTimeout as sleep } from 'node:timers/promises';
import { type AppClient, noteNumber } from '../../real-apps/client.ts';

/** Longer than covey holds a request, so that a late response is measured and not cut off. */
const REQUEST_TIMEOUT_MS = 90_000;

/**
 * The rate drops by this factor while a request is open. At the full rate, the requests of a 9 s pause keep
 * two cores busy for 4 s, also under plain Compose, so their wait would measure only that backlog.
 */
const WAITING_SLOWDOWN = 3;

export interface WriteReport {
  acknowledged: string[];
  /** The time and the error of each failed request. */
  failures: string[];
  longestWaitMs: number;
}

let sentCount = 0;

/**
 * Writes notes like independent users, so that a waiting request does not hold back the next
 * one. The returned function stops it, and waits for the open requests.
 */
export function startWriter(client: AppClient, intervalMs: number): () => Promise<WriteReport> {
  const report: WriteReport = { acknowledged: [], failures: [], longestWaitMs: 0 };
  const requests: Promise<void>[] = [];
  let isStopped = false;
  let openCount = 0;

  async function write(): Promise<void> {
    const [note, sentAt] = [noteNumber(++sentCount), new Date()];
    openCount += 1;
    try {
      await client.write(note, AbortSignal.timeout(REQUEST_TIMEOUT_MS));
      report.acknowledged.push(note);
    } catch (thrown) {
      const error = `${thrown}`.replace(/\s+/g, ' ').slice(0, 200);
      report.failures.push(`${sentAt.toISOString()} after ${Date.now() - sentAt.getTime()} ms: ${error}`);
    }
    openCount -= 1;
    report.longestWaitMs = Math.max(report.longestWaitMs, Date.now() - sentAt.getTime());
  }

  const sending = (async () => {
    for (let tick = 0; !isStopped; tick += 1) {
      if (openCount === 0 || tick % WAITING_SLOWDOWN === 0) requests.push(write());
      await sleep(intervalMs);
    }
  })();
  return async () => {
    isStopped = true;
    await sending;
    await Promise.all(requests);
    return report;
  };
}
