// The last release of an app that has passed a rehearsal. A later request deploys exactly this release.
import { z } from 'zod';
import { originsSchema } from './origins.ts';
import { appSettingsSchema } from './settings/settings.ts';

/** The value of `covey/rehearsals/APP`. Until a rehearsal has passed, the key contains only its `id`. */
export const rehearsedReleaseSchema = z.looseObject({
  /** The ID of the request that ran the rehearsal. */
  id: z.string(),
  /** The name of the user or token that requested it. */
  by: z.string(),
  /** The deploy ID of the release whose data was copied. */
  replaces: z.string(),
  commit: z.string(),
  /** Absent for an app without settings. */
  settings: appSettingsSchema.optional(),
  /** The tested images by name and by service, and the node that retains them until the next deploy. */
  images: z.object({
    node: z.string(),
    ids: z.record(z.string(), z.string()),
    services: z.record(z.string(), z.string()),
    origins: originsSchema.optional(),
  }),
});

export type RehearsedRelease = z.output<typeof rehearsedReleaseSchema>;
