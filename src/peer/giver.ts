import type { Readable } from 'node:stream';
import type { TLSSocket } from 'node:tls';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Caller } from '../rpc/handler.ts';
import { createLink, type Link } from '../volumes/transfer/link.ts';

/**
 * The side G of `volumes/transfer/messages.ts`: gives peers what they ask for, `what` in a word.
 * The stream is its own. Errors have been told to the other side: `denied`, and those of `give`.
 * @param give what was given, in bytes
 */
export function createGiver(
  what: string,
  options: Pick<Parameters<typeof createLink>[1], 'times' | 'pace'>,
  give: (link: Link) => Promise<number>,
) {
  return async (socket: TLSSocket, caller: Caller, signal: AbortSignal): Promise<{ bytes: number }> => {
    const link = createLink(socket, { other: caller.name, signal, ...options });
    try {
      if (caller.role !== 'peer') {
        throw new CoveyError('denied', `${caller.name} (${caller.role}) is not allowed to fetch ${what}.`, {
          hint: 'Use a certificate with the role `peer`.',
        });
      }
      const bytes = await give(link);
      await link.close();
      return { bytes };
    } catch (thrown) {
      const error = asCoveyError(thrown);
      await link.fail(error);
      throw error;
    }
  };
}

/**
 * Sends all of `source` to who has asked for it, says how much that was, and waits until it is
 * taken. How many bytes. Errors: as `sendAll`.
 */
export async function giveAll(link: Link, source: Readable, unpacks: boolean | undefined): Promise<number> {
  let bytes = 0;
  const onBytes = (count: number) => {
    bytes += count;
  };
  await link.sendAll(source, onBytes, unpacks);
  link.send({ kind: 'end', bytes });
  // Only then may the connection end.
  await link.receive('settled').catch(() => undefined); // whoever has all may be gone at once
  return bytes;
}
