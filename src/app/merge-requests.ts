import { z } from 'zod';
import { parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';

/** A merge request of an app's repository, as the git server has told of it last. */
export const mergeRequestSchema = z.looseObject({
  /** By which people call it. */
  number: z.number(),
  /** The one that is to be merged. */
  branch: z.string(),
  isOpen: z.boolean(),
  /** Its newest commit. It is only compared: another one says that there is something new. */
  commit: z.string(),
  /** When that was, by the clock of the git server, in unix milliseconds. */
  changed: z.number(),
  /** The commit for which its try-out was seen to last. */
  seen: z.string().optional(),
  /** When its try-out goes, in unix milliseconds; not there: covey has made none for it. */
  until: z.number().optional(),
  /** Why it has no try-out, or one without data. */
  why: z.string().optional(),
});

export type MergeRequest = z.output<typeof mergeRequestSchema>;

/** What a webhook tells of one. */
export type ToldRequest = Pick<MergeRequest, 'number' | 'branch' | 'isOpen' | 'commit' | 'changed'>;

/** So many try-outs an app has at a time by itself. */
export const MOST_TRIALS = 10;

/** So many others are remembered, so that a word that comes late does not open them again. */
const MOST_PAST = 50;

/** Whether there is something to do for its try-out. */
export const isPending = ({ isOpen, commit, seen }: MergeRequest): boolean => isOpen && seen !== commit;

/** Whether it has a try-out, or is to get one. */
const takesRoom = (request: MergeRequest, now: number): boolean =>
  isPending(request) || (request.isOpen && (request.until ?? 0) > now);

/**
 * What is known of merge requests after the git server has told of one; the same list where that is
 * no news. Undefined: there is no room for another try-out.
 */
export function heard(
  all: readonly MergeRequest[],
  told: ToldRequest,
  now: number,
): readonly MergeRequest[] | undefined {
  const known = all.find(({ number }) => number === told.number);
  if (known && isNoNews(known, told)) return all;
  // Whoever opens it again wants to see it again.
  const seen = known?.isOpen ? known.seen : undefined;
  const next: MergeRequest = { ...known, ...told, seen };
  const others = all.filter((each) => each !== known);
  const having = others.filter((each) => takesRoom(each, now));
  if (takesRoom(next, now) && having.length >= MOST_TRIALS) return undefined;
  const past = others.filter((each) => !takesRoom(each, now)).toSorted((a, b) => a.changed - b.changed);
  return [...past.slice(-MOST_PAST), ...having, next];
}

/** Git servers send some webhooks twice, and not always in their order. */
function isNoNews(known: MergeRequest, { branch, isOpen, commit, changed }: ToldRequest): boolean {
  if (changed < known.changed) return true;
  if (changed === known.changed && isOpen && !known.isOpen) return true;
  return isOpen === known.isOpen && commit === known.commit && branch === known.branch;
}

/**
 * Whether a try-out was made for merge requests of its branch that are all closed or merged.
 * Another end than was written down is one that somebody has given it by `covey preview`.
 */
export function isDone(
  all: readonly MergeRequest[],
  { branch, until }: { branch: string; until: number },
): boolean {
  const its = all.filter((each) => each.branch === branch);
  return its.some((each) => each.until === until) && !its.some(({ isOpen }) => isOpen);
}

/**
 * For how long merge requests have try-outs, as it was asked for; null: none any more; undefined:
 * nothing was said.
 * @throws CoveyError `invalid`
 */
export function askedTrials(text: string): string | null | undefined {
  if (text === '') return undefined;
  if (text === 'none') return null;
  if (parseInterval(text) > 0) return text;
  throw new CoveyError('invalid', 'Previews of merge requests must have a limited lifetime.', {
    hint: 'Specify a lifetime such as 7d, or `none` to disable these previews.',
  });
}
