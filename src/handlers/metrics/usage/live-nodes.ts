import type { ClusterContext } from '../../../cluster/context.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { asCoveyError } from '../../../lib/errors.ts';

/** Queries all live nodes in parallel. Returns the replies, and one line for each node that failed. */
export async function queryLiveNodes<Reply>(
  { memory, timeouts }: Pick<ClusterContext, 'memory' | 'timeouts'>,
  query: (node: string, options: { signal: AbortSignal }) => Promise<Reply>,
  signal: AbortSignal,
): Promise<{ replies: Reply[]; problems: string[] }> {
  const options = { signal: AbortSignal.any([signal, AbortSignal.timeout(timeouts.observe)]) };
  const problems: string[] = [];
  const replies = await Promise.all(
    liveMemberNames(memory.members()).map(async (node) => {
      try {
        return [await query(node, options)];
      } catch (thrown) {
        problems.push(`${node}: ${asCoveyError(thrown).message}`);
        return [];
      }
    }),
  );
  return { replies: replies.flat(), problems: problems.toSorted() };
}
