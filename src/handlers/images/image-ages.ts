// The age of an image is the time since covey first saw its digest under the tag. The reasons are in
// docs/design/apps.md, "Minimum age of images".

import { z } from 'zod';
import { IMAGE_AGE_PREFIX } from '../../app/keys.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import { createAppFilter } from '../../cluster/app-queries.ts';
import { type ClusterView, recordOf } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { updateKey } from '../../consul/update-key.ts';
import type { AppImage } from '../../generated/covey/v1/AppImage.ts';
import { HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import { readJson } from '../../lib/json.ts';
import type { JobKind } from '../job.ts';
import type { CheckLocalImages } from './outdated-handlers.ts';

const tagHistorySchema = z.object({
  /** The digest that the app ran at the last check. */
  running: z.string(),
  /** The digests that the tag has had since then, oldest first. `at` is in Unix milliseconds. */
  seen: z.array(z.object({ digest: z.string(), at: z.number() })),
});

type TagHistory = z.output<typeof tagHistorySchema>;

/** The value of `covey/image-ages/APP`: the history of each outdated image, by name. */
const tagHistoriesSchema = z.record(z.string(), tagHistorySchema);

/** The limit per image. Beyond it, each new digest replaces the last one. */
const MAX_DIGESTS = 50;

/** The digest cache limits how often a check reaches the registry. */
const CHECK_INTERVAL_MS = HOUR_MS;
const REGISTRY_TIMEOUT_MS = 5 * MINUTE_MS;

/** Returns a tag's history after a check. Digests that were first seen until `cutoff` are old enough. */
function withSighting(
  before: TagHistory | undefined,
  { running = '', newest = '' }: AppImage,
  { now, cutoff }: { now: number; cutoff: number },
): TagHistory {
  let seen = before?.seen ?? [];
  const indexOf = (digest: string) => seen.findIndex((each) => each.digest === digest);
  // If the app has got an image that was never seen, any earlier digest could be a downgrade.
  if (before?.running !== running)
    seen =
      indexOf(running) < 0
        ? seen.filter(({ digest }) => digest === newest)
        : seen.slice(indexOf(running) + 1);
  // If the tag has moved back, the publisher has withdrawn the digests in between.
  seen =
    indexOf(newest) < 0
      ? [...seen.slice(0, MAX_DIGESTS - 1), { digest: newest, at: now }]
      : seen.slice(0, indexOf(newest) + 1);
  const lastOldEnough = seen.findLastIndex(({ at }) => at <= cutoff);
  return { running, seen: seen.filter((_, index) => index === 0 || index >= lastOldEnough) };
}

/**
 * Returns the digest to deploy, or an empty string. A digest that was replaced while it was young may
 * be faulty, so it is chosen only if the tag moves too often for its newest digest to become old enough.
 */
function eligibleDigest({ seen }: TagHistory, minAgeMs: number, now: number): string {
  const isOverdue = seen.some(({ at }) => now - at >= 2 * minAgeMs);
  return (isOverdue ? seen : seen.slice(-1)).findLast(({ at }) => now - at >= minAgeMs)?.digest ?? '';
}

/** Extends a check: for an app with a minimum age, it records new digests and reports their age. */
export function withImageAges(
  check: CheckLocalImages,
  { kv, view }: { kv: Pick<Kv, 'get' | 'transaction'>; view: () => ClusterView | undefined },
): CheckLocalImages {
  return async (request, signal) => {
    const images = await check(request, signal);
    const record = recordOf(view(), request.app);
    const minAgeMs = (record && updateScheduleOf(record)?.minAgeMs) ?? 0;
    if (minAgeMs === 0 || images.length === 0) return images;
    const now = Date.now();
    let histories = new Map<string, TagHistory>();
    const change = (stored = '{}') => {
      // An unreadable value only makes the images wait again.
      const before = new Map(Object.entries(readJson(stored, tagHistoriesSchema) ?? {}));
      histories = new Map();
      for (const each of images) {
        const { image = '', outdated, newest } = each;
        const known = before.get(image);
        if (outdated) histories.set(image, withSighting(known, each, { now, cutoff: now - minAgeMs }));
        else if (known && !newest) histories.set(image, known); // The registry has not responded.
      }
      const value = JSON.stringify(Object.fromEntries(histories));
      return value === stored ? undefined : value;
    };
    await updateKey(kv, `${IMAGE_AGE_PREFIX}${request.app}`, (entry) => change(entry?.value), { signal });
    return images.map((each) => {
      const history = each.outdated && histories.get(each.image ?? '');
      if (!history) return each;
      const oldEnoughAt = (history.seen.at(-1)?.at ?? now) + minAgeMs;
      const waitsUntil = oldEnoughAt > now ? oldEnoughAt : 0;
      return { ...each, waitsUntil, eligible: eligibleDigest(history, minAgeMs, now) };
    });
  };
}

/** Checks the images of this node's apps that have a minimum age, so that they age between two updates. */
export function imageAgeJobs(node: string, check: CheckLocalImages): JobKind {
  const checkedAt = new Map<string, number>();
  const appsWithMinAge = createAppFilter(
    ({ record }) => record.master === node && updateScheduleOf(record)?.minAgeMs,
  );
  return {
    name: 'image age check',
    hasOwnProblem: true,
    failure: 'Cannot check the age of newer images',
    concurrency: 1,
    jobs: (view) =>
      appsWithMinAge(view).map(({ name: app }) => ({
        key: app,
        subject: { app },
        due: (checkedAt.get(app) ?? 0) + CHECK_INTERVAL_MS,
        retry: { first: MINUTE_MS, longest: CHECK_INTERVAL_MS },
        run: async (signal) => {
          await check({ app, now: false, withinMs: REGISTRY_TIMEOUT_MS }, signal);
          checkedAt.set(app, Date.now());
          return 'done';
        },
      })),
  };
}
