// Finds the app that fills the volume store, and the apps that exceed their disk limit.
import type { AppRecord } from '../../app/record.ts';
import { limitsSchema } from '../../app/settings/limits.ts';
import { formatSize, parseSize } from '../../lib/bytes.ts';
import type { AppFinding } from '../../lib/check.ts';
import { HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { isNearlyFull, reserveBytesOf, type StoreSpace } from '../../volumes/free-space.ts';

/** The replicated data of an app whose master is this node. */
export interface AppData {
  app: string;
  bytes: number;
  limit: number | undefined;
}

export interface DiskUse {
  note(space: StoreSpace, apps: readonly AppData[]): void;
  /** Whether the store is nearly full, or will be soon. */
  isShort(): boolean;
  /** Returns the app that will have filled the store within minutes, at the current rate. */
  imminentFiller(): string | undefined;
  /** Returns the apps that have grown further beyond their limit since the last call. */
  takeOverruns(): string[];
  findings(): AppFinding[];
}

/** The rate at which the store fills is measured over `rate`. It is about to be full within `ahead`. */
const FORECAST_MS = { rate: 15_000, ahead: 2 * MINUTE_MS };

/** Above this free share, a fast writer such as an import is likely to finish in time. */
const MAX_FORECAST_FREE_SHARE = 0.1;

/** If no app has grown, the largest is named, provided that it has this share of the store. */
const MIN_SIZE_SHARE = 0.1;

/** Returns the limit for an app's replicated volumes, in bytes. */
export function diskLimitOf({ settings, declared }: AppRecord): number | undefined {
  const own = limitsSchema.safeParse(settings?.overrides?.limits ?? declared?.limits).data;
  const disk = settings && (own?.disk ?? settings.default_limits?.disk);
  return disk ? parseSize(disk) : undefined;
}

export function createDiskUse(now: () => number = () => performance.now()): DiskUse {
  let spaces: (StoreSpace & { at: number })[] = [];
  let apps: readonly AppData[] = [];
  /** For each app, its sizes of the last hour, each with the time until which it was current. */
  const sizes = new Map<string, { until: number; bytes: number }[]>();
  const overruns = new Set<string>();
  /** The next size of these apps has the writes from before their stop, so it must not stop them again. */
  const stopped = new Set<string>();

  function isAboutToFill(): boolean {
    const [first, last] = [spaces[0], spaces.at(-1)];
    if (!first || !last || last.free > last.size * MAX_FORECAST_FREE_SHARE) return false;
    return last.free * (last.at - first.at) < (first.free - last.free) * FORECAST_MS.ahead;
  }

  const isShort = () => spaces.slice(-1).some(isNearlyFull) || isAboutToFill();

  function findFiller(): (AppData & { growth: number }) | undefined {
    const space = spaces.at(-1);
    if (!space || !isShort()) return undefined;
    const all = apps.map((each) => ({
      ...each,
      growth: each.bytes - Math.min(...(sizes.get(each.app) ?? []).map(({ bytes }) => bytes)),
    }));
    const [fastest] = all.toSorted((a, b) => b.growth - a.growth);
    if (fastest && fastest.growth >= reserveBytesOf(space) / 10) return fastest;
    const [largest] = all.toSorted((a, b) => b.bytes - a.bytes);
    return largest && largest.bytes >= space.size * MIN_SIZE_SHARE ? { ...largest, growth: 0 } : undefined;
  }

  return {
    note(space, current) {
      const at = now();
      spaces = [...spaces.filter((each) => at - each.at <= FORECAST_MS.rate), { ...space, at }];
      apps = current;
      for (const app of sizes.keys()) if (!current.some((each) => each.app === app)) sizes.delete(app);
      for (const { app, bytes, limit = Number.POSITIVE_INFINITY } of current) {
        const earlier = (sizes.get(app) ?? []).filter(({ until }) => at - until < HOUR_MS);
        const previous = earlier.at(-1)?.bytes ?? bytes;
        const isFromBeforeStop = bytes !== previous && stopped.delete(app);
        if (bytes > limit && bytes > previous && !isFromBeforeStop) overruns.add(app);
        sizes.set(app, [...(bytes === previous ? earlier.slice(0, -1) : earlier), { until: at, bytes }]);
      }
    },
    isShort,
    imminentFiller() {
      const filler = isAboutToFill() ? findFiller() : undefined;
      return filler?.growth ? filler.app : undefined;
    },
    takeOverruns() {
      const taken = [...overruns];
      overruns.clear();
      for (const app of taken) stopped.add(app);
      return taken;
    },
    findings() {
      const filler = findFiller();
      return [...(filler ? [fillerFinding(filler)] : []), ...apps.flatMap(limitFindings)];
    },
  };
}

function fillerFinding({ app, bytes, growth }: AppData & { growth: number }): AppFinding {
  const size = growth
    ? `has grown by ${formatSize(growth)} to ${formatSize(bytes)} within an hour`
    : `has the most data, with ${formatSize(bytes)}`;
  return {
    app,
    state: 'error',
    reason: 'store-filled',
    found: `the volume store is nearly full, and ${app} ${size}`,
    hint: `Run \`covey stop ${shellQuote(app)}\` if it must not grow, and delete some of its files. See docs/guides/disk-space.md.`,
  };
}

function limitFindings({ app, bytes, limit }: AppData): AppFinding[] {
  if (limit === undefined || bytes <= limit) return [];
  const found = `the volumes of ${app} have ${formatSize(bytes)}, and its limit is ${formatSize(limit)}`;
  const hint = `covey stops the app if it grows further. Delete files, or run \`covey app set ${shellQuote(app)} 'limits={disk: SIZE}'\`.`;
  return [{ app, state: 'error', reason: 'disk-limit-exceeded', found, hint }];
}
