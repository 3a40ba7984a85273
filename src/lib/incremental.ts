// A cluster may have thousands of apps, and each change of one record produces a new list of all of
// them. These functions compare such lists by identity, so neither a list nor its items may change.

/** The part of a list that was replaced. It may also contain items that are in both versions. */
export interface ChangedRange<T> {
  start: number;
  removed: readonly T[];
  added: readonly T[];
}

/** Returns the items between the common start and the common end of two lists. */
export function changedRange<T>(before: readonly T[], after: readonly T[]): ChangedRange<T> {
  const shorter = Math.min(before.length, after.length);
  let start = 0;
  while (start < shorter && before[start] === after[start]) start += 1;
  let tail = 0;
  while (tail < shorter - start && before[before.length - 1 - tail] === after[after.length - 1 - tail])
    tail += 1;
  return {
    start,
    removed: before.slice(start, before.length - tail),
    added: after.slice(start, after.length - tail),
  };
}

export function haveSameItems<T>(one: readonly T[], other: readonly T[]): boolean {
  return one === other || (one.length === other.length && one.every((item, at) => item === other[at]));
}

const NO_RESULTS: readonly never[] = [];

/**
 * Returns a function like `list.flatMap(compute)` for the successive versions of a list. It calls
 * `compute` only for items that the previous version did not have, so `compute` must depend on
 * nothing but the item. It returns the same array as long as the results are the same.
 */
export function incrementalFlatMap<T, R>(
  compute: (item: T) => readonly R[],
): (list: readonly T[]) => readonly R[] {
  let items: readonly T[] = [];
  const resultsByItem: (readonly R[])[] = [];
  let all: readonly R[] = NO_RESULTS;
  return (list) => {
    if (list === items) return all;
    const { start, removed, added } = changedRange(items, list);
    const cached = new Map(removed.map((item, at) => [item, resultsByItem[start + at]]));
    const next = added.map((item) => {
      const results = cached.get(item) ?? compute(item);
      return results.length === 0 ? NO_RESULTS : results;
    });
    const previous = resultsByItem.splice(start, removed.length, ...next);
    items = list;
    if (!haveSameItems(flatten(previous), flatten(next))) all = flatten(resultsByItem);
    return all;
  };
}

/** Several times faster than `Array.prototype.flat`. */
function flatten<R>(lists: readonly (readonly R[])[]): R[] {
  const all: R[] = [];
  for (const list of lists) for (const item of list) all.push(item);
  return all;
}
