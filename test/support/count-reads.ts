/** Counts the property reads of objects, as a measure of work that does not depend on the machine. */
export function createReadCounter() {
  let reads = 0;
  const proxies = new WeakMap<object, object>();

  /** Returns the value with all of its plain objects and arrays tracked. */
  function track<T>(value: T): T {
    if (!(value instanceof Object) || !(Array.isArray(value) || value.constructor === Object)) return value;
    const get = (target: object, key: PropertyKey) => {
      reads += 1;
      return track(Reflect.get(target, key));
    };
    if (!proxies.has(value)) proxies.set(value, new Proxy(value, { get }));
    return proxies.get(value) as T;
  }

  return { track, reads: () => reads };
}
