import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { projectOf } from '../../app/identity.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { appNamesByProject, createAppQuery } from '../../cluster/app-queries.ts';
import type { ServedRoutes } from '../../cluster/served.ts';
import { appIn, type ClusterView } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';
import { type Check, type CheckResult, runChecks } from '../../lib/check.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { haveSameItems } from '../../lib/incremental.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched } from '../../lib/watched.ts';
import type { Fact } from '../../observed/facts.ts';
import type { FactPublisher } from '../../observed/node-facts.ts';
import type { ReplicationStates } from '../../volumes/replicas.ts';
import { isReplicationSnapshot } from '../../volumes/sets.ts';
import { isOnlyCopy, parseSnapshotName } from '../../volumes/snapshot-name.ts';
import { type VolumeStore, watchVolumeStore } from '../../volumes/store.ts';
import type { SnapshotPins } from '../../volumes/transfer/pins.ts';
import { isStagingName } from '../../volumes/transfer/staging.ts';
import { readVolumeOrigins } from '../../volumes/unchanged.ts';
import { volumeInventory } from '../volumes/index.ts';
import { createLoadMeter } from './load.ts';

/** The minimum time between two scans of the volume store. */
const MIN_SCAN_INTERVAL_MS = 200;
/**
 * The changes that replication makes are published after a delay, which lets a round finish first, and
 * then with a rest. An app can have many rounds per second, and every node processes what is published.
 */
const REPLICATION_REPORT_MS = { delay: 250, rest: 750 };
/** The time between two scans if no change is reported. */
const IDLE_SCAN_INTERVAL_MS = 60_000;
const CHECKS_INTERVAL_MS = 60_000;
const LOAD_INTERVAL_MS = 10_000;
/**
 * Quorum members are polled, because Docker sends no event if only a health check's output changes.
 */
const MEMBERS_INTERVAL_MS = 3_000;

/** A member's lag changes constantly, so it is published in steps of this size. */
const LAG_STEP_BYTES = 1024 * 1024;

