import type { Member } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';

/** The input for querying other nodes for data that only peers have, such as a key. */
export interface OtherNodesDeps {
  node: string;
  members: () => Promise<Member[]>;
}

/** Returns the names of the other live nodes. */
export async function listOtherLiveNodes({ node, members }: OtherNodesDeps): Promise<string[]> {
  return (await members()).flatMap(({ name, state }) => (state === 'alive' && name !== node ? [name] : []));
}

/**
 * Calls `fetchFrom` for one live node after another, starting with `first`. Returns the first
 * result as `given`, or the reasons why every node failed as `why`.
 */
export async function fetchFromAnyNode<T>(
  deps: OtherNodesDeps,
  first: string,
  fetchFrom: (node: string) => Promise<T>,
  signal: AbortSignal,
): Promise<{ given: T } | { why: string }> {
  const others = await listOtherLiveNodes(deps);
  const problems: string[] = [];
  for (const name of others.toSorted((a, b) => Number(b === first) - Number(a === first))) {
    try {
      return { given: await fetchFrom(name) };
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      problems.push(`${name}: ${singleLine(asCoveyError(thrown).message)}`);
    }
  }
  return { why: problems.length === 0 ? 'No other node is alive.' : joinSentences(problems) };
}

/** The `poll` interval for data from other nodes, and the first retry delay, in milliseconds. */
export const PEER_POLL_TIMES_MS = { again: 60_000, first: 1_000 };
