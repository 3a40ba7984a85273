import { z } from 'zod';
import { type HostNeeds, hostNeedsSchema, outsideResourceSchema } from '../../app/definition/host-needs.ts';
import { volumeOptionsDigest } from '../../app/definition/volume-options.ts';
import { normalizeMountPath } from '../../app/settings/data/mount-paths.ts';
import { type Container, isCompletedTask, writableAnonymousVolumes } from '../../docker/containers.ts';
import { scopedName } from '../../docker/scoped-names.ts';
import { extraStopSeconds } from '../../docker/stop-order.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, warningOnNode } from '../../lib/warnings.ts';
import type { BalanceControl } from '../../proxy/balance.ts';
import type { VolumeLeftover } from '../../volumes/leftover.ts';
import { newestCompleteSet } from '../../volumes/sets.ts';
import { assertSnapshotName } from '../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { retainListedSnapshots } from '../../volumes/superseded.ts';
import { estimateMissingBytes, listSnapshotIdentities } from '../../volumes/transfer/estimate.ts';
import { imageIdsSchema } from '../results.ts';
import type { CutoverTimes } from './health.ts';
import { assertHostReady, findMissingResources, type HostProbe } from './host-ready.ts';
import { defineNodeStep } from './kind.ts';
import { assertProjectUnused } from './unmanaged.ts';
import { findVolumeWriters, type VolumeDeps } from './volume-undo.ts';

/** Why a slave would refuse an app's failover, as a clause, and the fix as sentences. */
const standbyObstacleSchema = z.object({ cause: z.string(), fix: z.string() });
export type StandbyObstacle = z.output<typeof standbyObstacleSchema>;

/**
 * Without `proposed`, the node is the app's recorded slave, and also publishes the result. Without
 * `needs`, it reads them from its copy of the release.
 */
const standbyQuerySchema = z.object({
  proposed: z.object({ record: z.string(), needs: hostNeedsSchema.optional() }).optional(),
});

export type CheckStandby = (
  app: string,
  query: z.output<typeof standbyQuerySchema>,
  signal: AbortSignal,
) => Promise<StandbyObstacle | undefined>;

export const standbyWarning = (node: string, { cause, fix }: StandbyObstacle): Problem =>
  createWarning('failover-blocked', {
    node,
    message: joinSentences([`The app would not fail over: ${cause}`]),
    fix,
  });

/** The state of an app on a node. */
export const surveyResult = z.object({
  /** The requested volumes that exist. */
  volumes: z.array(z.string()),
  /**
   * The existing volumes that do not use covey's driver. `isPlain` is true for a directory of
   * the `local` driver, as opposed to a mount of other storage.
   */
  outsideStore: z
    .record(
      z.string(),
      z.object({ driver: z.string(), optionsDigest: z.string().optional(), isPlain: z.boolean() }),
    )
    .optional(),
  /** The extra seconds that the containers may need to stop, given their stop grace periods. */
  slowStop: z.number().optional(),
  /** The images of the existing containers. */
  images: imageIdsSchema,
  /** Whether a container of any service is running. One-off containers are ignored. */
  running: z.boolean(),
  /**
   * Volume -> its newest snapshot and the time of that snapshot, in milliseconds since the epoch.
   */
  replicas: z.record(z.string(), z.object({ snapshot: z.string(), at: z.number() })),
  containers: z.array(
    z.object({
      id: z.string(),
      service: z.string(),
      name: z.string(),
      /** The name of the container's image, as in `images`. */
      image: z.string(),
      /** The image ID. Absent if the container is not running or is a one-off container. */
      imageId: z.string().optional(),
      /**
       * The container is running and writes no persistent data, so another can start next to it.
       */
      spare: z.boolean(),
      /** The container can keep running next to a new release. See `isLasting`. */
      lasting: z.boolean(),
      /**
       * The container's role among the members of its service, if it is healthy and reports one.
       */
      role: z.enum(['leader', 'replica']).optional(),
      /** The container has exited with status 0, and Docker does not restart it. */
      completed: z.boolean().optional(),
      /** The image ID of a service that has the files of a database, even if it is stopped. */
      databaseImage: z.string().optional(),
    }),
  ),
  /** For an app on several nodes: whether this node serves its sites, and all hosts over TLS. */
  answers: z.object({ http: z.boolean(), https: z.boolean() }).optional(),
  /** Whether the node's settings enable holding requests while an app is stopped. */
  holds: z.boolean(),
  /** Set if other apps are linked to the app: its name, and the services that they use. */
  linked: z.object({ name: z.string(), services: z.array(z.string()) }).optional(),
  /** Whether containers can be created before the app arrives, because it has none here. */
  creates: z.boolean(),
  /** The app's writable anonymous volumes, as `service:/path`. */
  unnamed: z.array(z.string()).optional(),
  /** The mounts of the app's containers, if they were requested. */
  mounted: z
    .array(
      z.object({
        name: z.string(),
        service: z.string(),
        number: z.int(),
        imageId: z.string(),
        /** `source` is the name of a volume, or a path on the node. */
        mounts: z.array(
          z.object({
            type: z.enum(['volume', 'bind']),
            source: z.string(),
            target: z.string(),
            /** Set if only this path of the volume is mounted. */
            part: z.string().optional(),
            writable: z.boolean(),
            isAnonymous: z.boolean(),
          }),
        ),
      }),
    )
    .optional(),
  /**
   * The requested names that other projects use: container names, and volumes with a writable
   * mount. `project` is empty for a container that Compose did not create. `writer` is a container
   * for which an undo would wait.
   */
  others: z
    .array(
      z.object({
        kind: z.enum(['volume', 'container']),
        value: z.string(),
        project: z.string(),
        writer: z.string().optional(),
      }),
    )
    .optional(),
  /** The `required` resources that do not exist. */
  missing: z.array(outsideResourceSchema).optional(),
  /** The result of `standby`. */
  standbyObstacle: standbyObstacleSchema.optional(),
  /** The same for a node that is only proposed as the slave. It does not become a warning. */
  proposalObstacle: standbyObstacleSchema.optional(),
  /** The needs of the running release, if requested and if it is here. */
  releaseNeeds: hostNeedsSchema.optional(),
  /** Volume -> the paths of the subvolumes inside it, if it has any. */
  subvolumes: z.record(z.string(), z.array(z.string())).optional(),
  /** Warnings about leftovers that block the volumes. */
  warningDetails: warningDetailsSchema,
  /** Volume -> the identities of its snapshots on this node. */
  states: z.record(z.string(), z.array(z.string())).optional(),
  /** The estimated bytes that another node is missing. Absent if the estimate takes too long. */
  lacking: z.number().optional(),
});

