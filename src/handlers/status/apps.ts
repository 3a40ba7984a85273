import { volumesOfEach } from '../../app/definition/schedules.ts';
import type { Follow } from '../../app/follow.ts';
import { lockKey } from '../../app/keys.ts';
import { stayingPlaces } from '../../app/outside.ts';
import { siteUrls } from '../../app/record.ts';
import type { Existing } from '../../cluster/records.ts';
import { noApp, type Records, recordsOf } from '../../cluster/records.ts';
import { readHolder } from '../../consul/lock-holder.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import type { App } from '../../generated/covey/v1/App.ts';
import type { AppImage__Output as AppImage } from '../../generated/covey/v1/AppImage.ts';
import type { AppReply } from '../../generated/covey/v1/AppReply.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { type Problem, problemText } from '../../lib/problem.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { releasesOf } from '../releases/releases.ts';
import { replicationProblems } from '../volumes/problems.ts';
import { volumeRows } from '../volumes/volumes.ts';
import { followingOf, followProblems } from './following.ts';
import { ifHeard } from './happen.ts';
import { told } from './history.ts';
import {
  appState,
  type ClusterHealth,
  clusterHealth,
  deadMasterProblems,
  lostSlaveProblems,
  unreachableNodeProblem,
} from './outages.ts';
import { queryImages } from './outdated.ts';
import { type StatusReason, statusProblem } from './reasons.ts';
import { balancedRows, quorumOf } from './services.ts';
import { siteCertificateProblems } from './site-certificates.ts';
import { runtimeProblems } from './status.ts';

interface Row extends App {
  name: string;
  error: string;
}

export function apps({ memory }: Pick<Deps, 'memory'>): Handlers['Cluster']['Apps'] {
  return async () => {
    const { apps: viewed, maintenance } = memory.view();
    // The records are on the disk, and are shown also while nobody has told anything yet.
    const health = ifHeard(() => clusterHealth(memory));
    return { apps: appRows(recordsOf(viewed), maintenance, health, memory.follows()) };
  };
}

