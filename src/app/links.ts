import { z } from 'zod';

/** Lets an app reach one port of another app's service. The record field `links` lists an app's own. */
export const appLinkSchema = z.looseObject({
  /** A random value that names the link's socket and its channel between nodes. */
  id: z.string().regex(/^[\da-f]{32}$/),
  /** The name that the target had at the time `at`, in Unix milliseconds. */
  app: z.string(),
  at: z.number(),
  /**
   * When the target was first created, or 0 if its record has no such time. Renames and restores from its
   * own backup do not change that time. Null if it is unknown, and absent in a link that 0.5.0 has stored.
   */
  origin: z.number().nullish(),
  /** The target's tenant. The link never leads to an app of another owner that has the same name. */
  owner: z.string().optional(),
  service: z.string(),
  port: z.int().min(1).max(65_535),
  /** The name under which the app's containers reach the target. A rename does not change it. */
  host: z.string().regex(/^[a-z\d][a-z\d.-]*\.internal$/),
});

export type AppLink = z.output<typeof appLinkSchema>;

const MAX_LABEL_LENGTH = 63;

const toDnsLabel = (name: string): string =>
  name
    .toLowerCase()
    .replace(/[^a-z\d]+/g, '-')
    .slice(0, MAX_LABEL_LENGTH)
    .replace(/^-|-$/g, '') || 'x';

/**
 * Returns the host name for a new link. Its dots keep it apart from the service names that other apps
 * have on a shared network.
 */
export const linkHostOf = (app: string, service: string): string =>
  `${toDnsLabel(service)}.${toDnsLabel(app)}.internal`;

export const linkAddressOf = ({ host, port }: Pick<AppLink, 'host' | 'port'>): string => `${host}:${port}`;
