import { z } from 'zod';
import { warningDetailsSchema } from '../lib/warning-schema.ts';
import { backupSchema } from './definition/backup.ts';
import { askedBalance } from './definition/balanced.ts';
import { cronSchema, updateSchema } from './definition/cron.ts';
import { followingSchema } from './definition/following.ts';
import { hostNeedsSchema } from './definition/host-needs.ts';
import { takeoverSchema } from './definition/takeover.ts';
import { outsideSchema } from './outside.ts';

const volume = z.object({
  /** Name in the compose file. */
  short: z.string(),
  /** Name that Docker knows, usually `project_short`. */
  full: z.string(),
  driver: z.string(),
  /** True where our driver keeps it: it moves with the app. */
  replicated: z.boolean(),
  /** True where our driver keeps one of that name on each of several nodes; else absent. */
  ofEach: z.boolean().optional(),
  labels: z.record(z.string(), z.string()),
  /** Digest of its `driver_opts`; absent if it has none. */
  optionsDigest: z.string().optional(),
  /** True if its `driver_opts` turn `copyonwrite` off; else absent. */
  noCopyOnWrite: z.boolean().optional(),
});

/** What may come up beside the release before. */
const swap = z.object({
  services: z.array(z.string()),
  /** The others, which stay as they run; and those of them that can't, so that nothing may. */
  kept: z.array(z.string()),
  /** Also has the services to be replaced whose network compose would recreate. */
  changed: z.array(z.string()),
  asked: z.boolean(),
});

const takes = z.object({ cpus: z.number(), memory: z.number() });

/** What a node reads of a checked-out commit, for the whole cluster. */
export const releaseSchema = z.object({
  commit: z.string(),
  /** Service -> container. */
  containers: z.record(z.string(), z.string()),
  volumes: z.array(volume),
  /** CADDYFILEs of all services, `$CONTAINER` replaced; empty where there is none. */
  caddyfile: z.string(),
  /** Site addresses as URLs. */
  urls: z.array(z.string()),
  /** host[:port] of the site addresses. */
  domains: z.array(z.string()),
  /** HAPROXY of all services merged, `ct` filled in; empty where there is none. */
  haproxy: z.record(z.string(), z.unknown()),
  hasUpdateScript: z.boolean(),
  hasPostMigrateScript: z.boolean(),
  /** URLs to check besides the site addresses. */
  checkUrls: z.array(z.string()),
  /** The text of `service.json`; empty where there is none. */
  serviceJson: z.string(),
  takeover: takeoverSchema.nullish(),
  /** What runs by the clock. */
  cron: z.array(cronSchema).nullish(),
  /** When newer images are taken. */
  update: updateSchema.nullish(),
  /** What is pushed is deployed. */
  follow: followingSchema.nullish(),
  /** How it is to be backed up. */
  backup: backupSchema.nullish(),
  /** What may be done without a stop. */
  swap: swap.nullish(),
  balanced: askedBalance.nullish(),
  /** Services whose images are built, and others that are as in the release that runs there. */
  built: z.array(z.string()),
  unchanged: z.array(z.string()),
  /** What it takes of its node. A peer of an older version does not tell. */
  host: hostNeedsSchema.optional(),
  /** Variables that it leaves to covey, and which services do. Older peers do not tell. */
  variables: z.array(z.object({ name: z.string(), services: z.array(z.string()) })).optional(),
  /** Faults that do not keep it from being deployed. Older peers tell none. */
  warnings: z.array(z.string()).default([]),
  /** The same with fields. Use `readWarnings`. */
  warningDetails: warningDetailsSchema,
  /** The driver of volumes that move. A peer of an older version does not tell. */
  driver: z.string().optional(),
  /** What it has outside of its project. A peer of an older version does not tell. */
  outside: outsideSchema.nullish(),
  /** What its services may take at most; only of a tenant's app, which has been judged then. */
  takes: takes.optional(),
  /** Of that, what those take that run on further nodes too. */
  takesBeside: takes.optional(),
});

export type Release = z.output<typeof releaseSchema>;
export type Swap = z.output<typeof swap>;
export type Volume = z.output<typeof volume>;
