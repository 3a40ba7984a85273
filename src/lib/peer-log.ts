/** The number of lines that are read from the end of a peer's log. */
export const PEER_LOG_LINES = 5_000;

const MAX_PEER_LOG_BYTES = 1024 * 1024;

/** Collects the lines of a log. It drops the oldest ones if they exceed `MAX_PEER_LOG_BYTES`. */
export function createLogTail(): { add(line: string): void; lines: readonly string[] } {
  const lines: string[] = [];
  let bytes = 0;
  return {
    lines,
    add(line) {
      lines.push(line);
      bytes += Buffer.byteLength(line);
      while (bytes > MAX_PEER_LOG_BYTES) bytes -= Buffer.byteLength(lines.shift() ?? '');
    },
  };
}
