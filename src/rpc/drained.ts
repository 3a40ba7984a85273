import type { ClientWritableStream } from '@grpc/grpc-js';
import { unlessAborted } from '../lib/unless-aborted.ts';

/** Until the stream takes more; rejects with the signal's reason. */
export function drained(stream: NodeJS.EventEmitter, signal: AbortSignal): Promise<void> {
  const { promise, resolve } = Promise.withResolvers<void>();
  stream.once('drain', resolve);
  return unlessAborted(promise, signal).finally(() => stream.off('drain', resolve));
}

export async function sendAll<Req>(
  running: ClientWritableStream<Req>,
  messages: AsyncIterable<Req>,
  ended: AbortSignal,
): Promise<void> {
  for await (const message of messages) {
    if (ended.aborted) return;
    if (!running.write(message)) await drained(running, ended);
  }
  running.end();
}
