import { isDeepStrictEqual } from 'node:util';
import { externalVolumes, referencedVolumes } from '../../app/claims.ts';
import { additionalNodes, perNodeVolumesOn } from '../../app/definition/balanced.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { projectOf } from '../../app/identity.ts';
import { clearScopeOf } from '../../app/plain-project.ts';
import { automaticFailoverOf } from '../../app/protection-goal.ts';
import type { AppRecord } from '../../app/record.ts';
import { pastReleaseDirectories, releaseImageIds, retainedReleases } from '../../app/releases.ts';
import { type AppSettings, isSameSettings, releaseSettingsOf } from '../../app/settings/settings.ts';
import { isAppStopped, onlyRunningField, stoppedServicesOf } from '../../app/stopped.ts';
import { validSiteHosts } from '../../render/haproxy/domains.ts';
import { wildcardFor } from '../../render/wildcards.ts';
import type { KnownServiceImages } from '../actions/health.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { type PlanBuilder, registerAction } from '../plan.ts';
import { addStartupHold } from './cutover.ts';
import type {
  DeployBase,
  DeployInput,
  FullReplacementInput,
  RollingUpdateInput,
  StopFirstInput,
} from './deploy-input.ts';
import { confirmedWritesFieldOf } from './undo.ts';

export interface ReleaseScript {
  script: string;
  args: string[];
  /** Distinguishes the script's step from that of another script. */
  suffix?: string;
}

export const runsUpdateScript = ({ update, release }: FullReplacementInput): boolean =>
  update && release.hasUpdateScript;

/** Returns the container name of each of `services`. */
export const containerNamesOf = ({ ct }: AppRecord, services: readonly string[]): Record<string, string> =>
  Object.fromEntries(Object.entries(ct).filter(([service]) => services.includes(service)));

/** Lets a node fetch the commit from the master, so that it needs no access to the repository. */
export function addFetch(
  steps: PlanBuilder,
  { identity, releaseDir, record, release }: DeployBase,
  node: string,
): void {
  const { project, repoUrl: repo, branch } = identity;
  const { master: from, trial } = record;
  const { commit } = release;
  const hosts = trial?.hosts;
  const settings = releaseSettingsOf(identity.name, record);
  const fetch = { kind: 'fetch', folder: releaseDir, project, repo, branch, commit, from, hosts } as const;
  steps.add(node, `fetch ${describeCode(commit, record.settings)} from ${from}`, {
    ...fetch,
    ...(trial?.offline && { offline: true }),
    ...(trial?.rehearsal && { isRehearsal: true }),
    ...(settings && { settings }),
  });
}

/**
 * Lets the slave fetch the commit. A slave that is down is skipped, since the app runs without it.
 */
export function addSlaveFetch(steps: PlanBuilder, input: DeployInput): void {
  const { slave } = input.record;
  if (slave !== null && input.live.includes(slave)) addFetch(steps, input, slave);
}

/** Copies the certificates before any request arrives, so that none has to be reissued. */
export function addCertificates(
  steps: PlanBuilder,
  { identity, record }: DeployBase,
  { node, from }: { node: string; from: string },
): void {
  const own = validSiteHosts(identity.name, record);
  // A preview may use the certificate of a wildcard that covers its host.
  const hosts = record.trial ? [...new Set([...own, ...own.map(wildcardFor)])] : own;
  if (hosts.length > 0)
    steps.add(node, `copy the TLS certificates from ${from}`, { kind: 'certificates', node: from, hosts });
}

/** Returns the title of the step in which another node gets the master's images. */
export function imageTransferTitle({ record, insecure }: Pick<DeployInput, 'record' | 'insecure'>): string {
  return insecure ? 'build the images' : `copy the images from ${record.master}`;
}

/** Lets a node get the images that step `from` has built or obtained on the master. */
export function addImages(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  node: string,
  options: { from: string; images?: Record<string, string>; services?: string[] },
  suffix?: string,
): string {
  const { releaseDir, identity, record } = input;
  const common = {
    folder: releaseDir,
    project: identity.project,
    giver: record.master,
    ...pinningFieldsOf(record),
  };
  const build = { kind: 'build', ...common, images: {}, reuse: {}, ...options } as const;
  return steps.add(node, imageTransferTitle(input), build, suffix);
}