export type NodeSurvey = z.output<typeof surveyResult>;

interface SurveyDeps extends VolumeDeps {
  host: HostProbe;
  checkStandby: CheckStandby;
  releaseNeedsOf(app: string, signal: AbortSignal): Promise<HostNeeds | undefined>;
  balance: Pick<BalanceControl, 'isServing'>;
  cutover: CutoverTimes;
  deployRoot: string;
  /** The name of covey's volume driver. */
  driver: string;
  /** Returns the app's volumes of which a failover needs one complete snapshot set. */
  setVolumesOf?: (app: string) => readonly string[];
  /** Returns the app's services to which other apps are linked. */
  linkedServicesOf?: (app: string) => string[];
}

/**
 * Inspects an app's containers and volumes on a node. Result: `surveyResult`. Errors: `refused` if
 * a release could not start here.
 */
export const surveyStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('survey'),
    name: z.string(),
    project: z.string(),
    volumes: z.array(z.string()),
    /** Also report the newest snapshot of each volume. */
    replicas: z.boolean(),
    /** Also check whether this node serves the app's sites. */
    answers: z.boolean().optional(),
    /** Also report which other projects use these volume and container names. */
    names: z.object({ volumes: z.array(z.string()), containers: z.array(z.string()) }).optional(),
    /** The needs of a release that will start here. The step fails if the node cannot meet them. */
    host: hostNeedsSchema.optional(),
    /** Also report which of these resources are missing. */
    required: z.array(outsideResourceSchema).optional(),
    /** Also report why this node, as the app's slave, would refuse a failover. */
    standby: standbyQuerySchema.optional(),
    /** Also report what the running release needs from a node. */
    releaseNeeds: z.boolean().optional(),
    /** The app's source and owner, if this is its first deploy. */
    first: z.object({ repo: z.string(), branch: z.string(), owner: z.string().optional() }).optional(),
    /** Also report the mounts of the app's containers. */
    mounted: z.boolean().optional(),
    /**
     * The app is new to this node. The step fails if a project of that name that covey has not started
     * has containers here, or, with `everything`, if it has volumes.
     */
    unused: z.enum(['containers', 'everything']).optional(),
    /** Also report the identities of the volumes' snapshots on this node. */
    states: z.boolean().optional(),
    /** Also estimate how much data is missing on a node that has these snapshot identities. */
    lacks: z.record(z.string(), z.array(z.string())).optional(),
  }),
  leftToOthers: true, // After a commit, it only checks the slave, which also checks itself periodically.
  run: async (deps: SurveyDeps, action, { signal }) => {
    const { name, project, volumes, replicas, answers, names, host, first, states, lacks } = action;
    const { engine, store, cutover, deployRoot, balance } = deps;
    if (action.unused)
      await assertProjectUnused(
        deps,
        { name, project, ...(action.unused === 'everything' && { volumes }) },
        signal,
      );
    if (host) await assertHostReady(deps, { name, project, first }, host, signal);
    const obstacle = action.standby && (await deps.checkStandby(name, action.standby, signal));
    const inDocker = await engine.volumes({ signal });
    const existing = new Set([...inDocker, ...(await store.list())]);
    for (const volume of await store.provisional()) existing.delete(volume);
    // The containers of `covey run` are removed before any step that they could affect.
    const listed = await engine.containers({ project, signal });
    const containers = listed.filter(({ temporaryOn }) => temporaryOn === undefined);
    const blocked = (await store.blockingLeftovers())
      .filter(({ volume }) => volumes.includes(volume))
      .map(blockedWarning);
    const linkedServices = deps.linkedServicesOf?.(name) ?? [];
    return {
      volumes: volumes.filter((volume) => existing.has(volume)),
      outsideStore: await volumesOutsideStore(
        deps,
        volumes.filter((volume) => inDocker.includes(volume)),
        signal,
      ),
      containers: containers.map((container) => ({
        id: container.id,
        service: container.service,
        name: container.name,
        image: container.image,
        imageId: container.state === 'running' && !container.oneOff ? container.imageId : undefined,
        spare: isSpare(container, deployRoot),
        lasting: isLasting(container, deployRoot),
        role: container.health === 'healthy' ? container.member?.role : undefined,
        ...(isCompletedTask(container) && { completed: true }),
        ...(container.hasDatabaseFiles && !container.oneOff && { databaseImage: container.imageId }),
      })),
      running: containers.some(({ state, oneOff }) => !oneOff && ['running', 'restarting'].includes(state)),
      slowStop: extraStopSeconds(containers.filter(({ state }) => state === 'running')),
      // An image that is named by its digest or ID cannot change, whatever is built later.
      images: Object.fromEntries(
        containers
          .filter(({ image }) => !image.includes('@') && !image.startsWith('sha256:'))
          .map(({ image, imageId }) => [image, imageId]),
      ),
      replicas: replicas ? await findNewestSnapshots(store, volumes, deps.setVolumesOf?.(name)) : {},
      ...(answers && {
        answers: {
          http: await balance.isServing(name, 'http', signal),
          https: await balance.isServing(name, 'https', signal),
        },
      }),
      holds: cutover.hold > 0,
      ...(linkedServices.length > 0 && { linked: { name, services: linkedServices } }),
      creates: containers.length === 0,
      unnamed: writableAnonymousVolumes(containers),
      ...(action.mounted && { mounted: mountsOf(containers) }),
      ...(names && { others: await findOtherUsers(deps, { project, ...names }, signal) }),
      ...(action.required && { missing: await findMissingResources(engine, action.required, signal) }),
      ...(obstacle &&
        (action.standby?.proposed ? { proposalObstacle: obstacle } : { standbyObstacle: obstacle })),
      ...(action.releaseNeeds && { releaseNeeds: await deps.releaseNeedsOf(name, signal) }),
      warningDetails: blocked,
      subvolumes: Object.fromEntries(
        [...(await store.subvolumes())].filter(([volume]) => volumes.includes(volume)),
      ),
      ...(states && { states: await listSnapshotIdentities(store, volumes) }),
      ...(lacks && { lacking: await estimateMissingBytes(store, lacks, signal) }),
    };
  },
  undo: null,
  warnings: (result, node) => {
    const { subvolumes = {}, warningDetails = [], standbyObstacle } = surveyResult.parse(result);
    return [
      ...(standbyObstacle ? [standbyWarning(node, standbyObstacle)] : []),
      ...warningDetails.map((each) => warningOnNode(node, each)),
      ...Object.entries(subvolumes).map(([volume, paths]) => ({ ...subvolumeWarning(volume, paths), node })),
    ];
  },
});

