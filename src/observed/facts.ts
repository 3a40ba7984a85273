import { z } from 'zod';

// The facts that a node publishes about itself. Each is a separate gossip entry, so that a change
// sends only that fact. External text is truncated, because an entry has a size limit
// (`MAX_GOSSIP_ENTRY_BYTES`).

/** Only a long chain of errors exceeds this. */
const MAX_ERROR_CHARS = 1_000;
/** The limit for a line of health check output. */
const MAX_HEALTH_LINE_CHARS = 200;
/** The limit for each list of a volume's snapshots: the diverged ones and the safety snapshots. */
const MAX_SNAPSHOT_NAMES = 20;
/** The limits for the paths of subvolumes that are nested in a volume. */
const MAX_PATH_CHARS = 200;
const MAX_PATHS = 4;
const MAX_APP_NAMES = 20;

const truncatedTo = (maxChars: number) =>
  z.string().transform((text) => (text.length > maxChars ? `${text.slice(0, maxChars - 1)}…` : text));
const errorText = truncatedTo(MAX_ERROR_CHARS);

const peerFact = z.object({
  version: z.string(),
  commit: z.string().optional(),
  address: z.string(),
  /** The fields from here on are optional, so that every peer's version can be read. */
  architecture: z.string().optional(),
  /** The node's `witness` setting. */
  witness: z.boolean().optional(),
  /** The node's `zone` setting. */
  zone: z.string().optional(),
});

/** The node watches the records, and its proxies serve them up to this generation. */
const servingFact = z.object({ generation: z.number() });

/** Whether the node's proxies work. They are unchecked if `serving` is false and `error` is empty. */
const ingressFact = z.object({
  serving: z.boolean(),
  error: errorText,
  /** The node's `publicAddresses` setting. */
  addresses: z.array(z.string()),
});

/** Why the node cannot run apps although its peer works. */
const faultFact = z.object({
  part: z.enum(['docker', 'store']),
  cause: errorText,
  /** The apps that the node has handed over without their last state. */
  unsent: z.array(z.string()).transform((apps) => apps.slice(0, MAX_APP_NAMES)),
});

/** The node's part in the floating IP. `changed` identifies the settings that it has applied. */
const floatingIpFact = z.object({
  changed: z.number(),
  state: z.enum(['holding', 'standby', 'unable']),
  error: errorText,
});

const containerFact = z.object({
  app: z.string(),
  service: z.string(),
  name: z.string(),
  state: z.string(),
  health: z.string(),
  restarts: z.number(),
  down: z.boolean().default(false),
  oneOff: z.boolean().default(false),
  /** Why the container is unhealthy, if its health check reports a reason. */
  complaint: truncatedTo(MAX_HEALTH_LINE_CHARS).optional(),
  /** For a member of a quorum service: its role, and its replication lag in bytes. */
  member: z.object({ service: z.string(), role: z.string(), lagBytes: z.number() }).optional(),
});

const quarantineFact = z.object({ app: z.string(), part: z.string(), error: errorText });

const volumeFact = z.object({
  volume: z.string(),
  app: z.string(),
  live: z.boolean(),
  snapshots: z.number(),
  newest: z.string(),
  newestAt: z.number(),
  isDamaged: z.boolean().optional(),
  diverged: z.array(z.string()).transform((names) => names.slice(0, MAX_SNAPSHOT_NAMES)),
  /** The safety snapshots from a removal or an undo. */
  kept: z
    .array(z.string())
    .default([])
    .transform((names) => names.slice(-MAX_SNAPSHOT_NAMES)),
  /** The safety snapshots that are omitted from `kept`, because a volume was restored from them. */
  restored: z
    .array(z.string())
    .transform((names) => names.slice(-MAX_SNAPSHOT_NAMES))
    .optional(),
  replicatedTo: z.string(),
  replicatedAt: z.number(),
  intervalMs: z.number(),
  replicationError: errorText,
  /** Evidence that the node's clock is wrong. */
  clockDoubt: errorText.default(''),
  /** Subvolumes that are nested in the volume. */
  subvolumes: z
    .array(truncatedTo(MAX_PATH_CHARS))
    .transform((paths) => paths.slice(0, MAX_PATHS))
    .default([]),
  /** Why the volume cannot be replaced or replicated. */
  trouble: errorText.default(''),
  /** The reason of the resulting problem. */
  troubleReason: z.string().optional(),
  /** These describe the rounds of the volume's app on its master. */
  durability: truncatedTo(20).optional(),
  writeLagMs: z.number().optional(),
  bytesPerDay: z.number().optional(),
});