/** Lets a node prepare for a tenant's containers, or reject them. */
export function addAdmit(steps: PlanBuilder, { record, data, target }: StopFirstInput, node: string): void {
  const { owner: tenant } = record;
  if (!tenant) return;
  const grows = data.from === 'volumes' && target === undefined;
  steps.add(node, `prepare the node for tenant ${tenant}`, { kind: 'admit', tenant, grows });
}

/** Returns the fields of a `build` step that pin the release: its tenant and its quorum members. */
export function pinningFieldsOf({ owner, balanced }: Pick<AppRecord, 'owner' | 'balanced'>) {
  const { quorum: services, nodes = [] } = balanced ?? {};
  return { ...(owner && { owner }), ...(services && { members: { services, nodes } }) };
}

/**
 * Sends the images to the slave in advance. In a failover, master and registry may be unreachable.
 */
export function addSlaveImages(steps: PlanBuilder, input: DeployInput, built: string): void {
  const { slave } = input.record;
  if (slave === null || !input.live.includes(slave)) return;
  const ready = addImages(steps, input, slave, { from: built }, 'ready');
  addPruneOn(steps, input, slave, { from: [built, ready], which: 'ready' });
}

export const SLAVE_CHECK_TITLE = 'check that the app could fail over to this node';

/** Returns a survey that inspects no volume. */
export const emptySurveyOf = (name: string) =>
  ({ kind: 'survey', name, project: projectOf(name), volumes: [] as string[], replicas: false }) as const;

/** Checks that the app could fail over. The step joins the parallel group before it, if there is one. */
export function addSlaveCheck(steps: PlanBuilder, { identity, record, live }: DeployInput): void {
  const { slave } = record;
  if (slave === null || !live.includes(slave) || !automaticFailoverOf(record)) return;
  const previous = steps.list.at(-1)?.id ?? '';
  const id = steps.add(slave, SLAVE_CHECK_TITLE, { ...emptySurveyOf(identity.name), standby: {} }, 'standby');
  steps.parallel.find((group) => group.includes(previous))?.push(id);
}

/** Without this step, the last states would fall under the retention of the app's new volumes. */
export function addLastStateSaving(steps: PlanBuilder, { lastStates = [] }: DeployInput): void {
  for (const [node, snapshots] of Map.groupBy(lastStates, (each) => each.node))
    steps.add(node, 'save the last state of the earlier volumes as safety snapshots', {
      kind: 'save-last-state',
      snapshots: snapshots.map(({ name }) => name),
    });
}

/**
 * Starts a release after the previous one has stopped. Services that the record lists as stopped
 * only get their containers and volumes.
 */
export function addStart(
  steps: PlanBuilder,
  input: FullReplacementInput,
  /**
   * `known`: the services that ran before. `scripts`: run in a container before the health check.
   */
  {
    newVolumes,
    known,
    scripts,
  }: { newVolumes: string[]; known: KnownServiceImages; scripts: readonly ReleaseScript[] },
): void {
  const { identity, releaseDir, record, existing } = input;
  const { name, project } = identity;
  const { master } = record;
  const registered = existing?.record.master === master ? existing.record : undefined;
  const inherits = registered !== undefined && { inherits: true };
  const only = onlyRunningField(record);
  const isStopped = isAppStopped(record);
  const title = isStopped ? 'create the containers without starting them' : 'start the containers';
  const created = steps.list.some(({ action }) => action.kind === 'create' && !action.scripted) && {
    created: true,
  };
  const start = {
    kind: 'start',
    folder: releaseDir,
    project,
    newVolumes,
    ...(record.trial && { isPreview: true }),
    ...confirmedWritesFieldOf(input, steps.list, newVolumes),
  } as const;
  // A failover has its hold already.
  if (!existing || (isAppStopped(existing.record) && input.data.from !== 'replicas'))
    addStartupHold(steps, input);
  const failover = resumesRunningCode(input) && { isFailover: true };
  steps.add(master, title, { ...start, ...inherits, ...only, ...created, ...failover });
  for (const { script, args, suffix } of scripts)
    steps.add(master, `run ${script}`, { kind: 'inside', folder: releaseDir, project, script, args }, suffix);
  const sites = upstreamsOf(record);
  if (!isStopped)
    steps.add(
      master,
      failover ? 'wait for the containers to start' : 'wait until the containers are healthy',
      {
        kind: 'health',
        folder: releaseDir,
        project,
        sites,
        known,
        ...only,
        ...failover,
      },
    );
  steps.add(master, 'register the Consul health checks', registerAction(name, record, registered));
}

