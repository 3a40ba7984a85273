/** The warnings of compose whose advice is wrong on a node. */
const MISLEADING_NOTICES = [
  // The peer has no buildx plugin on purpose: compose then uses its built-in BuildKit client.
  /level=warning .*configured to build using Bake/,
  // covey creates volumes in a move or a restore. With `external: true`, it would not replicate them.
  /level=warning msg="volume .*already exists but was not created by Docker Compose/,
];

export function withoutMisleadingNotices(onLine: (line: string) => void): (line: string) => void {
  return (line) => {
    if (!MISLEADING_NOTICES.some((notice) => notice.test(line))) onLine(line);
  };
}
