import { z } from 'zod';
import type { Tenant } from '../../../access/people.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { Baseline } from '../../../engine/actions/readiness/baseline.ts';
import type { ActionKind } from '../../../engine/plan.ts';
import type { Problem } from '../../../lib/problem.ts';
import { warningDetailsSchema } from '../../../lib/warning-schema.ts';

/** The phases of an isolated copy, in order. The last one is reported only if the others succeeded. */
export const COPY_PHASES = ['load', 'start', 'ask', 'clear'] as const;

export type CopyPhase = (typeof COPY_PHASES)[number];

export interface CopyOptions {
  signal: AbortSignal;
  report: (phase: CopyPhase, detail: string) => void;
}

/** How the replica of a failover test compares with the master. See `FailoverTest.comparison`. */
export const replicaComparisonSchema = z.looseObject({ result: z.string(), detail: z.string() });

export type ReplicaComparison = z.output<typeof replicaComparisonSchema>;

/** The result of a copy that has responded, as reported by the node that ran it. */
export const copyResultSchema = z.object({
  node: z.string(),
  /** The time from the start of loading until the copy responded, in milliseconds. */
  took: z.number(),
  /** A human-readable summary of what was checked and compared. */
  found: z.string(),
  /** With `expected`: the time from the start of the awaited services until the copy was ready, in ms. */
  startupMs: z.number().optional(),
  /** Only for a failover test. */
  comparison: replicaComparisonSchema.optional(),
  /** Warnings for the caller. The copy responded despite them. */
  warnings: z.array(z.string()),
  warningDetails: warningDetailsSchema,
});

export type CopyResult = z.output<typeof copyResultSchema>;

/** The directories that a source fills. They are removed with the copy. */
interface CopyWorkspace {
  /** A subvolume. A source creates `volumes/FULL_NAME` and `release/DIRECTORY_NAME` in it. */
  directory: string;
  /** A directory in memory, for secrets. */
  memory: string;
  /** Errors: `refused` if storing this many bytes would leave too little space for the apps. */
  assertFreeSpace(bytes: number): Promise<void>;
}

/** The app that a source has loaded. */
export interface CopyContents {
  /** The name under which the release was pinned. It differs from the app's name after a rename. */
  name: string;
  record: AppRecord;
  /** The services that the copy does not start. */
  stoppedServices?: readonly string[];
  /** Describes the loaded data. */
  summary: string;
  /** Returns undefined if the secret is not set. */
  readSecret(name: string): Promise<Buffer | undefined>;
}

/** The origin of a copy's release, data and secrets, such as a backup or a slave's replicas. */
export interface CopySource {
  app: string;
  /** Names the copy in messages, such as "test restore". */
  term: string;
  /** Names the origin at the start of a sentence, such as "The backup of shop". */
  origin: string;
  /** The next step for the user, by the cause of the failure. */
  hints: { release: string; variables: string; secret(name: string): string; response: string };
  /** The copy is cancelled as soon as an operation runs one of these steps on this node. */
  yieldsTo?: readonly ActionKind[];
  /** Called with the app whose step has cancelled the copy. */
  onYield?(app: string): void;
  /** Set for a new release. It must respond like the running app, and stay up for a while. */
  expected?: { baseline: Baseline; awaitedServices: readonly string[] };
  /**
   * Runs when the copy's release, images and volumes are in place. Its time is added to `startupMs`.
   * `volumesDir` contains a directory for each replicated volume, under the volume's full name.
   */
  beforeStart?(copy: { releaseDir: string; volumesDir: string }, options: CopyOptions): Promise<void>;
  /** If true, the copy can reach the hosts in `x-covey.rehearsal.allow-hosts` of its release. */
  allowsHosts?: boolean;
  /** The tenant whose disk limit applies to the copy. Its time is limited too. */
  tenant?: Tenant | undefined;
  load(workspace: CopyWorkspace, signal: AbortSignal): Promise<CopyContents>;
  /** Returns the warning for a host path that is empty in the copy. */
  missingPathWarning(path: string): Problem;
  /** Returns a text to add to the responses of the copy's sites. */
  compareResponses?(record: AppRecord, signal: AbortSignal): Promise<string | undefined>;
}

/**
 * Loads an app into a copy that is isolated from the network, waits until the copy responds, and
 * removes it. The copies of a node run one at a time.
 * Errors: those of the source; `refused` if the node has too little free space or the copy exceeds a
 * limit, `not-found` if an image is unavailable, `locked` if the copy has yielded to an app, `failed`
 * if it does not become ready.
 */
export type RunCopy = (source: CopySource, options: CopyOptions) => Promise<CopyResult>;
