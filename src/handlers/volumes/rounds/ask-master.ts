import { asCoveyError } from '../../../lib/errors.ts';
import { retry } from '../../../lib/retry.ts';
import type { PeerClients } from '../../../rpc/peer-client.ts';
import { MAX_WAIT_MS } from './durable-writes.ts';

const NETWORK_MARGIN_MS = 2_000;

/**
 * Passes a writing request on to the app's master, and returns whether it may continue. A question is
 * repeated while the master's peer restarts, or has not yet learned that it is the master.
 */
export async function askMaster(
  master: ReturnType<PeerClients>,
  request: { app: string; stage: string },
  signal: AbortSignal,
): Promise<boolean> {
  const timeoutMs = request.stage === 'finished' ? 0 : MAX_WAIT_MS;
  const ask = () => master.WritingRequest(request, { signal, deadline: timeoutMs + NETWORK_MARGIN_MS });
  const shouldRetry = (thrown: unknown) => asCoveyError(thrown).code === 'unavailable';
  return (await retry(ask, { intervalMs: 250, timeoutMs, shouldRetry }, signal)).mayContinue ?? false;
}
