import { z } from 'zod';
import { hostNeedsSchema } from '../../app/definition/host-needs.ts';
import { volumeOptionsDigest } from '../../app/definition/volume-options.ts';
import { type Container, unnamedVolumes } from '../../docker/containers.ts';
import { ownName } from '../../docker/own-names.ts';
import { slowStop } from '../../docker/stop-order.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { problemText } from '../../lib/problem.ts';
import { warningDetailsSchema } from '../../lib/warning-schema.ts';
import { createWarning, readWarnings, warningOnNode } from '../../lib/warnings.ts';
import type { BalanceControl } from '../../proxy/balance.ts';
import type { Store } from '../../volumes/store.ts';
import type { Trouble } from '../../volumes/tell.ts';
import { estimateLacking, statesOf } from '../../volumes/transfer/estimate.ts';
import { images } from '../results.ts';
import { type VolumeDeps, writersOf } from './given-up.ts';
import type { CutoverTimes } from './health.ts';
import { assertHostReady, type Host } from './host-ready.ts';
import { onNode } from './kind.ts';

/** What a node holds of an app. A peer of version 0.1.0 does not tell what is optional. */
export const surveyResult = z.object({
  /** Those of the volumes asked about that exist. */
  volumes: z.array(z.string()),
  /**
   * Those of them that Docker gets from another driver than covey's. `isPlain`: a directory of the
   * `local` driver, not a mount of other storage. Older peers do not report this.
   */
  outsideStore: z
    .record(
      z.string(),
      z.object({ driver: z.string(), optionsDigest: z.string().optional(), isPlain: z.boolean() }),
    )
    .optional(),
  /** How much longer than usual they may take to stop, by their own graces, in seconds. */
  slowStop: z.number().optional(),
  /** Images of the containers that exist now. */
  images,
  /** Whether any of its containers runs. */
  running: z.boolean(),
  /** Volume -> its newest snapshot, and when that was made (milliseconds since the epoch). */
  replicas: z.record(z.string(), z.object({ snapshot: z.string(), at: z.number() })),
  containers: z.array(
    z.object({
      id: z.string(),
      service: z.string(),
      name: z.string(),
      /** Name of its image, as in `images`. */
      image: z.string(),
      /** Of the image that it runs, as its service; not there where it does not run. */
      imageId: z.string().optional(),
      /** It runs, and nothing that it writes is to stay: another may take its place meanwhile. */
      spare: z.boolean(),
      /** It runs, and needs no file of its release. */
      lasting: z.boolean(),
      /** What it does among the members of its service, where it is well and says so. */
      role: z.enum(['leader', 'replica']).optional(),
    }),
  ),
  /** Of an app on several nodes: whether its sites are answered here, over TLS for all hosts. */
  answers: z.object({ http: z.boolean(), https: z.boolean() }).optional(),
  /** Whether it lets requests wait while an app is stopped: its settings say so. */
  holds: z.boolean(),
  /** Whether containers can be created here before the app comes: it has none of its own. */
  creates: z.boolean(),
  /** Where it keeps data in volumes without a name: `service:/path`. */
  unnamed: z.array(z.string()).optional(),
  /**
   * Of the names asked about, those that containers of others have, or write to; `project` is empty
   * where compose made none of them. `writer`: an undo waits for this container.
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
  /** Those of the volumes with subvolumes inside, and the paths of these. */
  subvolumes: z.record(z.string(), z.array(z.string())).optional(),
  /** What is in the way of the volumes, for people. */
  troubles: z.array(z.string()).optional(),
  /** The same as `troubles`, with fields. */
  warningDetails: warningDetailsSchema,
  /** Volume -> what identifies the states of it that are here. */
  states: z.record(z.string(), z.array(z.string())).optional(),
  /** About how many bytes of its volumes another node lacks; absent: that takes long to say. */
  lacking: z.number().optional(),
});

export type Survey = z.output<typeof surveyResult>;

interface SurveyDeps extends VolumeDeps {
  host: Host;
  balance: Pick<BalanceControl, 'answers'>;
  cutover: CutoverTimes;
  deployRoot: string;
  /** The name of covey's volume driver. */
  driver: string;
}

