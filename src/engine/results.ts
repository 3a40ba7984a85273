import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';

/** What the steps before have resolved with, by their ids: plain data, which the journal keeps. */
export type Results = ReadonlyMap<string, unknown>;

/** Image reference -> image id. */
export const images = z.record(z.string(), z.string());

/** Volume -> snapshot. */
export const snapshotResult = z.object({ snapshots: z.record(z.string(), z.string()) });

/** The snapshots that the step `from` gave. Errors: `failed` where it has not been done. */
export function snapshotsOf(results: Results, from: string): Record<string, string> {
  const parsed = snapshotResult.safeParse(results.get(from));
  if (parsed.success) return parsed.data.snapshots;
  throw new CoveyError('failed', `This step needs the result of step ${from}, which has not finished.`);
}