/** What the records say, by name; of those that cannot be read why. */
function appRows(
  records: Records,
  inMaintenance: ReadonlySet<string>,
  health: ClusterHealth | undefined,
  follows: ReadonlyMap<string, Follow>,
): Row[] {
  const readable = records.readable.map(({ name, record, index }) => ({
    ...spreadOf({ name, record, index }, health?.nodes),
    name,
    state: health ? appState({ name, record, index }, health) : 'unknown',
    repo: record.repo_url,
    branch: record.branch,
    master: record.master,
    slave: record.slave ?? '',
    deployId: record.deploy_id ?? '',
    deployDate: record.deploy_date,
    urls: siteUrls(record),
    volumes: record.volumes,
    maintenance: inMaintenance.has(name),
    generation: index,
    error: '',
    unreplicated: unreplicatedOf(record),
    owner: record.owner ?? '',
    cpus: record.takes?.cpus ?? 0,
    memoryBytes: record.takes?.memory ?? 0,
    following: followingOf(follows.get(name)),
    trial: record.trial ? { of: record.trial.of, until: record.trial.until } : null,
  }));
  const unreadable = records.unreadable.map(({ name, index, error }) => ({
    name,
    generation: index,
    maintenance: inMaintenance.has(name),
    error,
  }));
  return [...readable, ...unreadable].toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Where it has data that no other node has; not what each of several nodes keeps for itself. */
function unreplicatedOf(record: Existing['record']): string[] {
  const own = volumesOfEach(record);
  const places = record.outside ? stayingPlaces(record.outside) : [];
  return [...places.filter((place) => !own.includes(place)), ...(record.unnamed ?? [])];
}

/** How it runs on several nodes. */
function spreadOf(app: Existing, nodes: readonly NodeStatus[] | undefined) {
  const balanced = balancedRows(app, nodes);
  const deciding = app.record.balanced?.quorum ?? [];
  const even = deciding.length > 0 && Object.keys(app.record.ct).every((each) => deciding.includes(each));
  return { balanced, quorum: quorumOf(app, balanced), even };
}

export function app(deps: Deps): Handlers['Cluster']['App'] {
  return async ({ app: name }, { signal }) => {
    const { apps, maintenance } = deps.memory.view();
    const records = recordsOf(apps.filter((each) => each.name === name));
    const health = clusterHealth(deps.memory);
    const follows = deps.memory.follows();
    const [about] = appRows(records, maintenance, health, follows);
    if (about === undefined) throw noApp(name);
    const [existing] = records.readable;
    const [newer, kept, lock, last] = await Promise.all([
      existing ? newerImages(deps, existing, signal) : [],
      // Of a record that cannot be read nothing more is said.
      known(async () => existing && releasesOf(deps, existing, signal)),
      known(() => holderOf(deps, name, signal)),
      known(async () => (await loadHistory(deps.kv, name, signal))?.at(-1)),
    ]);
    const { releases = [], problem } = kept.found ?? {};
    const { problems: running, ...described } = describeApp(about, records, health, Date.now());
    const dead = deadMasterProblems(records.readable, health);
    const unknown = (reason: StatusReason, what: string, cause: string | undefined): Problem[] =>
      cause
        ? [statusProblem(reason, { app: name, message: `Cannot read the ${what} of ${name}: ${cause}` })]
        : [];
    const problems = [
      ...dead,
      ...running.filter(({ reason }) => dead.length === 0 || reason !== 'master-unreachable'),
      ...lostSlaveProblems(records.readable),
      ...siteCertificateProblems(deps.memory, health.nodes, { now: Date.now(), only: name }),
      ...followProblems(records.readable, follows),
      ...unknown('releases-unknown', 'releases', problem || kept.why),
      ...unknown('lock-unknown', 'lock', lock.why),
      ...unknown('history-unknown', 'last operation', last.why),
    ];
    return {
      ...described,
      releases,
      releasesKnown: problem === '',
      lock: lock.found ?? null,
      lastOperation: last.found ? told(last.found) : null,
      outdated: newer,
      details: problems.map((each) => ({ ...each, since: deps.problemTimes.since(each) })),
      problems: problems.map(problemText),
    };
  };
}

/** Nobody waits long for registries: what they say later is there the next time. */
const AT_ONCE = 1_000;

async function newerImages(
  { peer }: Pick<Deps, 'peer'>,
  { name: app, record }: Existing,
  signal: AbortSignal,
): Promise<AppImage[]> {
  const asked = queryImages(peer, record.master, { app, now: false, withinMs: AT_ONCE }, signal);
  const images = await asked.catch(() => []); // a master that is away is told of, and an older one does not know
  return images.filter(({ outdated }) => outdated);
}

/** What can't be read, or not while Consul is away, hinders nothing else: then it is said why. */
async function known<T>(look: () => Promise<T>): Promise<{ found?: T; why?: string }> {
  try {
    return { found: await look() };
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (['invalid', 'unavailable', 'timeout'].includes(code)) return { why: message };
    throw thrown;
  }
}

/** Undefined where nobody has the lock; nothing is in it for a holder that is no peer. */
async function holderOf({ kv }: Pick<Deps, 'kv'>, name: string, signal: AbortSignal) {
  const entry = await kv.get(lockKey(name), { signal });
  if (entry?.session === undefined) return undefined;
  const holder = readHolder(entry.value);
  if (holder === undefined) return {};
  const { operation, node, by = '', since, requestId } = holder;
  return { operation, node, by, since: Date.parse(since) || 0, requestId };
}

/** By what the nodes tell of themselves; `records` are of this app alone. */
function describeApp(
  about: App,
  records: Records,
  health: ClusterHealth,
  now: number,
): Required<Pick<AppReply, 'app' | 'nodes' | 'containers' | 'volumes' | 'quarantines'>> & {
  problems: Problem[];
} {
  const { name } = about;
  // What a node that is away told last is not what is.
  const told = <T extends { app?: string }>({ reachable }: NodeStatus, all: readonly T[] = []) =>
    reachable ? all.filter(({ app: of }) => of === name) : [];
  const own = health.nodes.map((node) => ({
    ...node,
    containers: told(node, node.containers),
    quarantines: told(node, node.quarantines),
  }));
  const places = (['master', 'slave'] as const)
    .map((role) => ({ name: about[role] ?? '', role }))
    .filter((place) => place.name !== '')
    .map((place) => ({
      ...place,
      reachable: own.some((node) => node.name === place.name && node.reachable === true),
    }));
  const volumes = volumeRows(records.readable, own, now);
  const unknown = about.balanced?.filter(({ state }) => state === 'unknown') ?? [];
  const silent = places.filter(({ reachable }) => !reachable).map((place) => place.name);
  const unreachable = new Set([...silent, ...unknown.map(({ node = '' }) => node)]);
  return {
    app: about,
    nodes: places,
    containers: own.flatMap(({ name: node = '', containers }) =>
      containers.map((container) => ({ node, ...container })),
    ),
    volumes,
    quarantines: own.flatMap(({ name: node = '', quarantines }) =>
      quarantines.map(({ part = '', error = '' }) => ({ node, part, error })),
    ),
    problems: [
      ...runtimeProblems(records, own),
      ...replicationProblems(volumes, records.readable, own, now),
      ...records.readable.flatMap((app) =>
        [...unreachable].map((node) => unreachableNodeProblem(app, node, health)),
      ),
    ],
  };
}
