import { z } from 'zod';
import { mergeSchema } from '../../../engine/actions/data-parts.ts';
import { convertSchema } from '../../../engine/actions/databases/steps.ts';
import { filledVolumeSchema } from '../../../engine/actions/filled-volumes.ts';
import { baselineSchema } from '../../../engine/actions/readiness/baseline.ts';

/** The copy that the coordinator of a rehearsal requests from a node, as JSON in `RehearseRelease`. */
export const rehearsalCopySchema = z.object({
  /** The record that a deploy would commit. The node has its release directory and its images. */
  record: z.string(),
  /** Volume -> the snapshot on the node that has its current data. */
  snapshots: z.record(z.string(), z.string()),
  /** The volumes that the deploy would create. */
  newVolumes: z.array(filledVolumeSchema),
  /** The volumes of `snapshots` that the deploy would copy into others. */
  merges: z.array(mergeSchema).optional(),
  /** The step with which the deploy would convert its databases. */
  conversion: convertSchema.optional(),
  baseline: baselineSchema,
  /** The services that the deploy would replace while clients wait. */
  awaitedServices: z.array(z.string()),
  /** The time by which the app's usual startup extends the hold of requests, in milliseconds. */
  holdExtensionMs: z.number(),
});

export type RehearsalCopy = z.output<typeof rehearsalCopySchema>;
