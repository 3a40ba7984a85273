import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import type { Served } from '../../cluster/served.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';
import { type Check, type Examined, examine } from '../../doctor/check.ts';
import { inventory } from '../../handlers/status/inventory.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import { sleep } from '../../lib/sleep.ts';
import { createWatched } from '../../lib/watched.ts';
import type { Fact } from '../../observed/facts.ts';
import type { Teller } from '../../observed/told.ts';
import type { Replicas } from '../../volumes/replicas.ts';
import { isOnlyCopy } from '../../volumes/snapshot-name.ts';
import { type Store, watchStore } from '../../volumes/store.ts';
import type { Pins } from '../../volumes/transfer/pins.ts';
import { originsOf } from '../../volumes/unchanged.ts';
import { createLoadMeter } from './load.ts';

/** Between two looks at the volumes, in milliseconds. */
const VOLUMES_PAUSE = 200;
/** The same where nothing has changed, as far as was told. */
const VOLUMES_AGAIN = 60_000;
const CHECKS_PAUSE = 60_000;
const LOAD_PAUSE = 10_000;
/** Docker tells of no healthcheck that says the same in other words. */
const MEMBERS_PAUSE = 3_000;

/** What a replica lacks is told in steps of so many bytes: its lag changes all the time. */
const LAG_STEP = 1024 * 1024;

/** What this node observes of itself, for the others to be told. */
export interface Observing {
  containers(containers: readonly Container[]): void;
  /** Other records, or they are served now. Undefined: none were ever read here. */
  records(view: View | undefined): void;
  /** What is known of volumes besides the store has changed: replicas, or the clock. */
  volumes(): void;
  /** Looks at what nobody reports, until the signal. Never fails. */
  run(signal: AbortSignal): Promise<void>;
}

export interface ObservingDeps {
  node: string;
  tell: Teller['tell'];
  served: Pick<Served, 'generation' | 'quarantines'>;
  store: Pick<
    Store,
    'root' | 'list' | 'provisional' | 'snapshots' | 'subvolumes' | 'troubles' | 'volumePath'
  >;
  replicas: Pick<Replicas, 'of'>;
  pins: Pick<Pins, 'common'>;
  doubt: Parameters<typeof inventory>[0]['doubt'];
  onVolumes: () => void;
  /** A container as it is now, by its name. */
  container(name: string, signal: AbortSignal): Promise<Container | undefined>;
  /** Of the doctor, such as are cheap; what they find wrong the others are told. */
  checks: readonly Check[];
  /** What they have on the disk, as it was measured last. */
  tenants(): readonly Fact<'tenant'>[];
  logger: Logger;
}