/**
 * Returns whether the plan fails over the commit that was running. An undo would then only prolong the
 * outage. New code must prove healthy as in any deploy, because the running commit is still an option.
 */
function resumesRunningCode(input: FullReplacementInput): boolean {
  const { data, existing, release } = input;
  const isSameCommit = (existing?.record.commit ?? release.commit) === release.commit;
  return data.from === 'replicas' && isSameCommit && !runsUpdateScript(input);
}

/** Stops the services that are recorded as stopped, in case a script has started them. */
export function addHaltAfterScripts(steps: PlanBuilder, project: string, record: AppRecord): void {
  if (!record.stopped) return;
  const halt = { kind: 'halt', project, only: stoppedServicesOf(record) } as const;
  steps.add(record.master, 'make sure that the stopped services are not running', halt);
}

/** Adds the cleanup after the commit. Each node that had a role keeps what its new role needs. */
export function addCleanup(steps: PlanBuilder, input: DeployInput, old: AppRecord): void {
  const { record, live } = input;
  const formerNodes = [...new Set([record.master, old.master, ...(old.slave ? [old.slave] : [])])];
  for (const node of formerNodes.filter((each) => live.includes(each))) {
    const stays = [record.master, record.slave, ...additionalNodes(record)].includes(node);
    const wasMaster = node === old.master && node !== record.master;
    // An old master loses its live volumes even if it becomes the slave, which only has snapshots.
    const everything = wasMaster || !stays;
    const volumes = everything ? old.volumes : droppedVolumes(record, old);
    const moved = wasMaster ? volumes.filter((volume) => record.volumes.includes(volume)) : [];
    addCleanupOn(steps, input, node, { stays, everything, volumes, moved, isOut: !stays });
  }
}

/**
 * Adds the cleanup of one node. With `stays`, the node keeps the release directories that are still
 * needed. `isOut` means that no part of the app runs there any longer.
 */
export function addCleanupOn(
  steps: PlanBuilder,
  input: DeployInput,
  node: string,
  options: { stays: boolean; everything: boolean; volumes: string[]; moved?: string[]; isOut: boolean },
): void {
  const { identity, releaseDir, existing, record } = input;
  const staying = perNodeVolumesOn(node, record);
  const retained = [
    ...(input.protectedVolumes ?? []),
    ...externalVolumes(existing?.record, record),
    ...staying,
  ];
  const { name, project } = identity;
  const { stays, everything, volumes, moved = [], isOut } = options;
  steps.add(node, isOut ? 'remove the app from this node' : 'clean up the previous release', {
    kind: 'clear',
    folder: stays ? releaseDir : '',
    project,
    name,
    everything,
    volumes,
    leftTo: '',
    ...(moved.length > 0 && { moved }),
    past: stays && existing ? pastDirectoriesAfter(input, existing.record) : [],
    ...(retained.length > 0 && { spared: retained }),
    ...(everything && { copies: true }),
    ...clearScopeOf(record),
  });
}

/** Returns the `pastReleaseDirectories` that apply once the planned release is committed. */
function pastDirectoriesAfter({ identity, releases, release }: DeployInput, old: AppRecord): string[] {
  const records = [...retainedReleases(releases).map(({ record }) => record), old];
  return pastReleaseDirectories(identity.name, records, release.commit);
}

/**
 * Returns the volumes that the new release no longer uses, not even as external or non-replicated.
 */
export function droppedVolumes(record: AppRecord, old: AppRecord): string[] {
  const used = referencedVolumes(record);
  return old.volumes.filter((volume) => !used.includes(volume));
}

