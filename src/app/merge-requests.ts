import { z } from 'zod';
import { parseInterval } from '../lib/durations.ts';
import { CoveyError } from '../lib/errors.ts';

/** A merge request in an app's repository, as last reported by the git server. */
export const mergeRequestSchema = z.looseObject({
  /** The number that the git server shows to users. */
  number: z.number(),
  /** The source branch. */
  branch: z.string(),
  isOpen: z.boolean(),
  /** The newest commit. It is only compared, to detect a change. */
  commit: z.string(),
  /** The time of the last change by the git server's clock, in unix milliseconds. */
  changed: z.number(),
  /** The last commit for which the preview was handled. */
  seen: z.string().optional(),
  /** When the preview expires, in unix milliseconds. Absent if covey has not created one. */
  until: z.number().optional(),
  /** Why the merge request has no preview, or a preview without data. */
  why: z.string().optional(),
});

export type MergeRequest = z.output<typeof mergeRequestSchema>;

/** The fields of a merge request that a webhook reports. */
export type MergeRequestReport = Pick<MergeRequest, 'number' | 'branch' | 'isOpen' | 'commit' | 'changed'>;

/** How many automatic previews an app can have at a time. */
export const MAX_AUTOMATIC_PREVIEWS = 10;

/**
 * How many merge requests without a preview are stored, so that a late webhook cannot reopen them.
 */
const MAX_INACTIVE_REQUESTS = 50;

/** Whether the preview still has to be created or updated for the newest commit. */
export const needsPreviewUpdate = ({ isOpen, commit, seen }: MergeRequest): boolean =>
  isOpen && seen !== commit;

/** Whether the merge request has a preview or is about to get one. */
const usesPreviewSlot = (request: MergeRequest, now: number): boolean =>
  needsPreviewUpdate(request) || (request.isOpen && (request.until ?? 0) > now);

/**
 * Returns the merge requests after a webhook has reported one. Returns the same list if the report
 * is not new, and undefined if the app has reached its limit of previews.
 */
export function applyMergeRequestReport(
  all: readonly MergeRequest[],
  report: MergeRequestReport,
  now: number,
): readonly MergeRequest[] | undefined {
  const stored = all.find(({ number }) => number === report.number);
  if (stored && isStaleOrDuplicate(stored, report)) return all;
  // A reopened merge request gets its preview again.
  const seen = stored?.isOpen ? stored.seen : undefined;
  const next: MergeRequest = { ...stored, ...report, seen };
  const others = all.filter((each) => each !== stored);
  const active = others.filter((each) => usesPreviewSlot(each, now));
  if (usesPreviewSlot(next, now) && active.length >= MAX_AUTOMATIC_PREVIEWS) return undefined;
  const inactive = others
    .filter((each) => !usesPreviewSlot(each, now))
    .toSorted((a, b) => a.changed - b.changed);
  return [...inactive.slice(-MAX_INACTIVE_REQUESTS), ...active, next];
}

/** Git servers send some webhooks twice, and not always in order. */
function isStaleOrDuplicate(
  stored: MergeRequest,
  { branch, isOpen, commit, changed }: MergeRequestReport,
): boolean {
  if (changed < stored.changed) return true;
  if (changed === stored.changed && isOpen && !stored.isOpen) return true;
  return isOpen === stored.isOpen && commit === stored.commit && branch === stored.branch;
}

/**
 * Whether a preview was created for merge requests of its branch that are now all closed or merged.
 * If its expiry differs from the stored one, a user has set it with `covey app preview`, and it stays.
 */
export function isPreviewObsolete(
  all: readonly MergeRequest[],
  { branch, until }: { branch: string; until: number },
): boolean {
  const ofBranch = all.filter((each) => each.branch === branch);
  return ofBranch.some((each) => each.until === until) && !ofBranch.some(({ isOpen }) => isOpen);
}

/**
 * Parses a requested lifetime for the previews of merge requests. Returns null to disable them, and
 * undefined if nothing was specified.
 * @throws CoveyError `invalid`
 */
export function parsePreviewLifetimeChange(text: string): string | null | undefined {
  if (text === '') return undefined;
  if (text === 'none') return null;
  if (parseInterval(text) > 0) return text;
  throw new CoveyError('invalid', 'Previews of merge requests must have a limited lifetime.', {
    hint: 'Specify a lifetime such as 7d, or `none` to disable these previews.',
  });
}
