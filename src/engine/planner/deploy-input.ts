import type { Identity } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import type { Release } from '../../app/release.ts';
import type { PastRelease } from '../../app/releases.ts';
import type { Existing } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import type { FenceAction } from '../actions/coordinator.ts';
import type { Survey } from '../actions/survey.ts';
import type { Choice } from './snapshot-choice.ts';

/** What the volumes of a release begin with. */
export type ReleaseData =
  /** What they hold now: it stays, or goes along to another master. */
  | { from: 'volumes' }
  /**
   * Snapshots of the master, where the app stays, or comes back. What none is chosen for goes on as
   * it is.
   */
  | { from: 'snapshots'; choices: readonly Choice[] }
  /** The new master's replicas. `fence`: it takes over by itself, and takes the old one's lease. */
  | { from: 'replicas'; fence?: FenceAction | undefined };

/** What a plan is made of. */
export interface DeployInput {
  /** Node that runs the operation. */
  coordinator: string;
  identity: Identity;
  /** Folder of the new deployment, the same on every node. */
  folder: string;
  /** Root of all deployments. */
  root: string;
  existing: Existing | undefined;
  /** Volumes that other apps have too: nothing removes them, and `existing` names none. */
  spared?: readonly string[];
  /** Volumes that other apps write to on the new master: nothing replaces what they hold. */
  ofBoth?: readonly string[];
  /** What is to be committed. */
  record: AppRecord;
  release: Release;
  /** The earlier release that this one is again: a rollback. */
  target?: PastRelease | undefined;
  /**
   * Those that it is to have, and a node that has them; `areLost`: what the master lacks is made
   * anew, since no node gives all. Null: all are.
   */
  images: (PastRelease['images'] & { areLost?: true }) | null;
  /** Of the same commit with the newest images that registries have: an update. */
  newest?: boolean | undefined;
  /** The peers have no certificates: no images go from node to node, and each makes its own. */
  insecure: boolean;
  data: ReleaseData;
  /** What the new master holds of the app now. */
  survey: Survey;
  /** What the old master holds, where it is another one. */
  oldSurvey: Survey | undefined;
  /** What the nodes besides the masters hold that have services, or are to, and can take part. */
  further: Readonly<Record<string, Survey>>;
  update: boolean;
  inMaintenance: boolean;
  /** The releases that are known of the app. */
  releases: readonly PastRelease[];
  /** Names of the live members. */
  live: readonly string[];
  /** Warnings from the caller's own checks. The plan lists them after the planner's. */
  warnings?: readonly Problem[];
  /** Milliseconds since the epoch. */
  now: number;
}
