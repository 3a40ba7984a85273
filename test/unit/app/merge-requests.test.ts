import { expect, it } from 'vitest';
import {
  applyMergeRequestReport,
  isPreviewObsolete,
  MAX_AUTOMATIC_PREVIEWS,
  type MergeRequest,
  needsPreviewUpdate,
} from '../../../src/app/merge-requests.ts';

const now = Date.UTC(2026, 2, 1);
const report = { number: 1, branch: 'cart', isOpen: true, commit: 'a', changed: 10 };
const closed = { ...report, isOpen: false, changed: 20 };

/** Returns the merge requests after all of these reports. */
const after = (reports: readonly (typeof report)[], before: readonly MergeRequest[] = []) =>
  reports.reduce<readonly MergeRequest[]>(
    (all, each) => applyMergeRequestReport(all, each, now) ?? all,
    before,
  );

/** A merge request that has a preview. */
const previewed: MergeRequest = { ...report, seen: 'a', until: now + 1 };

it('ignores a duplicate or late webhook', () => {
  const [opened, afterClose] = [after([report]), after([report, closed])];
  expect(opened).toEqual([report]);
  expect(applyMergeRequestReport(opened, report, now)).toBe(opened);
  expect(applyMergeRequestReport(opened, { ...report, changed: 11 }, now)).toBe(opened);
  expect(afterClose).toEqual([closed]);
  for (const late of [report, { ...report, changed: 20 }])
    expect(applyMergeRequestReport(afterClose, late, now)).toBe(afterClose);
  // This also holds if the close is reported first.
  expect(after([closed, report])).toEqual([closed]);
});

it('requires a preview update for a new merge request, a new commit and a reopening', () => {
  const pending = (all: readonly MergeRequest[]) => all.filter(needsPreviewUpdate).length;
  expect(pending(after([report]))).toBe(1);
  expect(pending([previewed])).toBe(0);
  expect(pending(after([{ ...report, commit: 'b', changed: 11 }], [previewed]))).toBe(1);
  expect(pending(after([closed], [previewed]))).toBe(0);
  expect(pending(after([closed, { ...report, changed: 30 }], [previewed]))).toBe(1);
});

it('limits the number of previews until one is closed or expires', () => {
  const full = Array.from({ length: MAX_AUTOMATIC_PREVIEWS }, (_, at) => ({ ...previewed, number: at + 2 }));
  expect(applyMergeRequestReport(full, report, now)).toBeUndefined();
  expect(applyMergeRequestReport(full, closed, now)).toHaveLength(MAX_AUTOMATIC_PREVIEWS + 1);
  expect(applyMergeRequestReport(full, { ...report, number: 2, commit: 'b', changed: 11 }, now)).toHaveLength(
    MAX_AUTOMATIC_PREVIEWS,
  );
  expect(applyMergeRequestReport(full, report, now + 1)).toHaveLength(MAX_AUTOMATIC_PREVIEWS + 1);
  expect(applyMergeRequestReport(after([{ ...closed, number: 2 }], full), report, now)).toHaveLength(
    MAX_AUTOMATIC_PREVIEWS + 1,
  );
});

it('drops the oldest merge requests that have no preview', () => {
  const all = after(
    Array.from({ length: 200 }, (_, at) => ({ ...closed, number: at, changed: at })),
    [{ ...previewed, number: 1_000, changed: 0 }],
  );
  expect(all.length).toBeLessThan(60);
  expect(all.some(({ number }) => number === 1_000)).toBe(true);
  expect(all.at(-1)?.number).toBe(199);
});

it("a merge request's preview is obsolete once no merge request of its branch is open", () => {
  const preview = { branch: 'cart', until: now + 1 };
  const afterClose = after([closed], [previewed]);
  expect(isPreviewObsolete([previewed], preview)).toBe(false);
  expect(isPreviewObsolete(afterClose, preview)).toBe(true);
  expect(isPreviewObsolete([...afterClose, { ...report, number: 2 }], preview)).toBe(false);
  // A user has changed the preview's lifetime, or has created the preview manually.
  expect(isPreviewObsolete(afterClose, { ...preview, until: now + 2 })).toBe(false);
  expect(isPreviewObsolete([closed], preview)).toBe(false);
});
