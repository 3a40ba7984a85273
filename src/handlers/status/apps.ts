import type { Follow } from '../../app/follow.ts';
import { lockKey } from '../../app/keys.ts';
import { describeProtection } from '../../app/protection.ts';
import { unreplicatedDataOf } from '../../app/protection-goal.ts';
import { siteUrls } from '../../app/record.ts';
import { isAppStopped, stoppedServicesOf } from '../../app/stopped.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { describeLinksOf } from '../../cluster/links.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { appSizes } from '../../cluster/placement/cluster-nodes.ts';
import { sharingAppsOf } from '../../cluster/placement/sharing-apps.ts';
import { type AppRecords, appNotFoundError, type ExistingRecord, recordsOf } from '../../cluster/records.ts';
import { reportedWritesOf } from '../../cluster/release-writes.ts';
import { balancedRows, quorumRows } from '../../cluster/services.ts';
import { type StatusReason, statusProblem } from '../../cluster/status-reasons.ts';
import { parseLockHolder } from '../../consul/lock-holder.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import type { App } from '../../generated/covey/v1/App.ts';
import type { AppImage__Output as AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { AppReply } from '../../generated/covey/v1/AppReply.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { siteCertificateProblems } from '../certificates/index.ts';
import { followProblems, toFollowingMessage } from '../follow/index.ts';
import { queryAppImages } from '../images/index.ts';
import { toPastOperationMessage } from '../operations/index.ts';
import { listAppReleases } from '../releases/index.ts';
import { failingSiteProblems } from '../sites/index.ts';
import { replicationProblems, volumeRows } from '../volumes/index.ts';
import {
  appHealthState,
  type ClusterHealth,
  clusterHealth,
  deadMasterProblems,
  unreachableNodeProblem,
} from './outages.ts';
import { withoutExpectedProblems } from './planned-operations.ts';
import type { ProblemTimes } from './problem-times.ts';
import { protectionProblems } from './protection-problems.ts';
import { type RecoveryFixDeps, withRecoveryFixes } from './recovery-fixes.ts';
import { assessApps, type RiskDeps } from './risks.ts';
import { findingProblems, runtimeProblems } from './status.ts';

interface AppRow extends App {
  name: string;
  error: string;
}

interface AppStatusDeps extends ClusterContext, RiskDeps, RecoveryFixDeps {
  /** Returns the apps that follow their branch, by name. */
  follows: () => ReadonlyMap<string, Follow>;
  problemTimes: ProblemTimes;
}

export function appsHandler(deps: Pick<AppStatusDeps, 'follows'> & RiskDeps): RpcHandlers['Cluster']['Apps'] {
  const { memory, follows } = deps;
  return async () => {
    const { apps: cachedApps, maintenance } = memory.view();
    // The records are cached on disk, so they are listed even before any node has reported.
    const health = ifAvailable(() => clusterHealth(memory));
    return { apps: appRows(recordsOf(cachedApps), maintenance, health, follows(), deps) };
  };
}

/** Returns a row for each record, sorted by name. The row of an unreadable record has the error. */
function appRows(
  records: AppRecords,
  inMaintenance: ReadonlySet<string>,
  health: ClusterHealth | undefined,
  follows: ReadonlyMap<string, Follow>,
  { memory, allowedNodes }: RiskDeps,
): AppRow[] {
  const sizes = appSizes(health?.nodes ?? []);
  const sharing = sharingAppsOf({ apps: records.readable, nodes: health?.nodes ?? [] });
  const withFailingSite = new Set(
    failingSiteProblems(memory, records.readable, health?.nodes ?? []).map(({ app }) => app),
  );
  const stateOf = (app: ExistingRecord) => {
    const state = health ? appHealthState(app, health) : 'unknown';
    return state === 'live' && withFailingSite.has(app.name) ? 'degraded' : state;
  };
  const readable = records.readable.map(({ name, record, index }, at) => ({
    ...balanceFieldsOf({ name, record, index }, health?.nodes),
    name,
    state: stateOf({ name, record, index }),
    repo: record.repo_url,
    branch: record.branch,
    source: sourceTextOf(record),
    master: record.master,
    slave: record.slave ?? '',
    deployId: record.deploy_id ?? '',
    deployDate: record.deploy_date,
    urls: siteUrls(record),
    services: Object.keys(record.ct).toSorted(),
    ...((record.protection?.length || record.port_protection?.length) && {
      protections: describeProtection(record),
    }),
    ...(record.former_names?.length && { formerNames: record.former_names.map((each) => each.name) }),
    ...describeLinksOf(memory.view(), { name, record }),
    volumes: record.volumes,
    maintenance: inMaintenance.has(name),
    ...stopFieldsOf(record),
    generation: index,
    error: '',
    unreplicated: [...unreplicatedDataOf(record), ...reportedWritesOf(health?.nodes ?? [], { name, record })],
    owner: record.owner ?? '',
    ...(record.owner && { allowedNodes: [...allowedNodes(record.owner)] }),
    size: sizes.get(name),
    ...(sharing[at]?.uses?.length && { uses: [...sharing[at].uses] }),
    ...(sharing[at]?.provides?.length && { provides: [...sharing[at].provides] }),
    cpus: record.takes?.cpus ?? 0,
    memoryBytes: record.takes?.memory ?? 0,
    following: toFollowingMessage(follows.get(name)),
    updates: updateScheduleOf(record),
    trial: record.trial
      ? { of: record.trial.of, until: record.trial.until, moment: record.trial.moment ?? 0 }
      : null,
  }));
  const unreadable = records.unreadable.map(({ name, index, error }) => ({
    name,
    generation: index,
    maintenance: inMaintenance.has(name),
    error,
  }));
  return [...readable, ...unreadable].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

function stopFieldsOf(record: ExistingRecord['record']): Pick<App, 'stopped' | 'importing'> {
  if (!record.stopped) return {};
  const { by, at } = record.stopped;
  const services = isAppStopped(record) ? [] : stoppedServicesOf(record);
  return { stopped: { services, by, at }, importing: record.importing?.source ?? '' };
}

function sourceTextOf({ settings }: ExistingRecord['record']): string {
  const source = settings?.source;
  if (source === undefined) return '';
  return source.kind === 'upload' ? 'upload' : `${source.repo} ${source.branch}`;
}

/**
 * Returns the fields that describe how an app runs on several nodes. `even` is true if all of its
 * services are quorum services.
 */
function balanceFieldsOf(app: ExistingRecord, nodes: readonly NodeStatus[] | undefined) {
  const balanced = balancedRows(app, nodes);
  const quorumServices = app.record.balanced?.quorum ?? [];
  const even =
    quorumServices.length > 0 && Object.keys(app.record.ct).every((each) => quorumServices.includes(each));
  return { balanced, quorum: quorumRows(app, balanced), even };
}

export function appHandler(deps: AppStatusDeps): RpcHandlers['Cluster']['App'] {
  return async ({ app: name }, { signal }) => {
    const { apps, maintenance } = deps.memory.view();
    const records = recordsOf(apps.filter((each) => each.name === name));
    const health = clusterHealth(deps.memory);
    const follows = deps.follows();
    const [row] = appRows(records, maintenance, health, follows, deps);
    if (row === undefined) throw appNotFoundError(name);
    const [existing] = records.readable;
    const [outdatedImages, retained, lock, last] = await Promise.all([
      existing ? newerImages(deps, existing, signal) : [],
      // The releases of an unreadable record are not listed.
      tryRead(async () => existing && listAppReleases(deps, existing, signal)),
      tryRead(() => loadLockHolder(deps, name, signal)),
      tryRead(async () => (await loadHistory(deps.kv, name, signal))?.findLast(({ light }) => !light)),
    ]);
    const { releases = [], problem } = retained.value ?? {};
    const { problems: running, ...described } = describeApp(row, records, health, Date.now());
    const dead = deadMasterProblems(records.readable, health);
    const assessed = assessApps(deps, recordsOf(apps).readable, health, Date.now());
    const queryProblem = (reason: StatusReason, subject: string, cause: string | undefined): Problem[] =>
      cause
        ? [statusProblem(reason, { app: name, message: `Cannot read the ${subject} of ${name}: ${cause}` })]
        : [];
    const found = [
      ...dead,
      ...running.filter(({ reason }) => dead.length === 0 || reason !== 'master-unreachable'),
      ...protectionProblems(assessed, health, Date.now()).filter(
        ({ app, severity }) => app === name && severity === 'error',
      ),
      ...siteCertificateProblems(deps.memory, health.nodes, { now: Date.now(), only: name }),
      ...failingSiteProblems(deps.memory, records.readable, health.nodes),
      ...followProblems(records.readable, follows),
      ...queryProblem('releases-unknown', 'releases', problem || retained.error),
      ...queryProblem('lock-unknown', 'lock', lock.error),
      ...queryProblem('history-unknown', 'last operation', last.error),
    ];
    const withFixes = withRecoveryFixes(found, records.readable, deps);
    const problems = await withoutExpectedProblems(withFixes, deps, health.nodes, signal);
    return {
      ...described,
      releases,
      releasesKnown: problem === '',
      lock: lock.value ?? null,
      lastOperation: last.value ? toPastOperationMessage(last.value) : null,
      outdated: outdatedImages,
      details: problems.map((each) => ({ ...each, since: deps.problemTimes.since(each) })),
      problems: problems.map(problemText),
    };
  };
}

/** The time to wait for registries. A later response is cached for the next call. */
const REGISTRY_WAIT_MS = 1_000;

async function newerImages(
  { peer }: Pick<ClusterContext, 'peer'>,
  { name: app, record }: ExistingRecord,
  signal: AbortSignal,
): Promise<AppImage[]> {
  const query = queryAppImages(peer, record.master, { app, now: false, withinMs: REGISTRY_WAIT_MS }, signal);
  // The error is ignored: an unreachable master is reported as a problem.
  const images = await query.catch(() => []);
  return images.filter(({ outdated }) => outdated);
}

/**
 * Returns the value, or the error message if the value is invalid or Consul is unreachable, so that
 * the rest of the reply can still be sent.
 */
async function tryRead<T>(read: () => Promise<T>): Promise<{ value?: T; error?: string }> {
  try {
    return { value: await read() };
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (['invalid', 'unavailable', 'timeout'].includes(code)) return { error: message };
    throw thrown;
  }
}

/** Returns undefined if the app is not locked, and an empty object if the holder is not a peer. */
async function loadLockHolder({ kv }: Pick<ClusterContext, 'kv'>, name: string, signal: AbortSignal) {
  const entry = await kv.get(lockKey(name), { signal });
  if (entry?.session === undefined) return undefined;
  const holder = parseLockHolder(entry.value);
  if (holder === undefined) return {};
  const { operation, node, by = '', since, requestId } = holder;
  return { operation, node, by, since: Date.parse(since) || 0, requestId };
}

/** Describes an app from the nodes' reports. `records` must contain only this app. */
function describeApp(
  row: App,
  records: AppRecords,
  health: ClusterHealth,
  now: number,
): Required<Pick<AppReply, 'app' | 'nodes' | 'containers' | 'volumes' | 'quarantines'>> & {
  problems: Problem[];
} {
  const { name } = row;
  // The last report of an unreachable node is out of date, so it is ignored.
  const ofThisApp = <T extends { app?: string }>({ reachable }: NodeStatus, all: readonly T[] = []) =>
    reachable ? all.filter(({ app: of }) => of === name) : [];
  const reports = health.nodes.map((node) => ({
    ...node,
    containers: ofThisApp(node, node.containers),
    quarantines: ofThisApp(node, node.quarantines),
  }));
  const roles = (['master', 'slave'] as const)
    .map((role) => ({ name: row[role] ?? '', role }))
    .filter((assigned) => assigned.name !== '')
    .map((assigned) => ({
      ...assigned,
      reachable: reports.some((node) => node.name === assigned.name && node.reachable === true),
    }));
  const volumes = volumeRows(records.readable, reports, now);
  const unknownRows = row.balanced?.filter(({ state }) => state === 'unknown') ?? [];
  const unreachableRoles = roles.filter(({ reachable }) => !reachable).map((assigned) => assigned.name);
  const unreachable = new Set([...unreachableRoles, ...unknownRows.map(({ node = '' }) => node)]);
  return {
    app: row,
    nodes: roles,
    containers: reports.flatMap(({ name: node = '', containers }) =>
      containers.map((container) => ({ node, ...container })),
    ),
    volumes,
    quarantines: reports.flatMap(({ name: node = '', quarantines }) =>
      quarantines.map(({ part = '', error = '' }) => ({ node, part, error })),
    ),
    problems: [
      ...findingProblems(reports).filter(({ app, severity }) => app === name && severity === 'error'),
      ...runtimeProblems(records, reports),
      ...replicationProblems(volumes, records.readable, reports, now),
      ...records.readable.flatMap((app) =>
        [...unreachable].map((node) => unreachableNodeProblem(app, node, health)),
      ),
    ],
  };
}
