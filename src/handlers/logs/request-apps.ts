import { nameAt } from '../../app/lifetime.ts';
import type { NamedRecord } from '../../app/record.ts';

/**
 * Returns a function that finds the app which had a name at the time of a request. It may have been renamed
 * since, and another app may have the name now. A first deploy serves requests only after its commit.
 */
export function createRequestAppFinder(
  apps: readonly NamedRecord[],
): (request: { app: string; time: string }) => NamedRecord | undefined {
  const byName = new Map<string, NamedRecord[]>();
  for (const app of apps)
    for (const { name } of [app, ...(app.record.former_names ?? [])]) byName.getOrInsert(name, []).push(app);
  return ({ app: logged, time }) => {
    const at = Date.parse(time);
    return byName
      .get(logged)
      ?.find(({ name, record }) => (record.created_at ?? 0) <= at && nameAt(name, record, at) === logged);
  };
}