function mountsOf(containers: readonly Container[]): NodeSurvey['mounted'] {
  return containers
    .filter(({ oneOff, number }) => !oneOff && number > 0)
    .map((container) => {
      const { name, service, number, imageId } = container;
      const mounts = container.mounts.map((mount) => ({
        type: mount.volume ? ('volume' as const) : ('bind' as const),
        source: mount.volume ? (mount.name ?? '') : normalizeMountPath(mount.source),
        target: mount.target ?? '',
        ...(mount.part && { part: mount.part }),
        writable: mount.writable,
        isAnonymous: writableAnonymousVolumes([{ ...container, mounts: [mount] }]).length > 0,
      }));
      return { name, service, number, imageId, mounts };
    });
}

const blockedWarning = ({ volume, path, error }: VolumeLeftover): Problem =>
  createWarning('volume-blocked', {
    volume,
    subject: path,
    message: joinSentences([
      `Volume ${volume} cannot be replaced, because the leftover ${path} cannot be removed: ${error}`,
    ]),
    fix: 'Save anything that you need from the leftover. Then move it out of the volume store, or remove it with `btrfs subvolume delete` or `rm -r`.',
  });

function subvolumeWarning(volume: string, paths: readonly string[]): Problem {
  const shown = paths.slice(0, 3).map((path) => JSON.stringify(path));
  const list = `${shown.join(', ')}${paths.length > shown.length ? ' and others' : ''}`;
  return createWarning('volume-has-subvolumes', {
    volume,
    message: `Volume ${volume} contains BTRFS subvolumes: ${list}. Each snapshot copies them file by file, and they become plain directories after a move or a restore.`,
    fix: 'To convert them to directories permanently, see docs/reference/volumes.md, "Nested subvolumes".',
  });
}

