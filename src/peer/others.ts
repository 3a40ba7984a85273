import type { Member } from '../consul/members.ts';
import { asCoveyError, type CoveyError } from '../lib/errors.ts';
import { joinSentences, singleLine } from '../lib/output-block.ts';
import { sleep } from '../lib/sleep.ts';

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

/** Until the next look, in milliseconds; `first`, and twice as long each time, where it failed. */
export const LOOKS = { again: 60_000, first: 1_000 };

/**
 * Looks again and again whether this node has what it should, until the signal. An error is told
 * once. @param look whether all is as it should be
 */
export async function keepLooking(
  look: () => Promise<boolean>,
  { tell, times = LOOKS }: { tell: (error: CoveyError) => void; times?: typeof LOOKS | undefined },
  signal: AbortSignal,
): Promise<void> {
  let told = '';
  let retry = times.first;
  while (!signal.aborted) {
    let wait = times.first;
    try {
      if (await look()) wait = times.again;
      retry = times.first;
      told = '';
    } catch (thrown) {
      const error = asCoveyError(thrown);
      if (!signal.aborted && error.message !== told) tell(error);
      told = error.message;
      wait = retry;
      retry = Math.min(retry * 2, times.again);
    }
    await sleep(wait, signal);
  }
}
