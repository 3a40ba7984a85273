import { z } from 'zod';

// What a node tells of itself, an entry of gossip for each thing, so that a change costs no more
// than itself. Texts from outside are cut, since an entry has a bound (ENTRY_LIMIT).

/** Longest text of an error, in characters; only a stack of them is longer. */
const TEXT = 1_000;
/** Longest line of a healthcheck. */
const LINE = 200;
/** Most names of diverged snapshots of one volume, and of other ones that are kept. */
const NAMES = 20;
/** Longest path of a subvolume in a volume, and most of them. */
const PATH = 200;
const PATHS = 4;

const cutTo = (most: number) =>
  z.string().transform((text) => (text.length > most ? `${text.slice(0, most - 1)}…` : text));
const cut = cutTo(TEXT);

const peerFact = z.object({ version: z.string(), commit: z.string().optional(), address: z.string() });

/** It follows the records, and serves them up to this generation. */
const servingFact = z.object({ generation: z.number() });

const containerFact = z.object({
  app: z.string(),
  service: z.string(),
  name: z.string(),
  state: z.string(),
  health: z.string(),
  restarts: z.number(),
  /** These an older peer does not tell. */
  down: z.boolean().default(false),
  oneOff: z.boolean().default(false),
  /** Why it is not healthy, where its healthcheck says so. */
  complaint: cutTo(LINE).optional(),
  /** Of a service whose members decide by majority: what this one does, and the bytes it lacks. */
  member: z.object({ service: z.string(), role: z.string(), lagBytes: z.number() }).optional(),
});

const quarantineFact = z.object({ app: z.string(), part: z.string(), error: cut });

const volumeFact = z.object({
  volume: z.string(),
  app: z.string(),
  live: z.boolean(),
  snapshots: z.number(),
  newest: z.string(),
  newestAt: z.number(),
  diverged: z.array(z.string()).transform((names) => names.slice(0, NAMES)),
  /** An older peer does not tell it. */
  kept: z
    .array(z.string())
    .default([])
    .transform((names) => names.slice(-NAMES)),
  replicatedTo: z.string(),
  replicatedAt: z.number(),
  intervalMs: z.number(),
  replicationError: cut,
  /** An older peer does not tell it. */
  clockDoubt: cut.default(''),
  /** Subvolumes that somebody has made in it. Version 0.1.0 tells none, nor the trouble. */
  subvolumes: z
    .array(cutTo(PATH))
    .transform((paths) => paths.slice(0, PATHS))
    .default([]),
  /** Why nothing can take its place. */
  trouble: cut.default(''),
  /** The reason of the resulting problem. An older peer omits it and adds the fix to `trouble`. */
  troubleReason: z.string().optional(),
});

/** A release that it should have as the app's slave, and why it has not got it. */
const lackingFact = z.object({ app: z.string(), error: cut });

/** An error or warning of a periodic `covey doctor` check. */
const findingFact = z.object({
  check: z.string(),
  state: z.string(),
  found: cut,
  hint: cut,
  /** Set if the finding concerns one app. An older peer sends one finding for all apps instead. */
  app: z.string().optional(),
  reason: z.string().optional(),
  subject: z.string().optional(),
});

/** A site certificate that is missing (`expiresAt` is 0) or overdue for renewal. */
const certificateFact = z.object({ app: z.string(), host: z.string(), expiresAt: z.number() });

/** What a tenant has on its disk. */
const tenantFact = z.object({ tenant: z.string(), diskBytes: z.number(), imageBytes: z.number() });

const loadFact = z.object({
  load: z.number(),
  cpus: z.number(),
  memoryBytes: z.number(),
  memoryAvailableBytes: z.number(),
  storeBytes: z.number(),
  storeFreeBytes: z.number(),
  networkBytes: z.number().default(0),
});

const reachFact = z.object({ node: z.string(), reached: z.boolean(), since: z.number() });

/** By the first part of an entry's key. Of those with a second part there may be many. */
export const kinds = {
  peer: peerFact,
  serving: servingFact,
  load: loadFact,
  container: containerFact,
  quarantine: quarantineFact,
  volume: volumeFact,
  lacking: lackingFact,
  finding: findingFact,
  certificate: certificateFact,
  tenant: tenantFact,
  reach: reachFact,
} as const;

export type Kind = keyof typeof kinds;

export type Fact<K extends Kind> = z.output<(typeof kinds)[K]>;

/** The key of the only fact of its kind. */
export const keyOf = (kind: Kind, name?: string) => (name === undefined ? kind : `${kind}/${name}`);
