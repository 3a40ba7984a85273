import type { ClientWritableStream } from '@grpc/grpc-js';
import { unlessAborted } from '../lib/unless-aborted.ts';

/** Resolves when the stream accepts more data. Rejects with the signal's reason. */
export function waitForDrain(stream: NodeJS.EventEmitter, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  stream.once('drain', resolve);
  return unlessAborted(promise, signal).finally(() => stream.off('drain', resolve));
}

export async function sendAllRequests<Req>(
  call: ClientWritableStream<Req>,
  messages: AsyncIterable<Req>,
  signal: AbortSignal,
): Promise<void> {
  for await (const message of messages) {
    if (signal.aborted) return;
    if (!call.write(message)) await waitForDrain(call, signal);
  }
  call.end();
}
