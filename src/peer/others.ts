import type { Member } from '../consul/members.ts';
import { asCoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';

/** What only peers have, a key say, is asked of the others. */
export interface Asking {
  node: string;
  members: () => Promise<Member[]>;
}

/** The other live nodes. */
export async function liveOthers({ node, members }: Asking): Promise<string[]> {
  return (await members()).flatMap(({ name, state }) => (state === 'alive' && name !== node ? [name] : []));
}

/** Asks the other live nodes until one gives it, `first` before all; else `why` none does. */
export async function askOthers<T>(
  asking: Asking,
  first: string,
  ask: (node: string) => Promise<T>,
  signal: AbortSignal,
): Promise<{ given: T } | { why: string }> {
  const others = await liveOthers(asking);
  const problems: string[] = [];
  for (const name of others.toSorted((a, b) => Number(b === first) - Number(a === first))) {
    try {
      return { given: await ask(name) };
    } catch (thrown) {
      if (signal.aborted) throw thrown;
      problems.push(`${name}: ${singleLine(asCoveyError(thrown).message)}`);
    }
  }
  return { why: problems.length === 0 ? 'No other node is alive.' : joinSentences(problems) };
}

/** The `poll` interval for data from other nodes, and the first retry delay, in milliseconds. */
export const LOOKS = { again: 60_000, first: 1_000 };