/** Observes this node's state and publishes it to the other nodes through gossip. */
export interface NodeObserver {
  containers(containers: readonly Container[]): void;
  /**
   * Call when the records change or the proxies start serving them. `view` is undefined if this
   * node has never read the records.
   */
  records(view: ClusterView | undefined): void;
  /** Call when the clock comparison has changed. */
  volumes(): void;
  /** Call when the replication state has changed. It is published within a second. */
  replication(): void;
  /** Call when the result of a periodic check has changed, so that it is published at once. */
  checks(): void;
  /** Polls the state that triggers no events, until the signal aborts. Never throws. */
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeObserver(deps: {
  node: string;
  publish: FactPublisher['publish'];
  served: Pick<ServedRoutes, 'generation' | 'quarantines'>;
  store: Pick<
    VolumeStore,
    'root' | 'list' | 'provisional' | 'snapshots' | 'subvolumes' | 'blockingLeftovers' | 'volumePath'
  >;
  replicas: Pick<ReplicationStates, 'of'>;
  pins: Pick<SnapshotPins, 'common'>;
  checkClock: Parameters<typeof volumeInventory>[0]['checkClock'];
  roundFactsOf?: Parameters<typeof volumeInventory>[0]['roundFactsOf'];
  isDamaged?: Parameters<typeof volumeInventory>[0]['isDamaged'];
  onVolumes: () => void;
  /** Returns the current state of the named container. */
  container(name: string, signal: AbortSignal): Promise<Container | undefined>;
  /** Returns the inexpensive `covey node doctor` checks. Their warnings and errors are published. */
  checks(): readonly Check[];
  /** Returns the last measured disk usage of each tenant. */
  tenants(): readonly Fact<'tenant'>[];
  logger: Logger;
}): NodeObserver {
  const { node, publish, served, store, replicas, pins, checkClock, logger } = deps;
  let lastContainers: readonly Container[] | undefined;
  let outsideStore: ReadonlySet<string> = new Set();
  let view: ClusterView | undefined;
  let quorumServices = new Map(quorumServicesIn(undefined));
  /** The content of the store at the last scan. */
  let lastScan:
    | Pick<
        Parameters<typeof volumeInventory>[0],
        'live' | 'snapshots' | 'subvolumes' | 'blockingLeftovers' | 'origins'
      >
    | undefined;

  function publishContainers(): void {
    if (!lastContainers) return;
    const apps = appNamesByProject(view);
    const facts = new Map<string, Fact<'container'>>();
    for (const container of lastContainers) {
      const { project, service, name, state, health, restarts, oneOff, complaint } = container;
      const app = apps.get(project)?.at(-1);
      if (app === undefined) continue;
      const healthOrNone = health === 'none' ? '' : health;
      const down = isDown(container);
      const { role, lag = 0 } = (quorumServices.get(project)?.includes(service) && container.member) || {};
      const lagBytes = Math.floor(lag / LAG_STEP_BYTES) * LAG_STEP_BYTES;
      facts.set(name, {
        app,
        service,
        name,
        state,
        health: healthOrNone,
        restarts,
        down,
        oneOff,
        ...(complaint && { complaint }),
        ...(role && { member: { service, role, lagBytes } }),
      });
    }
    publish('container', facts);
  }

  async function pollQuorumMembers(signal: AbortSignal): Promise<void> {
    if (quorumServices.size === 0) return;
    const members = (lastContainers ?? []).filter(({ project, service }) =>
      quorumServices.get(project)?.includes(service),
    );
    const current = await Promise.all(members.map(({ name }) => deps.container(name, signal)));
    // Update only these fields, because a newer container list may have arrived in the meantime.
    const updates = new Map(
      current.flatMap((each) =>
        each ? [[each.id, { member: each.member, complaint: each.complaint }]] : [],
      ),
    );
    lastContainers = lastContainers?.map((each) => ({ ...each, ...updates.get(each.id) }));
    publishContainers();
  }

  /** Other nodes take the `serving` fact to mean that all other facts have been published. */
  function publishServing(): void {
    if (!view || !lastContainers || !lastScan) return;
    publish('serving', new Map([[undefined, { generation: served.generation() }]]));
    const rejected = Map.groupBy(served.quarantines(), ({ app, part }) => `${app}/${part}`);
    const facts = [...rejected].map(([name, all]): [string, Fact<'quarantine'>] => {
      const { app = '', part = '' } = all[0] ?? {};
      return [name, { app, part, error: joinSentences(all.map(({ error }) => error)) }];
    });
    publish('quarantine', new Map(facts));
  }

  /** Uses the last scan, so a change of the records does not cause the store to be read again. */
  function publishVolumes(): void {
    if (!lastScan) return;
    const facts = volumeInventory({
      node,
      view,
      replicas,
      pins,
      checkClock,
      roundFactsOf: deps.roundFactsOf,
      isDamaged: deps.isDamaged,
      ...lastScan,
      outsideStore,
      now: Date.now(),
    });
    publish('volume', new Map(facts.map((fact) => [fact.volume, fact])));
  }

  /** Logs errors instead of throwing them. */
  async function scanVolumes(): Promise<void> {
    try {
      const [all, provisional, snapshots, subvolumes, blockingLeftovers] = await Promise.all([
        store.list(),
        store.provisional(),
        store.snapshots(),
        store.subvolumes(),
        store.blockingLeftovers(),
      ]);
      const live = all.filter((volume) => !provisional.includes(volume));
      const withOnlyCopy = new Set(snapshots.filter(isOnlyCopy).map(({ volume }) => volume));
      const origins = await readVolumeOrigins(
        store,
        live.filter((volume) => withOnlyCopy.has(volume)),
      );
      const before = lastScan?.live.join('/') ?? '';
      lastScan = { live, snapshots, subvolumes, blockingLeftovers, origins };
      publishVolumes();
      if (before !== live.join('/')) deps.onVolumes();
      publishServing();
    } catch (thrown) {
      logger.warn(`Cannot scan the volume store: ${asCoveyError(thrown).message}`);
    }
  }
  const volumes = createWatched<void>(undefined);

  async function scanOnChange(signal: AbortSignal): Promise<void> {
    for await (const _ of volumes.changes(signal)) {
      await scanVolumes();
      await sleep(MIN_SCAN_INTERVAL_MS, signal);
    }
  }

  const replication = createWatched<void>(undefined);
  /** The changes of replication that are not published yet. */
  let unreported: 'state' | 'snapshots' | undefined;

  function noteReplication(change: 'state' | 'snapshots'): void {
    if (unreported !== 'snapshots') unreported = change;
    replication.set();
  }

  async function reportReplication(signal: AbortSignal): Promise<void> {
    for await (const _ of replication.changes(signal)) {
      if (unreported === undefined) continue;
      await sleep(REPLICATION_REPORT_MS.delay, signal);
      if (unreported === 'snapshots') volumes.set();
      else publishVolumes();
      unreported = undefined;
      await sleep(REPLICATION_REPORT_MS.rest, signal);
    }
  }

  function onStoreChange(name: string): void {
    const snapshot = parseSnapshotName(name);
    if (snapshot && isReplicationSnapshot(snapshot)) noteReplication('snapshots');
    else if (!isStagingName(name)) volumes.set();
  }

  const onError = ({ message }: Error) => logger.warn(`Cannot collect the status of this node: ${message}`);
  const repeat = (intervalMs: number, work: () => Promise<void>, signal: AbortSignal) =>
    poll(work, { intervalMs, reportRepeats: true, onError }, signal);

  const measureLoad = createLoadMeter(store.root);
  const publishLoad = async () => publish('load', new Map([[undefined, await measureLoad()]]));

  const checksDue = createWatched<void>(undefined);
  /** The records of the apps that have a finding. A change of one may be the fix. */
  let reportedApps: ClusterView['apps'] = [];

  const isDestroyed = (app: string): boolean =>
    view !== undefined && !app.startsWith(SWARM_PREFIX) && appIn(view, app) === undefined;

  async function checkWhenDue(signal: AbortSignal): Promise<void> {
    for await (const _ of checksDue.changes(signal)) await check(signal);
  }

  async function check(signal: AbortSignal): Promise<void> {
    const checkedApps = view?.apps ?? [];
    const findings = (await runChecks(deps.checks(), signal)).filter(({ state }) => state !== 'ok');
    const names = findings.flatMap(({ apps = [] }) => apps.map(({ app }) => app));
    reportedApps = checkedApps.filter(({ name }) => names.includes(name));
    // The checks of scheduled jobs still report a destroyed app until the scheduler's next pass.
    const facts = findings.flatMap(findingFacts).filter(([, { app }]) => !app || !isDestroyed(app));
    publish('finding', new Map(facts));
    publish('tenant', new Map(deps.tenants().map((each) => [each.tenant, each])));
  }

  return {
    containers: (containers) => {
      lastContainers = containers;
      publishContainers();
      const before = outsideStore;
      outsideStore = mountedOutside(store.root, containers);
      if (!isDeepStrictEqual(before, outsideStore)) publishVolumes();
      publishServing();
    },
    records: (newest) => {
      // A deploy changes the routes many times, and unchanged records keep their identity.
      const hasSameRecords = view && newest && haveSameItems(view.apps, newest.apps);
      view = newest;
      if (!hasSameRecords) {
        quorumServices = new Map(quorumServicesIn(newest));
        if (reportedApps.some((app) => !newest?.apps.includes(app))) checksDue.set();
        publishContainers();
        publishVolumes();
      }
      publishServing();
    },
    volumes: publishVolumes,
    checks: () => checksDue.set(),
    replication: () => noteReplication('state'),
    run: async (signal) => {
      const watching = watchVolumeStore(store.root, {
        onChange: onStoreChange,
        onError: ({ message }) =>
          logger.warn(`Cannot watch the volume store, polling it once a minute instead: ${message}`),
      });
      try {
        await Promise.all([
          scanOnChange(signal),
          reportReplication(signal),
          repeat(IDLE_SCAN_INTERVAL_MS, async () => volumes.set(), signal),
          repeat(LOAD_INTERVAL_MS, publishLoad, signal),
          repeat(MEMBERS_INTERVAL_MS, () => pollQuorumMembers(signal), signal),
          repeat(CHECKS_INTERVAL_MS, async () => checksDue.set(), signal),
          checkWhenDue(signal),
        ]);
      } finally {
        watching.close();
      }
    },
  };
}

/**
 * Returns a check's gossip entries by name. Each app gets its own entry, because a tenant may see
 * only the findings of their apps.
 */
function findingFacts({ apps, ...finding }: CheckResult): [string, Fact<'finding'>][] {
  const { check } = finding;
  if (apps === undefined) return [[check, finding]];
  return apps.map((each) => [
    `${check}/${each.app}/${each.subject ?? ''}/${each.reason}`,
    { check, ...each },
  ]);
}

/** Returns the volumes that containers mount from outside the store at `root`. */
function mountedOutside(root: string, containers: readonly Container[]): Set<string> {
  const mounts = containers.flatMap((container) => container.mounts);
  // Docker may give no path for a plugin's volume that is not mounted at the moment.
  const outside = mounts.filter(
    ({ volume, source }) => volume && source && !source.startsWith(join(root, '/')),
  );
  return new Set(outside.flatMap(({ name }) => name ?? []));
}

/** Returns the quorum services of each Compose project. */
const quorumServicesIn = createAppQuery(({ name, record: { balanced } }) =>
  balanced?.quorum ? [[projectOf(name), balanced.quorum] as const] : [],
);

/** Returns true if the container has exited and should be running. A finished task is not down. */
function isDown({ state, exitCode, alwaysRestarted }: Container): boolean {
  if (state === 'dead') return true;
  return state === 'exited' && (exitCode !== 0 || alwaysRestarted);
}
