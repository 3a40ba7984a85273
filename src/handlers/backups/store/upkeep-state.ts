import { z } from 'zod';
import { BACKUP_UPKEEP_PREFIX } from '../../../app/keys.ts';
import type { Kv } from '../../../consul/kv.ts';
import { readJson } from '../../../lib/json.ts';

/** The periodic tasks on the backup repository: `restic check`, and retention with `prune`. */
export const UPKEEP_TASKS = ['check', 'prune'] as const;

export type UpkeepTask = (typeof UPKEEP_TASKS)[number];

/** The value of `covey/backup-upkeep/TASK`. Times are unix milliseconds. */
const taskStateSchema = z.looseObject({
  /** The last successful run: when it started, and on which node. */
  good: z
    .looseObject({
      at: z.number(),
      node: z.string(),
      /** For a prune: the change of the retention pattern that it has applied. */
      keepChanged: z.number().optional(),
    })
    .nullish(),
  /** The failures since then: their number, the first and the last one, and the last error. */
  failed: z
    .looseObject({ tries: z.number(), since: z.number(), at: z.number(), error: z.string() })
    .nullish(),
});

export type UpkeepTaskState = z.output<typeof taskStateSchema>;

export type UpkeepState = Partial<Record<UpkeepTask, UpkeepTaskState>>;

export const upkeepKey = (task: UpkeepTask): string => `${BACKUP_UPKEEP_PREFIX}${task}`;

/** An unreadable value is treated as a task that never ran, so the next run replaces it. */
export const parseUpkeepTask = (value: string): UpkeepTaskState => readJson(value, taskStateSchema) ?? {};

/** Stores the result of a run. A success clears the earlier failures. */
export async function recordUpkeep(
  kv: Pick<Kv, 'get' | 'put'>,
  task: UpkeepTask,
  result: { at: number; node: string; keepChanged?: number | undefined } | { error: string },
): Promise<void> {
  const key = upkeepKey(task);
  if ('at' in result) {
    await kv.put(key, JSON.stringify({ good: result }));
    return;
  }
  const entry = await kv.get(key, { consistent: true });
  const previous = entry ? parseUpkeepTask(entry.value) : {};
  const at = Date.now();
  const { tries = 0, since = at } = previous.failed ?? {};
  const failed = { tries: tries + 1, since, at, error: result.error };
  await kv.put(key, JSON.stringify({ ...previous, failed }));
}
