import { z } from 'zod';
import { warningSchema } from '../../lib/warning-schema.ts';

/** The key under which `toPreviewModel` passes its results to the release check and to pinning. */
export const PREVIEW_NOTES = 'x-preview';

export const previewNotesSchema = z.object({
  warnings: z.array(warningSchema).default([]),
  refusals: z.array(z.string()).default([]),
  /** The preview's own domains. They resolve to the cluster's nodes, like the live app's. */
  domains: z.array(z.string()).default([]),
  /** Names that the live app has on its node, each with the service that has it in the preview. */
  names: z.record(z.string(), z.string()).default({}),
  /** Names of the live app's volumes, networks and containers that the preview does not have. */
  liveNames: z.array(z.string()).default([]),
  /** Port ranges that the live app opens on the nodes. */
  ports: z.array(z.object({ service: z.string(), from: z.number(), to: z.number() })).default([]),
});

export type PreviewNotes = z.output<typeof previewNotesSchema>;
