import type { TenantView } from '../../../access/tenant-view.ts';
import type { ClaimContext } from '../../../app/claims.ts';
import type { SettingFields } from '../../../app/description/apply.ts';
import type { AppState } from '../../../app/description/row.ts';
import type { Description } from '../../../app/description/table.ts';
import type { AccessChange } from '../../../app/entrances/change.ts';
import type { Identity } from '../../../app/identity.ts';
import type { PreviewSettings } from '../../../app/preview.ts';
import type { AppRecord } from '../../../app/record.ts';
import type { Release } from '../../../app/release.ts';
import type { PastRelease } from '../../../app/releases.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import type { AppRecords, ExistingRecord } from '../../../cluster/records.ts';
import type { TenantViewer } from '../../../cluster/tenant-view.ts';
import type { Member } from '../../../consul/members.ts';
import type { NodeSurvey } from '../../../engine/actions/survey.ts';
import type { EngineContext } from '../../../engine/context.ts';
import type { RecordUpdate } from '../../../engine/operations/change.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { OperationRequest } from '../../../engine/operations/request.ts';
import type { Plan } from '../../../engine/plan.ts';
import type { DeployInput, RecordReview } from '../../../engine/planner/deploy-input.ts';
import type { SnapshotChoice } from '../../../engine/planner/snapshot-choice.ts';
import type { Rehearsal__Output as Rehearsal } from '../../../generated/covey/v1/Rehearsal.ts';
import type { Problem } from '../../../lib/problem.ts';
import type { AppNeeds, AppNodes } from '../../../placement/candidates.ts';
import type { Vault } from '../../secrets/index.ts';
import type { AppOwner } from '../../tenants/index.ts';
import type { ObtainReleaseInput } from './obtain.ts';

/**
 * The engine, and the app's secrets, which a deploy compares with those that the release requests.
 */
export interface DeployDeps extends EngineContext {
  vault: Vault;
}

/** The state of an app and its cluster, read under the app's lock. */
export interface LockedAppState {
  records: AppRecords;
  existing: ExistingRecord | undefined;
  /** Names of the live members. */
  live: string[];
}

/** The release to deploy, its nodes, and the source of its images and data. An absent setting keeps its value. */
export interface ReleaseSpec
  extends SettingFields,
    Pick<DeployInput, 'target' | 'images' | 'data' | 'copyOf' | 'update'> {
  identity: Identity;
  /** Empty for the newest commit of the branch. */
  commit: string;
  master: string;
  /** Empty for no slave. */
  slave: string;
  /** Set if covey may choose the nodes. It gets the needs that only the release shows. */
  chooseNodes?(needs: Pick<AppNeeds, 'companions' | 'unpreparedNodes' | 'blockedSlaves'>): AppNodes;
  /** The operator has chosen to run the app without a slave. */
  declinesSlave?: boolean;
  /** Changes to the settings that outlive releases, which are applied after those of `x-covey`. */
  changes?: Description;
  /** The settings that a flag has chosen, so that `x-covey` does not replace them. */
  chosenKeys?: readonly string[];
  /** Use the registries' newest images, even if the commit is already running. */
  newest?: boolean;
  /** Limits `newest` to these images and base images: name -> digest. */
  imageDigests?: ReadonlyMap<string, string> | undefined;
  /** Applies each `pull_policy` even if the commit is already running, unless the app moves. */
  refresh?: boolean;
  /** Replaces all services, including those that are unchanged. */
  forceRecreate?: boolean;
  /** Set for a preview. If absent, the app keeps its current setting. */
  preview?: PreviewSettings | undefined;
  /**
   * For an app that is made from another record, such as a preview or a restored backup: that record. The
   * app admits no client that it does not. See `AccessRequest`.
   */
  original?: { record: AppRecord; isCopy: boolean; isReplay?: boolean };
  /** The release's settings, or null for none. If absent, the app keeps its current settings. */
  settings?: AppSettings | null | undefined;
  /** Stops the app in this deploy, or starts it if null. If absent, it stays stopped or running. */
  stopped?: AppRecord['stopped'];
  /** Marks the app as being imported. It must be `stopped` too. If absent, the mark is unchanged. */
  importing?: AppRecord['importing'];
  /** For an import: service -> the tag of an image on the master that replaces its build or pull. */
  importedImages?: Readonly<Record<string, string>>;
  /** For a rehearsal: service -> the name of its image with another tag, which is pulled instead. */
  otherTags?: Readonly<Record<string, string>>;
  /** `images` have passed a rehearsal, so none of them may be pulled or built again. */
  hasTestedImages?: boolean;
  /** A new kept rehearsal has its secrets already, and gets none of its original's. */
  hasOwnSecrets?: boolean;
  /** Replaces the choices in `data`, for volumes whose names only the release shows. */
  chooseSnapshots?(release: Release): SnapshotChoice[];
  /** Open questions about the settings get their default answers. */
  acceptDefaults?: boolean | undefined;
  /** The volume keys and host paths that the app may start to share with other apps. */
  sharedStorage?: readonly string[];
  /** A dry run lists the problems with the settings in its summary instead of failing. */
  listsProblems?: boolean | undefined;
  /** The nodes that have the release's files, if no record names them. */
  ran?: ObtainReleaseInput['fetch']['ran'];
  /** Checks the new record as the last thing before the plan is made. It may refuse the deploy. */
  review?(record: AppRecord, release: Release): Promise<RecordReview>;
  /** Returns further fields of the record to commit. */
  recordFields?(record: AppRecord, plan: Plan): Partial<AppRecord>;
}

