import { projectOf } from '../../app/identity.ts';
import { RELEASES_PREFIX } from '../../app/keys.ts';
import { parseDeployDate } from '../../app/record.ts';
import {
  findRelease,
  type PastRelease,
  parseReleases,
  releaseImageIds,
  releaseMovedTo,
  snapshotsOfReleases,
} from '../../app/releases.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import type { DeployInput } from '../../engine/planner/deploy-input.ts';
import type { SnapshotChoice } from '../../engine/planner/snapshot-choice.ts';
import type { NodeSnapshotsReply } from '../../generated/covey/v1/NodeSnapshotsReply.ts';
import type { PastRelease as PastReleaseMessage } from '../../generated/covey/v1/PastRelease.ts';
import type { ReleasesReply } from '../../generated/covey/v1/ReleasesReply.ts';
import type { RollbackRequest__Output } from '../../generated/covey/v1/RollbackRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { assertSnapshotName, parseSnapshotName } from '../../volumes/snapshot-name.ts';
import {
  type HolderLookupDeps,
  holderOf,
  missingSnapshotHint,
  querySnapshotsElsewhere,
  withHolders,
} from '../volumes/index.ts';

export function releasesHandler(deps: ClusterContext): RpcHandlers['Cluster']['Releases'] {
  return async ({ app }, { signal }) => {
    if (app === '') return await allReleases(deps, signal);
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    return await listAppReleases(deps, existing, signal);
  };
}

/**
 * Lists the releases of all apps, including some destroyed ones, ordered by app. It queries no node
 * for their snapshots or images.
 */
async function allReleases({ kv }: Pick<ClusterContext, 'kv'>, signal: AbortSignal): Promise<ReleasesReply> {
  const problems: string[] = [];
  const releases = (await kv.list(RELEASES_PREFIX, { signal })).flatMap(({ key, value }) => {
    const app = key.slice(RELEASES_PREFIX.length);
    try {
      return parseReleases(key, value).map((release) => ({ app, ...summarizeRelease(release) }));
    } catch (thrown) {
      problems.push(asCoveyError(thrown).message);
      return [];
    }
  });
  return { releases, problem: problems.join(' ') };
}

const summarizeRelease = ({ record, ended }: PastRelease) => ({
  deployId: record.deploy_id ?? '',
  deployedAt: parseDeployDate(record.deploy_date) ?? 0,
  commit: record.commit ?? '',
  master: record.master,
  endedAt: ended?.at ?? 0,
});

/**
 * Lists an app's releases, with the nodes that have their snapshots and images. Errors:
 * `invalid` if the stored list is unreadable.
 */
export async function listAppReleases(
  deps: Pick<ClusterContext, 'kv' | 'peer' | 'timeouts' | 'members' | 'insecure'>,
  { name: app, record }: ExistingRecord,
  signal: AbortSignal,
): Promise<{ problem: string; releases: PastReleaseMessage[] }> {
  const stored = await loadReleases(deps.kv, app, signal);
  const deadline = AbortSignal.any([signal, AbortSignal.timeout(deps.timeouts.observe)]);
  const request = releaseInventoryRequest(app, stored);
  let masterReply: NodeSnapshotsReply = {};
  let problem = '';
  try {
    masterReply = await deps.peer(record.master).Snapshots(request, { signal: deadline });
  } catch (thrown) {
    problem = `${record.master}: ${asCoveyError(thrown).message}`;
  }
  const { master } = record;
  const { images: here = [] } = masterReply;
  const ids = problem === '' ? stored.flatMap(({ images }) => releaseImageIds(images)) : [];
  const hasAllImages = ids.every((id) => here.includes(id));
  const lookup = { app, master, live: hasAllImages ? [] : liveMemberNames(await deps.members()), signal };
  const holders = await findImagesByNode(deps, lookup, { ids, here });
  const isMissing = (name: string) => problem === '' && !masterReply.snapshots?.includes(name);
  const elsewhere = snapshotsOfReleases(stored).some(isMissing)
    ? await querySnapshotsElsewhere(deps, { name: app, record }, request.volumes, signal)
    : undefined;
  return {
    problem,
    releases: stored.map((release, at) => {
      const { images, ended } = release;
      const snapshots = Object.values(ended?.snapshots ?? {});
      const from = imageSourceOf(images, holders, master);
      const missing = snapshots.filter(isMissing);
      const sources = missing.flatMap((name) => (elsewhere && holderOf(name, elsewhere)) ?? []);
      return {
        app,
        ...summarizeRelease(release),
        snapshots,
        missing,
        snapshotsFrom: sources.length === missing.length ? [...new Set(sources)] : [],
        hasImages: from === master,
        imagesFrom: from === master ? '' : (from ?? ''),
        movedTo: releaseMovedTo(stored, at) ?? '',
      };
    }),
  };
}

/**
 * Returns the `Snapshots` request that asks a node for the snapshots and images of these releases.
 */
function releaseInventoryRequest(
  app: string,
  releases: readonly PastRelease[],
): { project: string; volumes: string[]; images: string[] } {
  const volumes = snapshotsOfReleases(releases).flatMap((name) => parseSnapshotName(name)?.volume ?? []);
  const images = releases.flatMap((release) => releaseImageIds(release.images));
  return { project: projectOf(app), volumes: [...new Set(volumes)], images: [...new Set(images)] };
}

type ImageLookupDeps = Pick<ClusterContext, 'peer' | 'timeouts' | 'insecure'>;

/** Maps each node to those of the requested images that it has. */
type ImagesByNode = ReadonlyMap<string, readonly string[]>;

