import { DAY_MS, HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import type { ImageDetails } from './images.ts';

/**
 * The rules of `docker compose up` (`mustPull` and `build` in Compose's `pkg/compose`), with two
 * changes. A node has the images of many apps, so an app's running image takes the place of the local
 * one. An image that covey has built is built again, so that it never lags behind the source.
 */

type ImageSource = 'running' | 'local' | 'build';

/** The facts about one image name of a release. */
export interface ImageSituation {
  /** The `pull_policy` of each service with that name. */
  policies: readonly (string | undefined)[];
  /** Whether the image has to be built, was built for the running release, or can be built. */
  build: 'required' | 'previous' | 'possible' | undefined;
  /** The app has run an image of that name. */
  hasRun: boolean;
  /** That image, if the node has it. */
  running: ImageDetails | undefined;
  /** The image that has the name on the node. */
  local: ImageDetails | undefined;
  /** False if only the settings change, which must not replace a running image. */
  refresh: boolean;
  /** A local image may be private to another app, so a tenant never gets one. */
  isTenant: boolean;
  /** Milliseconds since the epoch. */
  now: number;
}

export interface ImageChoice {
  pull: boolean;
  /** The image to use without a pull, or after a failed one. If undefined, the deploy fails. */
  otherwise: ImageSource | undefined;
}

const UNITS_MS: Readonly<Record<string, number>> = {
  w: 7 * DAY_MS,
  d: DAY_MS,
  h: HOUR_MS,
  m: MINUTE_MS,
  s: 1_000,
  ms: 1,
};
const NAMED_INTERVALS: Readonly<Record<string, string>> = { daily: 'every_1d', weekly: 'every_1w' };

/** Returns the interval of `daily`, `weekly` or `every_…`, and undefined for any other policy. */
export function refreshIntervalMs(policy = ''): number | undefined {
  const [, duration] = /^every_(.+)$/.exec(NAMED_INTERVALS[policy] ?? policy) ?? [];
  if (duration === undefined) return undefined;
  const parts = [...duration.matchAll(/(\d+(?:\.\d+)?)(ms|[wdhms])/g)];
  return parts.reduce((sum, [, count, unit = '']) => sum + Number(count) * (UNITS_MS[unit] ?? 0), 0);
}

const allowsPull = (policy: string | undefined): boolean => policy !== 'never' && policy !== 'build';

export function chooseImage(situation: ImageSituation): ImageChoice {
  const { policies, build, local, refresh, isTenant, now } = situation;
  if (build === 'required') return { pull: false, otherwise: 'build' };
  const existing = build === 'previous' ? 'build' : existingImage(situation);
  const isDue = (policy: string | undefined) => {
    const intervalMs = refreshIntervalMs(policy);
    return policy === 'always' || (intervalMs !== undefined && now > (local?.taggedAt ?? 0) + intervalMs);
  };
  const mustRefresh = refresh && policies.some(isDue);
  const pull = mustRefresh || (existing === undefined && policies.some(allowsPull));
  if (build) return { pull, otherwise: existing ?? 'build' };
  if (mustRefresh) return { pull, otherwise: undefined };
  // A build of another project may be in no registry.
  return { pull, otherwise: existing ?? (local && !isTenant ? 'local' : undefined) };
}

/** Returns the image that makes a pull or a build unnecessary, if there is one. */
function existingImage(situation: ImageSituation): ImageSource | undefined {
  const { policies, build, hasRun, running, local, refresh, isTenant } = situation;
  const fallback = running && 'running';
  if (!local || isTenant || (running && (!refresh || running.id === local.id))) return fallback;
  const isManual = !policies.some(allowsPull);
  // Such a build is outdated if the source can be built, and may come from any app otherwise.
  if (local.isComposeBuild) return isManual && !build ? 'local' : fallback;
  if (isManual || !hasRun) return 'local';
  // On a new master, the local image may be older than the one that has written the app's data.
  if (!running) return undefined;
  // An image that no release has used was put on the node by its operator.
  return !local.isRetained && local.createdAt > running.createdAt ? 'local' : 'running';
}
