import { randomUUID } from 'node:crypto';
import { setTimeout as pause } from 'node:timers/promises';
import { requestSite, type SiteRequest } from '../../lab/http-client.ts';

const PAUSE_MS = 200;
/** Longer than covey holds a request. */
const REQUEST_TIMEOUT_MS = 65_000;

export interface Writer {
  /** Returns the number of requests, and the status or the error of each failed one. */
  stop(): Promise<{ sent: number; failures: string[] }>;
  /** Returns the number of confirmed notes that the app does not have. */
  countLost(): Promise<number>;
}

/** Posts notes to the app in `test/e2e/app`, one after the other. */
export function startWriter(site: SiteRequest): Writer {
  const [confirmed, failures]: [string[], string[]] = [[], []];
  const request = { ...site, path: '/notes', within: REQUEST_TIMEOUT_MS };
  let isStopped = false;
  async function write(): Promise<void> {
    while (!isStopped) {
      const note = randomUUID();
      const status = await requestSite({ ...request, body: Buffer.from(note) }).then(
        (page) => page.status,
        String,
      );
      if (status === 201) confirmed.push(note);
      else failures.push(String(status));
      await pause(PAUSE_MS);
    }
  }
  const writing = write();
  return {
    async stop() {
      isStopped = true;
      await writing;
      return { sent: confirmed.length + failures.length, failures };
    },
    async countLost() {
      const stored = new Set((await requestSite(request)).body.split('\n'));
      return confirmed.filter((note) => !stored.has(note)).length;
    },
  };
}
