import { join } from 'node:path';
import { z } from 'zod';
import { readIfExists } from '../../lib/files.ts';
import { readJson } from '../../lib/json.ts';

/** Marks a directory as an export. Its modification time is the end of the last run. */
export const EXPORT_MARKER = '.covey-export.json';

export const exportMarkerSchema = z.object({
  app: z.string(),
  isComplete: z.boolean(),
  /** The project that `covey up` deploys, as for `--path` and `--file`. */
  path: z.string(),
  files: z.array(z.string()),
});

export type ExportMarker = z.output<typeof exportMarkerSchema>;

export const readExportMarker = async (root: string): Promise<ExportMarker | undefined> =>
  readJson((await readIfExists(join(root, EXPORT_MARKER))) ?? '', exportMarkerSchema);