/** Result: `surveyResult`. Errors: `refused` where a release could not start here. */
export const survey = onNode({
  schema: z.object({
    kind: z.literal('survey'),
    name: z.string(),
    project: z.string(),
    volumes: z.array(z.string()),
    /** Also look for the newest snapshot of each volume. */
    replicas: z.boolean(),
    /** Also ask whether its sites are answered here. */
    answers: z.boolean().optional(),
    /** Also look who else has these names: of volumes, and of containers. */
    names: z.object({ volumes: z.array(z.string()), containers: z.array(z.string()) }).optional(),
    /** What a release that is to start here takes of the node: where it could not, this fails. */
    host: hostNeedsSchema.optional(),
    /** Of an app that is not there yet where it comes from, and whose it is to be. */
    first: z.object({ repo: z.string(), branch: z.string(), owner: z.string().optional() }).optional(),
    /** Also tell which states of the volumes are here. */
    states: z.boolean().optional(),
    /** Also estimate what another node lacks that has these states. */
    lacks: z.record(z.string(), z.array(z.string())).optional(),
  }),
  run: async (deps: SurveyDeps, asked, { signal }) => {
    const { name, project, volumes, replicas, answers, names, host, first, states, lacks } = asked;
    const { engine, store, cutover, deployRoot, balance } = deps;
    if (host) await assertHostReady(deps, { name, project, first }, host, signal);
    const inDocker = await engine.volumes({ signal });
    const here = new Set([...inDocker, ...(await store.list())]);
    for (const volume of await store.provisional()) here.delete(volume);
    const containers = await engine.containers({ project, signal });
    const blocked = (await store.troubles())
      .filter(({ volume }) => volumes.includes(volume))
      .map(blockedWarning);
    return {
      volumes: volumes.filter((volume) => here.has(volume)),
      outsideStore: await volumesOutsideStore(
        deps,
        volumes.filter((volume) => inDocker.includes(volume)),
        signal,
      ),
      // What is named by its digest or id keeps its meaning whatever is built.
      containers: containers.map((container) => ({
        id: container.id,
        service: container.service,
        name: container.name,
        image: container.image,
        imageId: container.state === 'running' && !container.oneOff ? container.imageId : undefined,
        spare: isSpare(container, deployRoot),
        lasting: isLasting(container, deployRoot),
        role: container.health === 'healthy' ? container.member?.role : undefined,
      })),
      running: containers.some(({ state }) => state === 'running' || state === 'restarting'),
      slowStop: slowStop(containers.filter(({ state }) => state === 'running')),
      images: Object.fromEntries(
        containers
          .filter(({ image }) => !image.includes('@') && !image.startsWith('sha256:'))
          .map(({ image, imageId }) => [image, imageId]),
      ),
      replicas: replicas ? await newestOf(store, volumes) : {},
      ...(answers && {
        answers: {
          http: await balance.answers(name, 'http', signal),
          https: await balance.answers(name, 'https', signal),
        },
      }),
      holds: cutover.hold > 0,
      creates: containers.length === 0,
      unnamed: unnamedVolumes(containers),
      ...(names && { others: await othersWith(deps, { project, ...names }, signal) }),
      troubles: blocked.map(problemText),
      warningDetails: blocked,
      subvolumes: Object.fromEntries(
        [...(await store.subvolumes())].filter(([volume]) => volumes.includes(volume)),
      ),
      ...(states && { states: await statesOf(store, volumes) }),
      ...(lacks && { lacking: await estimateLacking(store, lacks, signal) }),
    };
  },
  undo: null,
  warnings: (result, node) => {
    const { subvolumes = {}, troubles, warningDetails } = surveyResult.parse(result);
    return [
      ...readWarnings({ warnings: troubles, warningDetails }).map((each) => warningOnNode(node, each)),
      ...Object.entries(subvolumes).map(([volume, paths]) => ({ ...subvolumeWarning(volume, paths), node })),
    ];
  },
});

const blockedWarning = ({ volume, path, error }: Trouble): Problem =>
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
    fix: 'To convert them to directories permanently, see docs/guides/volumes.md.',
  });
}

async function volumesOutsideStore(
  { engine, driver: storeDriver }: SurveyDeps,
  volumes: readonly string[],
  signal: AbortSignal,
): Promise<Survey['outsideStore']> {
  const found: NonNullable<Survey['outsideStore']> = {};
  if (volumes.length === 0) return found;
  // Docker is asked, not the store: a local volume hides a store volume of the same name.
  const inStore = await engine.volumes({ driver: storeDriver, signal });
  for (const volume of volumes.filter((name) => !inStore.includes(name))) {
    const { driver, options } = await engine.volumeDriver(volume, { signal });
    if (driver === storeDriver) continue;
    const isPlain = driver === 'local' && !options.device;
    found[volume] = { driver, optionsDigest: volumeOptionsDigest(options), isPlain };
  }
  return found;
}

async function othersWith(
  deps: VolumeDeps,
  { project, volumes, containers }: { project: string; volumes: string[]; containers: string[] },
  signal: AbortSignal,
): Promise<Survey['others']> {
  const { engine } = deps;
  const found: NonNullable<Survey['others']> = [];
  const writers = await writersOf(deps, volumes, signal);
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

/** A release's own folder is another one than the next release's. */
function isSpare({ state, mounts }: Container, deployRoot: string): boolean {
  const isOwn = ({ volume, source }: Container['mounts'][number]) =>
    !volume && source.startsWith(`${deployRoot}/`);
  return state === 'running' && mounts.every((mount) => !mount.writable || isOwn(mount));
}

/**
 * Whether it needs nothing of a folder that goes, and the next release finds it: with a seal of
 * version 0.1.0 it would not. Nobody looks for a task beside a service.
 */
function isLasting(container: Container, deployRoot: string): boolean {
  const { state, mounts, aliases, service, project, oneOff } = container;
  const isFound =
    oneOff || Object.values(aliases).every((names) => names.includes(ownName(project, service)));
  return state === 'running' && isFound && !mounts.some(({ source }) => source.startsWith(`${deployRoot}/`));
}

async function newestOf(store: Store, volumes: readonly string[]): Promise<Survey['replicas']> {
  const found: Survey['replicas'] = {};
  for (const volume of volumes) {
    const newest = await store.newest(volume);
    if (newest?.at) found[volume] = { snapshot: newest.name, at: newest.at / 1000 };
  }
  return found;
}
