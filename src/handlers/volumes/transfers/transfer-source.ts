import type { Readable } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { CoveyError } from '../../../lib/errors.ts';
import type { Caller } from '../../../rpc/handler.ts';
import { createTransferLink, type TransferLink } from '../../../volumes/transfer/link.ts';

/**
 * Returns a stream handler for the source side (S) of the image and release protocols in
 * `volumes/transfer/messages.ts`. The handler owns the stream and serves only peers. It sends an
 * error to the receiver before it throws it. Errors: `denied`, and those of `send`.
 * @param subject names the data in the error message, such as "images"
 * @param send runs the protocol and returns the number of bytes sent
 */
export function createTransferSource(
  subject: string,
  options: Pick<Parameters<typeof createTransferLink>[1], 'times' | 'pace'>,
  send: (link: TransferLink) => Promise<number>,
) {
  return async (socket: TLSSocket, caller: Caller, signal: AbortSignal): Promise<{ bytes: number }> => {
    const link = createTransferLink(socket, { other: caller.name, signal, ...options });
    try {
      if (caller.role !== 'peer') {
        throw new CoveyError(
          'denied',
          `${caller.name} (${caller.role}) is not allowed to fetch ${subject}.`,
          {
            hint: 'Use a certificate with the role `peer`.',
          },
        );
      }
      const bytes = await send(link);
      await link.close();
      return { bytes };
    } catch (thrown) {
      throw await link.fail(thrown);
    }
  };
}

/**
 * Sends all of `source`, then its size, and waits for the receiver to confirm. Returns the number
 * of bytes. Errors: those of `sendAll`.
 */
export async function sendAndConfirm(link: TransferLink, source: Readable): Promise<number> {
  let bytes = 0;
  const onBytes = (count: number) => {
    bytes += count;
  };
  await link.sendAll(source, onBytes, true);
  link.send({ kind: 'end', bytes });
  // The connection must stay open until the receiver has confirmed.
  // A receiver that has all the data may disconnect immediately.
  await link.receive('settled').catch(() => undefined);
  return bytes;
}
