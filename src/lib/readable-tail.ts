/**
 * Returns how many lines at the end of a log can be read, up to `limit`. A power cut can leave zero
 * bytes in a container's log, and Docker then fails at that line instead of skipping it.
 * @param canRead tries to read this many lines from the end
 */
export async function findReadableTail(
  limit: number,
  canRead: (lines: number) => Promise<boolean>,
): Promise<number> {
  let readable = 0;
  let unreadable = limit + 1;
  while (readable + 1 < unreadable) {
    // The attempts grow slowly, because their cost depends on the number of lines.
    const lines = Math.min(2 * readable + 1, Math.floor((readable + unreadable) / 2));
    if (await canRead(lines)) readable = lines;
    else unreadable = lines;
  }
  return readable;
}
