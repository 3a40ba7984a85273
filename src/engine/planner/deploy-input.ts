import type { ReleaseComparison } from '../../app/changes/service-change.ts';
import type { DatabaseConversion } from '../../app/databases/changes.ts';
import type { Identity } from '../../app/identity.ts';
import type { ImageOrigins } from '../../app/origins.ts';
import type { AppRecord, NamedRecord } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { PastRelease } from '../../app/releases.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import type { FenceAction } from '../actions/coordinator.ts';
import type { ImageSelection } from '../actions/images.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { Action, MoveEstimate, Plan } from '../plan.ts';
import type { SnapshotChoice } from './snapshot-choice.ts';

/** The data with which the volumes of a release start. */
export type ReleaseData =
  /** The current data. It stays in place, or moves to the new master. */
  | { from: 'volumes' }
  /**
   * Snapshots, for an app that stays on its master or is being recreated. A volume without a chosen
   * snapshot keeps its data.
   */
  | { from: 'snapshots'; choices: readonly SnapshotChoice[] }
  /**
   * The new master's replicas. `fence` is set in an automatic failover, to revoke the old master's
   * lease.
   */
  | { from: 'replicas'; fence?: FenceAction | undefined };

/** The data that the running release has written next to its code, or still may. */
export interface WritesFinding {
  /** Set if the deploy leaves such data behind. It is the plan's first warning. */
  warning?: Problem;
  /** The action that checks the directory again before the commit, and the node that has it. */
  recheck?: { node: string; action: Action };
  /** True if the deploy must fail instead of replacing a mounted file that the app has changed. */
  rejectsConflicts?: boolean;
  /** The dropped volumes that have nothing but the files of a release. */
  unwritten?: readonly string[];
}

/** The findings of `Up` about the new record, for the plan's summary and its last warnings. */
export interface RecordReview extends Pick<NonNullable<Plan['summary']>, 'dns' | 'undecidedLabels'> {
  warnings: readonly Problem[];
}

/** The app and its new release. A start-first deploy needs nothing else. */
export interface DeployBase {
  identity: Identity;
  /** The directory of the new release, which is the same on every node. */
  releaseDir: string;
  /** The directory that contains all release directories. */
  root: string;
  existing: ExistingRecord | undefined;
  /** The record to commit. */
  record: AppRecord;
  release: Release;
  /** The app's current state on the new master. */
  survey: NodeSurvey;
  inMaintenance: boolean;
}

/** The input for stopping services, filling their volumes and starting them. A partial deploy needs this. */
export interface StopFirstInput extends DeployBase {
  data: ReleaseData;
  /** Volumes that other apps use too. They are never removed, and `existing` does not list them. */
  protectedVolumes?: readonly string[];
  /** Volumes that other apps write to on the new master. Their data is never replaced. */
  jointlyWritten?: readonly string[];
  /** For a new preview: the locked app whose data it starts with, and that app's running release. */
  copyOf?: (NamedRecord & { release: Pick<Release, 'volumes'> }) | undefined;
  /** The app's current state on the old master, if that is another node. */
  oldSurvey: NodeSurvey | undefined;
  /** For a rollback: the earlier release to return to. */
  target?: PastRelease | undefined;
  /** True for an update: the same commit with the newest images from the registries. */
  newest?: boolean | undefined;
  writes?: WritesFinding;
}

/** The input for replacing everything, which may also move, convert or adapt the data. */
export interface FullReplacementInput extends StopFirstInput {
  /**
   * The images to reuse, and a node that has them. `areLost` means that no node can send all of
   * them, so the master rebuilds those that it is missing. If null, all images are built or pulled.
   */
  images: (PastRelease['images'] & { areLost?: true }) | null;
  /** The databases to convert, and the image IDs of the running ones by service. */
  conversions?: { list: readonly DatabaseConversion[]; images: Record<string, string> } | undefined;
  /** For a new preview with other database images: the IDs of the original's, by service. */
  originalDatabases?: Record<string, string> | undefined;
  /** The ID of the operation. A conversion needs it for the maintenance mode. */
  requestId?: string;
  /** Whether update.sh runs if the release has one. */
  update: boolean;
  /** Milliseconds since the epoch. */
  now: number;
}

/** The input for updating the additional nodes, and replacing everything on the master. */
export interface RollingUpdateInput extends FullReplacementInput {
  /** The surveys of the additional nodes that run or will run services, and that can take part. */
  additionalSurveys: Readonly<Record<string, NodeSurvey>>;
  /** True if the peers have no certificates. They cannot send images, so each node builds its own. */
  insecure: boolean;
}

/** The input for choosing the replacement, and for the steps that every deploy has before and after it. */
export interface DeployInput extends RollingUpdateInput {
  /** The node that runs the operation. */
  coordinator: string;
  /** Names of the live members. */
  live: readonly string[];
  /** The app's list of releases. */
  releases: readonly PastRelease[];
  /** The images, by service, that the master has pulled or built before the plan, and their sources. */
  prepared?: { ids: Readonly<Record<string, string>>; origins: ImageOrigins } | undefined;
  /** Set if the update is limited to given digests. */
  selection?: ImageSelection | undefined;
  /** Set if an app with settings gets a new release on its master. */
  comparison?: ReleaseComparison | undefined;
  /** The last snapshots of earlier volumes with the release's names, to save as safety snapshots. */
  lastStates?: readonly { node: string; name: string }[];
  /** Whether the last step checks that the app could fail over to its replica node. */
  checksSlave?: boolean;
}

/** The caller's findings that a plan only reports. They affect no step. */
export interface DeployNotes {
  /** Warnings from the caller's own checks. The plan lists them after the planner's. */
  warnings?: readonly Problem[];
  /** Warnings that the plan lists after those about anonymous volumes. */
  lastWarnings?: readonly Problem[];
  /** Hides other owners' apps in the warnings, except in those of `review`. */
  redact?: ((warning: Problem) => Problem) | undefined;
  review?: RecordReview | undefined;
  expected?: MoveEstimate | undefined;
}
