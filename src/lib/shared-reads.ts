import { sleep } from './sleep.ts';

/**
 * Returns a function that runs a slow read. Calls with the same key that arrive within `windowMs`
 * share one read, which starts after all of them, so no result is older than its call.
 */
export function shareReads<Result>(
  read: (key: string) => Promise<Result>,
  windowMs: number,
): (key: string) => Promise<Result> {
  const pending = new Map<string, Promise<Result>>();
  return (key) => {
    const next =
      pending.get(key) ??
      sleep(windowMs).then(() => {
        pending.delete(key);
        return read(key);
      });
    pending.set(key, next);
    return next;
  };
}
