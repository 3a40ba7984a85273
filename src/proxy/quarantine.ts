import { asCoveyError } from '../lib/errors.ts';

/** One app's part of a configuration, or the error that prevented rendering it from the record. */
export type PartOrError<T> = { value: T } | { error: string };

export interface QuarantineResult<T> {
  /** The live parts, by app. */
  live: ReadonlyMap<string, T>;
  /**
   * The reason why an app's newest part is not live, by app. Its last good part, if any, stays
   * live.
   */
  quarantined: Map<string, string>;
}

/**
 * A proxy that accepts or rejects a complete configuration. It rejects with CoveyError `invalid`.
 * Any other error aborts `applyWithQuarantine`.
 */
export interface ProxyTarget<T> {
  /** Validates the configuration as far as possible without applying it. */
  validate(parts: ReadonlyMap<string, T>): Promise<void>;
  /**
   * Applies the configuration. If it is rejected, the previous one stays live.
   * @param isBisecting true after a rejection. The search for the faulty parts must finish even if
   * a newer configuration exists, or frequent changes could prevent the valid parts from ever going
   * live.
   */
  apply(parts: ReadonlyMap<string, T>, isBisecting: boolean): Promise<void>;
}

/**
 * Applies all parts as one configuration, so that no app can break another. If the proxy rejects
 * it, the changed parts are bisected on top of the last good ones, and the faulty parts are
 * quarantined.
 * @param good the previously live parts, by app
 * @param same whether two parts are equal
 */
export async function applyWithQuarantine<T>(
  desired: ReadonlyMap<string, PartOrError<T>>,
  good: ReadonlyMap<string, T>,
  same: (a: T, b: T) => boolean,
  target: ProxyTarget<T>,
): Promise<QuarantineResult<T>> {
  const quarantined = new Map<string, string>();
  const combined = new Map<string, T>();
  for (const [app, part] of desired) {
    if ('value' in part) combined.set(app, part.value);
    else {
      const last = good.get(app);
      quarantined.set(app, part.error);
      if (last !== undefined) combined.set(app, last);
    }
  }
  const first = await rejectionOf(combined, (parts) => target.apply(parts, false));
  if (first === undefined) return { live: combined, quarantined };

  const base = new Map<string, T>();
  const changed = new Map<string, T>();
  for (const [app, part] of combined) {
    const last = good.get(app);
    if (last !== undefined) base.set(app, last);
    if (last === undefined || !same(last, part)) changed.set(app, part);
  }
  const reapply = (parts: ReadonlyMap<string, T>) => target.apply(parts, true);
  const before = quarantined.size;
  const valid = await addByBisection(base, changed, target.validate, quarantined);
  const second = quarantined.size === before ? first : await rejectionOf(valid, reapply);
  if (second === undefined) return { live: valid, quarantined };
  // The fault appears only on apply, such as a port that another program uses.
  for (const app of quarantined.keys()) changed.delete(app);
  const live = await addByBisection(base, changed, reapply, quarantined, second);
  await reapply(live);
  return { live, quarantined };
}

/** Returns each app's desired part, or its last one if the desired part has an error. */
export function partsOrLastGood<T>(
  parts: ReadonlyMap<string, PartOrError<T>>,
  last: ReadonlyMap<string, T>,
): Map<string, T> {
  const found = new Map<string, T>();
  for (const [app, part] of parts) {
    const value = 'value' in part ? part.value : last.get(app);
    if (value !== undefined) found.set(app, value);
  }
  return found;
}

/**
 * Returns `base` plus all accepted parts, and quarantines the others. Uses bisection, because few
 * parts are faulty and each attempt is expensive.
 * @param knownError the error for all of `parts` together, if they were already rejected
 */
async function addByBisection<T>(
  base: ReadonlyMap<string, T>,
  parts: ReadonlyMap<string, T>,
  attempt: ProxyTarget<T>['validate'],
  quarantined: Map<string, string>,
  knownError?: string,
): Promise<ReadonlyMap<string, T>> {
  const [app, ...others] = parts.keys();
  if (app === undefined) return base;
  const combined = new Map([...base, ...parts]);
  const error = knownError ?? (await rejectionOf(combined, attempt));
  if (error === undefined) return combined;
  if (others.length === 0) {
    quarantined.set(app, error);
    return base;
  }
  const middle = Math.ceil(parts.size / 2);
  const entries = [...parts];
  const first = await addByBisection(base, new Map(entries.slice(0, middle)), attempt, quarantined);
  return addByBisection(first, new Map(entries.slice(middle)), attempt, quarantined);
}

/** Returns the proxy's error message, or undefined if it accepted the parts. */
async function rejectionOf<T>(
  parts: ReadonlyMap<string, T>,
  attempt: ProxyTarget<T>['validate'],
): Promise<string | undefined> {
  try {
    await attempt(parts);
    return undefined;
  } catch (thrown) {
    const error = asCoveyError(thrown);
    if (error.code !== 'invalid') throw error;
    return error.message;
  }
}
