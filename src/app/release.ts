import { z } from 'zod';
import { warningDetailsSchema } from '../lib/warning-schema.ts';
import { backupSchema } from './definition/backup.ts';
import { balanceSpecSchema } from './definition/balanced.ts';
import { cronSchema, updateSchema } from './definition/cron.ts';
import { followingSchema } from './definition/following.ts';
import { hostNeedsSchema } from './definition/host-needs.ts';
import { takeoverSchema } from './definition/takeover.ts';
import { releaseRoutesSchema } from './entrances/routes.ts';
import { outsideSchema } from './outside-resources.ts';
import { appSummarySchema } from './settings/summary.ts';

const volume = z.object({
  /** The name in the compose file. */
  short: z.string(),
  /** The name in Docker, usually `project_short`. */
  full: z.string(),
  driver: z.string(),
  /** True if the volume uses covey's driver and moves with the app. */
  replicated: z.boolean(),
  /**
   * True if covey's driver stores a separate volume of this name on each node. Otherwise absent.
   */
  ofEach: z.boolean().optional(),
  labels: z.record(z.string(), z.string()),
  /** Digest of its `driver_opts`; absent if it has none. */
  optionsDigest: z.string().optional(),
  /** True if its `driver_opts` turn `copyonwrite` off; else absent. */
  noCopyOnWrite: z.boolean().optional(),
});

/** The services that may start while the previous release is still running (start-first). */
const swap = z.object({
  services: z.array(z.string()),
  /** The other services, which keep running unchanged. */
  kept: z.array(z.string()),
  /**
   * The services that prevent start-first: those in `kept` that have changed, and those in
   * `services` whose network compose would recreate.
   */
  changed: z.array(z.string()),
  asked: z.boolean(),
});

const resourceLimits = z.object({ cpus: z.number(), memory: z.number() });

/** The description of a checked-out commit. One node reads it for the whole cluster. */
export const releaseSchema = z.object({
  commit: z.string(),
  /** Service -> container. */
  containers: z.record(z.string(), z.string()),
  volumes: z.array(volume),
  /** The CADDYFILEs of all services, with `$CONTAINER` replaced. Empty if there is none. */
  caddyfile: z.string(),
  /** Site addresses as URLs. */
  urls: z.array(z.string()),
  /** host[:port] of the site addresses. */
  domains: z.array(z.string()),
  /** The merged HAPROXY of all services, with `ct` filled in. Empty if there is none. */
  haproxy: z.record(z.string(), z.unknown()),
  /** Every way into its containers. A master of 0.5.0 sends none. */
  routes: releaseRoutesSchema.optional(),
  /** The same for the release that runs on the node, if that was read. Its record may know only a part. */
  runningRoutes: releaseRoutesSchema.optional(),
  /** The paths that the running release stores in volumes with code, if it was read and has any. */
  runningCode: z.array(z.string()).optional(),
  hasUpdateScript: z.boolean(),
  hasPostMigrateScript: z.boolean(),
  /** URLs to check besides the site addresses. */
  checkUrls: z.array(z.string()),
  /** The text of `service.json`. Empty if there is none. */
  serviceJson: z.string(),
  takeover: takeoverSchema.nullish(),
  /** The cron jobs. */
  cron: z.array(cronSchema).nullish(),
  /** The schedule for image updates. */
  update: updateSchema.nullish(),
  /** Set if new commits are deployed automatically. */
  follow: followingSchema.nullish(),
  /** The settings under `x-covey`, which may have passwords. */
  declared: z.record(z.string(), z.unknown()).optional(),
  /** The backup settings. */
  backup: backupSchema.nullish(),
  /** The services that can be replaced without stopping the app. */
  swap: swap.nullish(),
  balanced: balanceSpecSchema.nullish(),
  /** The services whose images are built, and those that are the same as in the running release. */
  built: z.array(z.string()),
  unchanged: z.array(z.string()),
  /** The Docker resources that the release needs on its node. */
  host: hostNeedsSchema,
  /** The variables that covey supplies, with the services that use them. */
  variables: z.array(z.object({ name: z.string(), services: z.array(z.string()) })).optional(),
  /** Faults that do not prevent a deploy. */
  warnings: z.array(z.string()).default([]),
  /** The same warnings with structured fields. Use `readWarnings`. */
  warningDetails: warningDetailsSchema,
  /** The driver of replicated volumes. */
  driver: z.string().optional(),
  /** The release's resources outside its compose project. */
  outside: outsideSchema.nullish(),
  /**
   * The maximum resources that the services may use. Set only for a tenant's app, after the tenant
   * policy has been checked.
   */
  takes: resourceLimits.optional(),
  /** The part of `takes` that belongs to services that also run on additional nodes. */
  takesBeside: resourceLimits.optional(),
  /** Set if the app has settings. */
  summary: appSummarySchema.optional(),
});

export type Release = z.output<typeof releaseSchema>;
export type StartFirstSwap = z.output<typeof swap>;
export type ReleaseVolume = z.output<typeof volume>;