/** Returns the release to deploy, or throws a CoveyError if the request cannot be fulfilled. */
export type ResolveSpec = (state: LockedAppState) => ReleaseSpec | Promise<ReleaseSpec>;

/** A request of `Deploy` or `Up`. Its functions are called under the app's lock. */
export interface RequestedRelease {
  request: OperationRequest;
  rehearsal: Rehearsal | null;
  rehearsalId: string;
  resolveSpec(state: LockedAppState, operation: AppOperation): Promise<ReleaseSpec>;
  /** Returns true if there is nothing to deploy, after it has reported the outcome. */
  isFinished?(operation: AppOperation): Promise<boolean>;
}

/** A deploy before its first step. Each phase returns its input with its own findings added. */
export interface RequestedDeploy extends LockedAppState {
  operation: AppOperation;
  spec: ReleaseSpec;
  members: readonly (Member & { witness?: boolean })[];
  /** The release's settings. Undefined if the app has none. */
  settings: AppSettings | undefined;
  /** Describes the ports and domains that covey has closed in these settings. */
  keptClosed?: readonly Problem[];
  /** The app's current record. Undefined for a new app. */
  old: AppRecord | undefined;
  /** The readable records of all other apps. */
  others: readonly ExistingRecord[];
  /** The live nodes whose architectures and sites the deploy takes into account. */
  considered: readonly string[];
  claimContext: ClaimContext;
  /** The action that fetches the release into its new directory. */
  fetch: ObtainReleaseInput['fetch'];
  /** Set if a tenant has requested the deploy. */
  viewer: TenantViewer | undefined;
  /** Hides other owners' apps from that tenant. */
  tenantView: TenantView | undefined;
}

export interface FetchedDeploy extends RequestedDeploy {
  masterMember: Member;
  /** The app's earlier releases. */
  releases: readonly PastRelease[];
  /** Undefined if the app belongs to no tenant. */
  owner: AppOwner | undefined;
  commit: string;
  /**
   * The commit has already run for this tenant with the same settings and app name, so a policy
   * violation is only a warning.
   */
  hasRun: boolean;
}

export interface InspectedDeploy extends FetchedDeploy {
  release: Release;
}

export interface AdmittedDeploy extends InspectedDeploy {
  /** The record to commit. */
  record: AppRecord;
  access: AccessChange;
  /** The result of `withSettingChanges`. `keys` are the app's own Consul keys before and after. */
  described: Pick<RecordUpdate, 'record' | 'writes'> & { keys?: [AppState['keys'], AppState['keys']] };
  quotaWarnings: readonly Problem[];
  architectureWarnings: readonly Problem[];
}

export interface SurveyedDeploy
  extends AdmittedDeploy,
    Pick<DeployInput, 'survey' | 'oldSurvey' | 'protectedVolumes'> {
  /** The full names of the release's volumes. */
  volumes: readonly string[];
  /** Set for a new app. */
  first: { repo: string; branch: string; owner: string | undefined } | undefined;
  /** Containers of other projects on the master that use the release's names or volumes. */
  foreign: NodeSurvey['others'];
}

export interface PlacedDeploy extends SurveyedDeploy, Pick<DeployInput, 'jointlyWritten' | 'data'> {
  claimWarnings: readonly Problem[];
}
