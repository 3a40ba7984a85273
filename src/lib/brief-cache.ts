/**
 * Returns a cache for the few large values that the steps of one operation share. A value expires after
 * `lifetimeMs`, or earlier if `capacity` others are newer.
 */
export function createBriefCache<Value>(capacity: number, lifetimeMs: number) {
  const entries = new Map<string, { value: Value; timer: NodeJS.Timeout }>();
  const remove = (key: string): void => {
    clearTimeout(entries.get(key)?.timer);
    entries.delete(key);
  };
  return {
    get: (key: string): Value | undefined => entries.get(key)?.value,
    set(key: string, value: Value): Value {
      remove(key);
      entries.set(key, { value, timer: setTimeout(remove, lifetimeMs, key).unref() });
      for (const oldest of entries.keys().take(Math.max(0, entries.size - capacity))) remove(oldest);
      return value;
    },
  };
}
