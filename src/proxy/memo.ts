/**
 * Caches the result of `make` per object, for the lifetime of that object. The object must be
 * immutable. A call that throws is not cached.
 */
export function memo<K extends object, V>(make: (key: K) => V): (key: K) => V {
  const cache = new WeakMap<K, V>();
  return (key) => {
    const cached = cache.get(key);
    if (cached !== undefined || cache.has(key)) return cached as V;
    const value = make(key);
    cache.set(key, value);
    return value;
  };
}
