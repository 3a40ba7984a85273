import { CoveyError } from '../../lib/errors.ts';

/** Lengths of what a stream of `btrfs send` begins with, and of what each command begins with. */
const STREAM_HEAD = 17;
const COMMAND_HEAD = 10;
/** The attribute with the transaction that last changed the snapshot (BTRFS_SEND_A_CTRANSID). */
const CHANGED_AT = 2;

/**
 * Where the first command of a stream ends, which makes the subvolume; undefined while it has not
 * all come.
 */
export function firstCommandEnd(head: Buffer): number | undefined {
  const start = STREAM_HEAD + COMMAND_HEAD;
  if (head.length < start) return undefined;
  const end = start + head.readUInt32LE(STREAM_HEAD);
  return head.length < end ? undefined : end;
}

/**
 * The transaction that last changed what is sent, from the first command; undefined while that has
 * not all come.
 */
export function readChangedAt(head: Buffer): number | undefined {
  const end = firstCommandEnd(head);
  if (end === undefined) return undefined;
  let at = STREAM_HEAD + COMMAND_HEAD;
  while (at + 4 <= end) {
    const [kind, length] = [head.readUInt16LE(at), head.readUInt16LE(at + 2)];
    if (kind === CHANGED_AT) return Number(head.readBigUInt64LE(at + 4));
    at += 4 + length;
  }
  throw unknownHead();
}

export const unknownHead = () =>
  new CoveyError('failed', 'The output of `btrfs send` does not start with a snapshot.');
