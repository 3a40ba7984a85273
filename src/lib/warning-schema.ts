import { z } from 'zod';
import type { Problem } from './problem.ts';

/** A warning in a step result. Any reason is valid, because a newer peer may have more of them. */
export const warningSchema = z.object({
  kind: z.string(),
  reason: z.string(),
  severity: z.enum(['error', 'warning', 'notice']),
  app: z.string().exactOptional(),
  node: z.string().exactOptional(),
  volume: z.string().exactOptional(),
  subject: z.string().exactOptional(),
  message: z.string(),
  fix: z.string().exactOptional(),
}) satisfies z.ZodType<Problem>;

/** The warnings of a step result. Invalid ones must not fail an operation, so they become an empty list. */
export const warningDetailsSchema = z.array(warningSchema).catch([]).optional();