interface ImageLookup {
  app: string;
  master: string;
  live: readonly string[];
  signal: AbortSignal;
}

/**
 * Finds the nodes that have the images. Other nodes are only queried for those that the master
 * lacks.
 */
async function findImagesByNode(
  deps: ImageLookupDeps,
  { app, master, live, signal }: ImageLookup,
  { ids, here }: { ids: readonly string[]; here: readonly string[] },
): Promise<ImagesByNode> {
  const images = ids.filter((id) => !here.includes(id));
  const others = deps.insecure || images.length === 0 ? [] : live.filter((node) => node !== master);
  const found = await queryNodeSnapshots(
    deps,
    others,
    { project: projectOf(app), volumes: [], images },
    signal,
  );
  signal.throwIfAborted();
  return new Map([
    [master, here],
    ...found.map(({ node, images: nodeImages = [] }) => [node, nodeImages] as const),
  ]);
}

/** Sends the request to each node. The reply of an unreachable node is empty. */
export function queryNodeSnapshots(
  { peer, timeouts }: Pick<ClusterContext, 'peer' | 'timeouts'>,
  nodes: readonly string[],
  request: ReturnType<typeof releaseInventoryRequest>,
  signal: AbortSignal,
): Promise<(NodeSnapshotsReply & { node: string })[]> {
  const replies = nodes.map(async (node) => {
    const deadline = AbortSignal.any([signal, AbortSignal.timeout(timeouts.observe)]);
    const reply = await peer(node)
      .Snapshots(request, { signal: deadline })
      .catch(() => ({})); // another node may have the same data
    return { node, ...reply };
  });
  return Promise.all(replies);
}

/**
 * Returns the node that provides a release's images, or undefined if some must be built or pulled
 * again.
 */
function imageSourceOf(
  images: PastRelease['images'],
  holders: ImagesByNode,
  master: string,
): string | undefined {
  const ids = releaseImageIds(images);
  const has = (node: string, id: string) => holders.get(node)?.includes(id) ?? false;
  const missing = ids.filter((id) => !has(master, id));
  if (ids.length === 0) return undefined;
  if (missing.length === 0) return master;
  return [images.node, ...holders.keys()].find((node) => missing.every((id) => has(node, id)));
}

/**
 * Returns a release's images with the node to fetch them from. Sets `areLost` if no node has them
 * all.
 */
export async function locateImages(
  deps: ImageLookupDeps,
  lookup: ImageLookup,
  images: PastRelease['images'],
): Promise<DeployInput['images']> {
  const { app, master, signal } = lookup;
  const ids = releaseImageIds(images);
  const request = { project: projectOf(app), volumes: [], images: ids };
  const { images: here = [] } = await deps.peer(master).Snapshots(request, { signal });
  const node = imageSourceOf(images, await findImagesByNode(deps, lookup, { ids, here }), master);
  return node === undefined ? { ...images, node: master, areLost: true } : { ...images, node };
}

/**
 * Returns the release to roll back to.
 * @throws CoveyError those of `findRelease`; `conflict` if the running release is not the one for
 * which the plan was shown
 */
export function findRollbackTarget(
  { name, record }: ExistingRecord,
  releases: readonly PastRelease[],
  { to, from }: Pick<RollbackRequest__Output, 'to' | 'from'>,
): PastRelease {
  if (from !== '' && from !== record.deploy_id) {
    const hint = `Run \`covey rollback ${name} --plan\` to review the new plan.`;
    throw new CoveyError(
      'conflict',
      `${name} was deployed after the plan was shown: it runs release ${record.deploy_id}, not ${from}.`,
      { hint },
    );
  }
  return findRelease(name, releases, { current: record.deploy_id, to });
}

/**
 * Finds the node that provides each snapshot of a rollback, before anything is changed.
 * @throws CoveyError `refused` if no live node has one of them
 */
export async function locateReleaseSnapshots(
  deps: HolderLookupDeps,
  existing: ExistingRecord,
  { target, choices }: { target: PastRelease; choices: readonly SnapshotChoice[] },
  signal: AbortSignal,
): Promise<readonly SnapshotChoice[]> {
  const { name, record } = existing;
  const request = releaseInventoryRequest(name, [target]);
  const { snapshots: onMaster = [] } = await deps.peer(record.master).Snapshots(request, { signal });
  if (choices.every(({ snapshot }) => onMaster.includes(snapshot.name))) return choices;
  const elsewhere = await querySnapshotsElsewhere(deps, existing, request.volumes, signal);
  const located = withHolders(choices, onMaster, elsewhere);
  const lost = located.filter(({ snapshot, holder }) => !holder && !onMaster.includes(snapshot.name));
  if (lost.length === 0) return located;
  const codeOnly = `covey rollback ${shellQuote(name)} --to ${shellQuote(target.record.deploy_id ?? '')} --code-only`;
  throw new CoveyError(
    'refused',
    `No live node has snapshot ${lost.map(({ snapshot }) => snapshot.name).join(' or ')}, which the rollback of ${name} needs.`,
    { hint: `${missingSnapshotHint(name, elsewhere)} To keep the current data, run \`${codeOnly}\`.` },
  );
}

/** Returns the snapshots that were retained with a release, limited to `volumes`. */
export function releaseSnapshotChoices({ ended }: PastRelease, volumes: readonly string[]): SnapshotChoice[] {
  return Object.entries(ended?.snapshots ?? {})
    .filter(([volume]) => volumes.includes(volume))
    .map(([volume, name]) => ({ volume, snapshot: assertSnapshotName(name) }));
}
