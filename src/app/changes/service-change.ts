import { z } from 'zod';

/** The effect of a new release on one service. */
const serviceChangeSchema = z.object({
  service: z.string(),
  change: z.enum(['kept', 'replaced', 'added', 'removed']),
  /** Why the service is replaced, as short phrases for display. */
  reasons: z.array(z.string()),
});
export type ServiceChange = z.output<typeof serviceChangeSchema>;

/** A service's change, with the facts from its node that the planner needs. */
const comparedServiceSchema = serviceChangeSchema.extend({
  /**
   * - `server`: clients or other services may call it.
   * - `prerequisite`: a one-shot task for which other services wait, such as a migration.
   * - `background`: nothing calls it or waits for it.
   */
  role: z.enum(['server', 'prerequisite', 'background']),
  /** Its existing containers. */
  containers: z.array(z.object({ id: z.string(), isRunning: z.boolean() })),
  /** The named volumes that these can write to. */
  volumes: z.array(z.string()),
  /** Set if it is kept, but gets its first route, loses its last one, or moves to its app's proxy network. */
  proxyNetwork: z.enum(['joins', 'leaves', 'moves']).optional(),
  /** Whether its new container can be created while the old one runs. */
  canCreateEarly: z.boolean(),
  /** Whether two of its containers could run side by side. */
  canRunTwice: z.boolean(),
  /** Whether it is kept and calls a changed server by name, which rules out a new address for that server. */
  cachesAddresses: z.boolean(),
  /** Whether it uses the host's network, or one on which another project can call it. Only 0.5.0 requires it. */
  isOnSharedNetwork: z.boolean().optional(),
  /** Whether it is a known database or cache that nothing outside the app can reach. */
  isPrivateStore: z.boolean().optional(),
});
export type ComparedService = z.output<typeof comparedServiceSchema>;

/** The comparison of a release with the running one, or the reason why all services must restart. */
export const comparisonSchema = z.union([
  z.object({ services: z.array(comparedServiceSchema) }),
  z.object({ restartsAll: z.string() }),
]);
export type ReleaseComparison = z.output<typeof comparisonSchema>;