/** Untags the images that no rollback can use any longer, on every node that may have them. */
export function addPrune(steps: PlanBuilder, input: DeployInput, built: string): void {
  const { existing, record, releases, additionalSurveys, live } = input;
  const before = existing?.record.slave;
  const nodes = new Set([
    ...releases.map(({ images }) => images.node),
    record.master,
    ...Object.keys(additionalSurveys),
    ...(before && before !== record.slave ? [before] : []),
  ]);
  const staying = [record.master, record.slave, ...additionalNodes(record)];
  for (const node of [...nodes].filter((each) => live.includes(each)))
    addPruneOn(steps, input, node, staying.includes(node) ? { from: [built] } : { isOut: true });
}

function addPruneOn(
  steps: PlanBuilder,
  { identity, releases, survey }: DeployInput,
  node: string,
  { from, isOut = false, which: suffix }: { from?: string[]; isOut?: boolean; which?: string },
): void {
  // A new app has no old images.
  if (releases.length === 0) return;
  // A rollback gets images from the node that ran the release, not from other nodes without a role.
  const past = retainedReleases(releases).filter(({ images }) => !isOut || images.node === node);
  const inUse = isOut ? [] : [...Object.values(survey.images), ...Object.values(runningImagesOf(survey))];
  const keep = [...new Set([...past.flatMap(({ images }) => releaseImageIds(images)), ...inUse])];
  const needed = { keep, ...(from && { from }), ...(isOut && { everything: true }) };
  const prune = { kind: 'prune', project: identity.project, ...needed } as const;
  steps.add(node, 'remove unused images', prune, suffix);
}

/** Names a release's code in a step title. The commit of an upload is internal, and unknown to its user. */
export function describeCode(commit: string, settings: AppSettings | null | undefined): string {
  return settings?.source?.kind === 'upload' ? 'the uploaded files' : `commit ${abbreviateCommit(commit)}`;
}

export function abbreviateCommit(commit: string): string {
  return commit.slice(0, 10);
}

/**
 * Returns the image ID of each service that runs on a node, leaving out the services in `except`.
 */
export function runningImagesOf(
  { containers }: Pick<NodeSurvey, 'containers'>,
  except: readonly string[] = [],
): Record<string, string> {
  return Object.fromEntries(
    containers.flatMap(({ service, imageId }) =>
      imageId === undefined || except.includes(service) ? [] : [[service, imageId]],
    ),
  );
}

/**
 * Returns the services that are known to work, because they ran before with the same configuration
 * and data:
 * - If the commit is unchanged, these are all services. A commit is treated as changed if any
 *   volume starts empty.
 * - Otherwise, if the app stays on its node, they are the services whose compose configuration is
 *   unchanged.
 *
 * Each service maps to its image ID, because a tag may have moved. A service that is rebuilt from
 * the same commit gets a new ID, so it maps to null, which matches any image. The result is empty
 * for a rollback to an earlier release or to earlier data.
 */
export function knownGoodServices(input: StopFirstInput, newVolumes: readonly string[]): KnownServiceImages {
  const { existing, record, release, survey, oldSurvey = survey, data, target } = input;
  if (!existing || target || data.from !== 'volumes') return {};
  const { commit, master, settings } = existing.record;
  const isSame =
    commit === release.commit && isSameSettings(settings, record.settings) && newVolumes.length === 0;
  // After an update, the base image of a build may have changed.
  const isRebuilt = isSame && !input.newest;
  const unchanged = master === record.master ? release.unchanged : [];
  const known = Object.entries(runningImagesOf(oldSurvey))
    .filter(([service]) => isSame || unchanged.includes(service))
    .map(([service, image]) => [service, isRebuilt && release.built.includes(service) ? null : image]);
  return Object.fromEntries(known);
}

/** Adds the step that passes the links to the master if no node has a record with them, as in a rename. */
export function addChangedLinks(
  steps: PlanBuilder,
  { existing, identity, releaseDir, record }: DeployBase,
): void {
  const [before, links] = [existing?.record.links ?? [], record.links ?? []];
  if (isDeepStrictEqual(before, links)) return;
  const release = { folder: releaseDir, project: identity.project };
  steps.add(record.master, 'prepare the links', { kind: 'links', ...release, links, before });
}