async function volumesOutsideStore(
  { engine, driver: storeDriver }: SurveyDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<NodeSurvey['outsideStore']> {
  const found: NonNullable<NodeSurvey['outsideStore']> = {};
  if (volumes.length === 0) return found;
  // Query Docker, not the store: a local volume hides a store volume of the same name.
  const inStore = await engine.volumes({ driver: storeDriver, signal });
  for (const volume of volumes.filter((name) => !inStore.includes(name))) {
    const { driver, options } = await engine.volumeDriver(volume, { signal });
    if (driver === storeDriver) continue;
    const isPlain = driver === 'local' && !options.device;
    found[volume] = { driver, optionsDigest: volumeOptionsDigest(options), isPlain };
  }
  return found;
}

async function findOtherUsers(
  deps: VolumeDeps,
  { project, volumes, containers }: { project: string; volumes: string[]; containers: string[] },
  signal: AbortSignal,
): Promise<NodeSurvey['others']> {
  const { engine } = deps;
  const found: NonNullable<NodeSurvey['others']> = [];
  const writers = await findVolumeWriters(deps, volumes, signal);
  for (const value of volumes) {
    const writing = writers.get(value) ?? [];
    const all = await engine.containers({ volume: value, signal });
    const idle = all.filter(
      ({ name: container, mounts }) =>
        !writing.some(({ name }) => name === container) &&
        mounts.some(({ name, writable }) => name === value && writable),
    );
    found.push(
      ...writing.map(({ name, project }) => ({ kind: 'volume' as const, value, project, writer: name })),
      ...idle.map(({ project }) => ({ kind: 'volume' as const, value, project })),
    );
  }
  for (const value of containers) {
    const other = await engine.container(value, { signal });
    if (other) found.push({ kind: 'container', value, project: other.project });
  }
  return found.filter((each) => each.project !== project);
}

/**
 * Returns whether a container is running and has no writable mounts outside its release directory,
 * which the next release does not share.
 */
function isSpare({ state, mounts }: Container, deployRoot: string): boolean {
  const isOwn = ({ volume, source }: Container['mounts'][number]) =>
    !volume && source.startsWith(`${deployRoot}/`);
  return state === 'running' && mounts.every((mount) => !mount.writable || isOwn(mount));
}

/**
 * Returns whether a container can keep running next to a new release. It must mount nothing from a
 * release directory, which will be removed. It must also have its scoped DNS name, which a release
 * pinned by version 0.1.0 does not set. A one-off container needs no such name.
 */
function isLasting(container: Container, deployRoot: string): boolean {
  const { state, mounts, aliases, service, project, oneOff } = container;
  const isResolvable =
    oneOff || Object.values(aliases).every((names) => names.includes(scopedName(project, service)));
  return (
    state === 'running' && isResolvable && !mounts.some(({ source }) => source.startsWith(`${deployRoot}/`))
  );
}

/** Returns the snapshot of each volume from which a failover to this node starts. */
export async function findNewestSnapshots(
  store: VolumeStore,
  volumes: readonly string[],
  setVolumes: readonly string[] = [],
): Promise<NodeSurvey['replicas']> {
  const found: NodeSurvey['replicas'] = {};
  const all = setVolumes.length === 0 ? [] : await store.snapshots();
  const complete = all.filter(({ subvolume }) => subvolume.readonly);
  const members = newestCompleteSet(complete, setVolumes);
  for (const volume of volumes) {
    const newest = members.find((each) => each.volume === volume) ?? (await store.newest(volume));
    if (newest?.at) found[volume] = { snapshot: newest.name, at: newest.at / 1000 };
  }
  retainListedSnapshots(Object.values(found).map(({ snapshot }) => assertSnapshotName(snapshot)));
  return found;
}