/** A release that the node needs as the app's slave, and why it is missing. */
const missingReleaseFact = z.object({ app: z.string(), error: errorText });

/** Why the node, as the app's slave, would refuse its failover. */
const standbyFact = z.object({ app: z.string(), cause: errorText, fix: errorText });

/** An app that the node's lease has frozen, or has killed and not started again. */
const pausedFact = z.object({ app: z.string(), isKilled: z.boolean() });

const writtenPaths = z.array(truncatedTo(MAX_PATH_CHARS));

/** The files that an unconverted app has written into its running release. Peers of 0.5.0 require `replaced`. */
const writesFact = z.object({
  app: z.string(),
  deployId: z.string(),
  paths: writtenPaths,
  replaced: writtenPaths,
});

/** The directories in `.written` that have files of an app. `count` includes those that are not listed. */
const savedFact = z.object({
  app: z.string(),
  directories: z.array(z.string()).transform((paths) => paths.slice(0, MAX_PATHS)),
  count: z.number(),
});

/** An error or warning of a periodic `covey node doctor` check. */
const findingFact = z.object({
  check: z.string(),
  state: z.string(),
  found: errorText,
  hint: errorText,
  /** Set if the finding concerns one app. */
  app: z.string().optional(),
  reason: z.string().optional(),
  subject: z.string().optional(),
  osUpdates: z.object({ securityUpdates: z.number(), rebootRequired: z.boolean() }).optional(),
});

/** A site certificate that is missing (`expiresAt` is 0) or overdue for renewal. */
const certificateFact = z.object({ app: z.string(), host: z.string(), expiresAt: z.number() });

/** A host without a certificate whose order is waiting until `orderAt`, or for a change in DNS. */
const orderFact = z.object({
  host: z.string(),
  /** Why DNS does not lead to the cluster. Empty if it does. */
  dns: errorText,
  /** The CA's error in the last attempt. Empty if there was none. */
  error: errorText,
  orderAt: z.number(),
});

/** The failing URLs of an app's sites on the node. */
const siteFact = z.object({
  app: z.string(),
  urls: z.array(z.object({ url: truncatedTo(MAX_PATH_CHARS), cause: z.string() })),
});

/** When the peer started, and whether it is ready to send notifications. */
const notifierFact = z.object({ startedAt: z.number(), hasChannels: z.boolean() });

/** A recently delivered notification: a hash of the event, and when the node observed the event. */
const receiptFact = z.object({ key: z.string(), at: z.number() });

/** A tenant's disk usage on the node. */
const tenantFact = z.object({ tenant: z.string(), diskBytes: z.number(), imageBytes: z.number() });

/** The memory and the replicated data of an app whose master is the node. */
const sizeFact = z.object({ app: z.string(), memoryBytes: z.number(), dataBytes: z.number() });

/** The networks, volumes and containers of its master that an app uses without owning them. */
const usesFact = z.object({
  app: z.string(),
  resources: z
    .array(z.object({ kind: z.string(), name: truncatedTo(MAX_PATH_CHARS) }))
    .transform((resources) => resources.slice(0, 20)),
});

/**
 * A volume that did not differ from a snapshot at the time in the `compared` fact. That time is a
 * separate fact, so that an idle node sends one entry per comparison, and not one per volume.
 */
const unchangedFact = z.object({ volume: z.string(), snapshot: z.string() });
const comparedFact = z.object({ at: z.number() });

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

/**
 * The schemas by the first part of an entry's key. Kinds with a second part can have many entries.
 */
export const factSchemas = {
  peer: peerFact,
  serving: servingFact,
  ingress: ingressFact,
  fault: faultFact,
  floating: floatingIpFact,
  load: loadFact,
  container: containerFact,
  quarantine: quarantineFact,
  volume: volumeFact,
  lacking: missingReleaseFact,
  standby: standbyFact,
  paused: pausedFact,
  writes: writesFact,
  saved: savedFact,
  finding: findingFact,
  certificate: certificateFact,
  order: orderFact,
  site: siteFact,
  notifier: notifierFact,
  receipt: receiptFact,
  tenant: tenantFact,
  size: sizeFact,
  uses: usesFact,
  unchanged: unchangedFact,
  compared: comparedFact,
  reach: reachFact,
} as const;

export type FactKind = keyof typeof factSchemas;

export type Fact<K extends FactKind> = z.output<(typeof factSchemas)[K]>;

/** Returns the gossip key of a fact. Omit `name` for a kind that has only one fact. */
export const factKeyOf = (kind: FactKind, name?: string) => (name === undefined ? kind : `${kind}/${name}`);
