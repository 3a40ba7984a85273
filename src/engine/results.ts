import { z } from 'zod';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { warningDetailsSchema } from '../lib/warning-schema.ts';
import { readWarnings } from '../lib/warnings.ts';

/** The results of earlier steps, by step ID. They are plain data, which the journal stores. */
export type StepResults = ReadonlyMap<string, unknown>;

/** Image reference -> image ID. */
export const imageIdsSchema = z.record(z.string(), z.string());

/** Volume -> snapshot. */
export const snapshotResult = z.object({ snapshots: z.record(z.string(), z.string()) });

/** Returns the snapshots in the result of step `from`. Errors: `failed` if it has not finished. */
export function snapshotsFromStep(results: StepResults, from: string): Record<string, string> {
  const parsed = snapshotResult.safeParse(results.get(from));
  if (parsed.success) return parsed.data.snapshots;
  throw new CoveyError('failed', `This step needs the result of step ${from}, which has not finished.`);
}

const warningsResult = z.object({ warningDetails: warningDetailsSchema });

/** Returns the warnings in the result of a step. */
export const warningsOfResult = (result: unknown): Problem[] =>
  readWarnings(warningsResult.safeParse(result).data ?? {});