export function createObserving(deps: ObservingDeps): Observing {
  const { node, tell, served, store, replicas, pins, doubt, logger } = deps;
  let seen: readonly Container[] | undefined;
  let outsideStore: ReadonlySet<string> = new Set();
  let view: View | undefined;
  let deciding = decidingIn(undefined);
  /** What the store had at the last look. */
  let held:
    | Pick<Parameters<typeof inventory>[0], 'live' | 'snapshots' | 'subvolumes' | 'troubles' | 'origins'>
    | undefined;

  function tellContainers(): void {
    if (!seen) return;
    const apps = new Map((view?.apps ?? []).map(({ name }) => [projectOf(name), name]));
    const facts = new Map<string, Fact<'container'>>();
    for (const container of seen) {
      const { project, service, name, state, health, restarts, oneOff, complaint } = container;
      const app = apps.get(project);
      if (app === undefined) continue;
      const healthOrNone = health === 'none' ? '' : health;
      const down = isDown(container);
      const { role, lag = 0 } = (deciding.get(project)?.includes(service) && container.member) || {};
      const lagBytes = Math.floor(lag / LAG_STEP) * LAG_STEP;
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
    tell('container', facts);
  }

  async function lookAtMembers(signal: AbortSignal): Promise<void> {
    if (deciding.size === 0) return;
    const members = (seen ?? []).filter(({ project, service }) => deciding.get(project)?.includes(service));
    const now = await Promise.all(members.map(({ name }) => deps.container(name, signal)));
    // Of all else a list may have come meanwhile that is newer.
    const said = new Map(
      now.flatMap((each) => (each ? [[each.id, { member: each.member, complaint: each.complaint }]] : [])),
    );
    seen = seen?.map((each) => ({ ...each, ...said.get(each.id) }));
    tellContainers();
  }

  /** Whoever hears it takes it that this node has told the rest too. */
  function tellServing(): void {
    if (!view || !seen || !held) return;
    tell('serving', new Map([[undefined, { generation: served.generation() }]]));
    const refused = Map.groupBy(served.quarantines(), ({ app, part }) => `${app}/${part}`);
    const facts = [...refused].map(([name, all]): [string, Fact<'quarantine'>] => {
      const { app = '', part = '' } = all[0] ?? {};
      return [name, { app, part, error: joinSentences(all.map(({ error }) => error)) }];
    });
    tell('quarantine', new Map(facts));
  }

  /** What is told of the volumes changes with the records too, for which the store is not read. */
  function tellVolumes(): void {
    if (!held) return;
    const facts = inventory({
      node,
      view,
      replicas,
      pins,
      doubt,
      ...held,
      outsideStore,
      now: Date.now(),
    });
    tell('volume', new Map(facts.map((fact) => [fact.volume, fact])));
  }

  /** Never fails. */
  async function lookAtVolumes(): Promise<void> {
    try {
      const [all, provisional, snapshots, subvolumes, troubles] = await Promise.all([
        store.list(),
        store.provisional(),
        store.snapshots(),
        store.subvolumes(),
        store.troubles(),
      ]);
      const live = all.filter((volume) => !provisional.includes(volume));
      const missed = new Set(snapshots.filter(isOnlyCopy).map(({ volume }) => volume));
      const origins = await originsOf(
        store,
        live.filter((volume) => missed.has(volume)),
      );
      const before = held?.live.join('/') ?? '';
      held = { live, snapshots, subvolumes, troubles, origins };
      tellVolumes();
      if (before !== live.join('/')) deps.onVolumes();
      tellServing();
    } catch (thrown) {
      logger.warn(`Cannot scan the volume store: ${asCoveyError(thrown).message}`);
    }
  }
  const volumes = createWatched<void>(undefined);

  async function followVolumes(signal: AbortSignal): Promise<void> {
    for await (const _ of volumes.changes(signal)) {
      await lookAtVolumes();
      await sleep(VOLUMES_PAUSE, signal);
    }
  }

  async function again(every: number, work: () => Promise<void>, signal: AbortSignal): Promise<void> {
    await poll(
      work,
      {
        intervalMs: every,
        reportRepeats: true,
        onError: ({ message }) => logger.warn(`Cannot collect the status of this node: ${message}`),
      },
      signal,
    );
  }

  const loadNow = createLoadMeter(store.root);
  const measure = async () => tell('load', new Map([[undefined, await loadNow()]]));

  async function check(signal: AbortSignal): Promise<void> {
    const wrong = (await examine(deps.checks, signal)).filter(({ state }) => state !== 'ok');
    tell('finding', new Map(wrong.flatMap(findingFacts)));
    tell('tenant', new Map(deps.tenants().map((each) => [each.tenant, each])));
  }

  return {
    containers: (containers) => {
      seen = containers;
      tellContainers();
      const before = outsideStore;
      outsideStore = mountedOutside(store.root, containers);
      if (!isDeepStrictEqual(before, outsideStore)) tellVolumes();
      tellServing();
    },
    records: (newest) => {
      view = newest;
      deciding = decidingIn(newest);
      tellContainers();
      tellVolumes();
      tellServing();
    },
    volumes: tellVolumes,
    run: async (signal) => {
      const watching = watchStore(store.root, {
        onChange: volumes.set,
        onError: ({ message }) =>
          logger.warn(`Cannot watch the volume store, polling it once a minute instead: ${message}`),
      });
      try {
        await Promise.all([
          followVolumes(signal),
          again(VOLUMES_AGAIN, async () => volumes.set(), signal),
          again(LOAD_PAUSE, measure, signal),
          again(MEMBERS_PAUSE, () => lookAtMembers(signal), signal),
          again(CHECKS_PAUSE, () => check(signal), signal),
        ]);
      } finally {
        watching.close();
      }
    },
  };
}

/**
 * Returns a check's gossip entries by name. Each app gets its own entry, because a tenant may see
 * only the findings of their apps. An older peer shows each entry as a separate line.
 */
function findingFacts({ apps, ...finding }: Examined): [string, Fact<'finding'>][] {
  const { check } = finding;
  if (apps === undefined) return [[check, finding]];
  return apps.map((each) => [`${check}/${each.app}/${each.subject ?? ''}`, { check, ...each }]);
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

/** Compose project -> its services whose members decide by majority. */
function decidingIn(view: View | undefined): Map<string, NonNullable<AppRecord['balanced']>['services']> {
  const all = view ? recordedIn(view) : [];
  return new Map(
    all.flatMap(({ name, record: { balanced } }) =>
      balanced?.quorum ? [[projectOf(name), balanced.quorum]] : [],
    ),
  );
}

/** Whether it has ended and should not have, as a task does that has done its work. */
function isDown({ state, exitCode, alwaysRestarted }: Container): boolean {
  if (state === 'dead') return true;
  return state === 'exited' && (exitCode !== 0 || alwaysRestarted);
}
