import { Worker } from 'node:worker_threads';
import type { ConsulClient } from '../consul/client.ts';
import { isBundled } from '../lib/commit.ts';
import { asCoveyError } from '../lib/errors.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import type { AcceptedRenewal } from './stall-renewals.ts';
import { threadRenewalFile } from './watchdog.ts';

export interface RenewalThreadData {
  /** The local Consul agent, as `host:port`. */
  address: string;
  reportFile: string;
}

export interface RenewalMessage {
  renewal: AcceptedRenewal;
  token: string | undefined;
}

/** The thread that renews the lease while the event loop is blocked. See `renewDuringStall`. */
export interface RenewalThread {
  /** Passes the keeper's latest renewal to the thread, which the first call starts. Never throws. */
  follow(renewal: AcceptedRenewal): void;
  close(): Promise<void>;
}

const ENTRY_POINT = isBundled ? '../../dist/renewal-thread.js' : './renewal-thread-main.ts';

/** @param run the node's directory for sockets */
export function createRenewalThread(
  consul: Pick<ConsulClient, 'address' | 'token'>,
  run: string,
  logger: Pick<Logger, 'warn'>,
): RenewalThread {
  const errors = createLogFilter();
  let worker: Worker | undefined;
  let isClosed = false;

  function logFailure(thrown: unknown): void {
    const { message } = asCoveyError(thrown);
    if (errors.isNew(message))
      logger.warn(`The thread that renews the failover lease has failed: ${message}`);
  }

  function start(): Worker {
    const workerData: RenewalThreadData = { address: consul.address, reportFile: threadRenewalFile(run) };
    // A thread rejects the V8 options of the peer's command line.
    const started = new Worker(new URL(ENTRY_POINT, import.meta.url), { workerData, execArgv: [] });
    started.on('error', logFailure).once('exit', () => {
      worker = undefined;
    });
    started.unref();
    return started;
  }

  return {
    follow: (renewal) => {
      if (isClosed) return;
      try {
        worker ??= start();
        worker.postMessage({ renewal, token: consul.token() } satisfies RenewalMessage);
      } catch (thrown) {
        logFailure(thrown);
      }
    },
    close: async () => {
      isClosed = true;
      await worker?.terminate();
    },
  };
}
