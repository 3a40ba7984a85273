// The entry point of the renewal thread. It imports little, because it has a heap of its own. It uses
// neither the disk nor Node's I/O threads, which it shares with the peer.

import { renameSync, writeFileSync } from 'node:fs';
import { Agent } from 'node:http';
import { parentPort, workerData } from 'node:worker_threads';
import { requestConsul } from '../consul/http.ts';
import { sinceBootClock } from '../lib/clock.ts';
import type { RenewalMessage, RenewalThreadData } from './renewal-thread.ts';
import { renewDuringStall, type StallRenewalDeps } from './stall-renewals.ts';

const { address, reportFile } = workerData as RenewalThreadData;
const agent = new Agent();
let current = new AbortController();
let token: string | undefined;

/** Runs one operation of Consul's transaction API. Returns the entry, or undefined after any failure. */
async function transact(operation: object, timeoutMs: number) {
  try {
    const [, response] = await requestConsul(`http://${address}/v1/txn`, {
      method: 'PUT',
      body: [{ KV: operation }],
      agent,
      token,
      timeoutMs: Math.ceil(timeoutMs),
      signal: undefined,
    });
    return (response as { Results: { KV: { Value: string; ModifyIndex: number } }[] }).Results[0]?.KV;
  } catch {
    // The keeper has renewed the lease itself, or it has the same problem with Consul and logs that.
    return undefined;
  }
}

const deps: StallRenewalDeps = {
  read: async (key, timeoutMs) => {
    const entry = await transact({ Verb: 'get', Key: key }, timeoutMs);
    return entry && { key, lease: JSON.parse(atob(entry.Value)), index: entry.ModifyIndex };
  },
  write: async ({ key, lease, index }, timeoutMs) => {
    const operation = { Verb: 'cas', Key: key, Value: btoa(JSON.stringify(lease)), Index: index };
    return (await transact(operation, timeoutMs)) !== undefined;
  },
  report: (since, at) => {
    writeFileSync(`${reportFile}.new`, `${Math.floor(since)} ${Math.floor(at)}`);
    renameSync(`${reportFile}.new`, reportFile);
  },
  time: sinceBootClock,
};

parentPort?.on('message', (message: RenewalMessage) => {
  token = message.token;
  current.abort();
  current = new AbortController();
  // An error ends the thread. The peer logs it, and starts another.
  void renewDuringStall(deps, message.renewal, current.signal);
});
