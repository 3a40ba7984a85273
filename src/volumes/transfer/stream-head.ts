/** The lengths of the header of a `btrfs send` stream, and of the header of each command in it. */
const STREAM_HEADER_BYTES = 17;
const COMMAND_HEADER_BYTES = 10;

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
