import { CoveyError } from '../../lib/errors.ts';

/** The lengths of the header of a `btrfs send` stream, and of the header of each command in it. */
const STREAM_HEADER_BYTES = 17;
const COMMAND_HEADER_BYTES = 10;
/** The attribute that contains the transaction which last changed the snapshot. */
const BTRFS_SEND_A_CTRANSID = 2;

/**
 * Returns the end offset of the first command, which creates the subvolume, or undefined if `head`
 * does not contain all of it yet.
 */
export function firstCommandEnd(head: Buffer): number | undefined {
  const start = STREAM_HEADER_BYTES + COMMAND_HEADER_BYTES;
  if (head.length < start) return undefined;
  const end = start + head.readUInt32LE(STREAM_HEADER_BYTES);
  return head.length < end ? undefined : end;
}

/**
 * Returns the transaction that last changed the snapshot, or undefined if `head` does not contain
 * all of the first command yet.
 */
export function readLastTransaction(head: Buffer): number | undefined {
  const end = firstCommandEnd(head);
  if (end === undefined) return undefined;
  let offset = STREAM_HEADER_BYTES + COMMAND_HEADER_BYTES;
  while (offset + 4 <= end) {
    const [kind, length] = [head.readUInt16LE(offset), head.readUInt16LE(offset + 2)];
    if (kind === BTRFS_SEND_A_CTRANSID) return Number(head.readBigUInt64LE(offset + 4));
    offset += 4 + length;
  }
  throw invalidSendStreamError();
}

export const invalidSendStreamError = () =>
  new CoveyError('failed', 'The output of `btrfs send` does not start with a snapshot.');
