import { projectOf } from '../../app/identity.ts';
import { RELEASES_PREFIX } from '../../app/keys.ts';
import { parseDeployDate } from '../../app/record.ts';
import { findRelease, idsOf, movedTo, type PastRelease, parseReleases } from '../../app/releases.ts';
import type { Existing } from '../../cluster/records.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { liveNames } from '../../cluster/view.ts';
import type { DeployInput } from '../../engine/planner/deploy-input.ts';
import type { Choice } from '../../engine/planner/snapshot-choice.ts';
import type { NodeSnapshotsReply } from '../../generated/covey/v1/NodeSnapshotsReply.ts';
import type { PastRelease as PastReleaseMessage } from '../../generated/covey/v1/PastRelease.ts';
import type { ReleasesReply } from '../../generated/covey/v1/ReleasesReply.ts';
import type { RollbackRequest__Output } from '../../generated/covey/v1/RollbackRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import { assertSnapshotName, parseSnapshotName } from '../../volumes/snapshot-name.ts';
import type { Deps } from '../deps.ts';

export function releases(deps: Deps): Handlers['Cluster']['Releases'] {
  return async ({ app }, { signal }) => {
    if (app === '') return await allReleases(deps, signal);
    const existing = findApp(await loadRecords(deps.kv, signal), app);
    return await releasesOf(deps, existing, signal);
  };
}

/** Those of all apps, also of some that are gone, by app. What is there of each nobody looks at. */
async function allReleases({ kv }: Pick<Deps, 'kv'>, signal: AbortSignal): Promise<ReleasesReply> {
  const problems: string[] = [];
  const releases = (await kv.list(RELEASES_PREFIX, { signal })).flatMap(({ key, value }) => {
    const app = key.slice(RELEASES_PREFIX.length);
    try {
      return parseReleases(key, value).map((release) => ({ app, ...aboutOf(release) }));
    } catch (thrown) {
      problems.push(asCoveyError(thrown).message);
      return [];
    }
  });
  return { releases, problem: problems.join(' ') };
}

const aboutOf = ({ record, ended }: PastRelease) => ({
  deployId: record.deploy_id ?? '',
  deployedAt: parseDeployDate(record.deploy_date) ?? 0,
  commit: record.commit ?? '',
  master: record.master,
  endedAt: ended?.at ?? 0,
});

/** The same for a record. Errors: `invalid` where what is kept of its releases cannot be read. */
export async function releasesOf(
  deps: Pick<Deps, 'kv' | 'peer' | 'bounds' | 'members' | 'insecure'>,
  { name: app, record }: Existing,
  signal: AbortSignal,
): Promise<{ problem: string; releases: PastReleaseMessage[] }> {
  const kept = await loadReleases(deps.kv, app, signal);
  const bounded = AbortSignal.any([signal, AbortSignal.timeout(deps.bounds.observe)]);
  let held: NodeSnapshotsReply = {};
  let problem = '';
  try {
    held = await deps.peer(record.master).Snapshots(heldOf(app, kept), { signal: bounded });
  } catch (thrown) {
    problem = `${record.master}: ${asCoveyError(thrown).message}`;
  }
  const { master } = record;
  const { images: here = [] } = held;
  const ids = problem === '' ? kept.flatMap(({ images }) => idsOf(images)) : [];
  const areHere = ids.every((id) => here.includes(id));
  const about = { app, master, live: areHere ? [] : liveNames(await deps.members()), signal };
  const holders = await findHolders(deps, about, { ids, here });
  return {
    problem,
    releases: kept.map((release, at) => {
      const { images, ended } = release;
      const snapshots = Object.values(ended?.snapshots ?? {});
      const from = holderOf(images, holders, master);
      return {
        app,
        ...aboutOf(release),
        snapshots,
        missing: problem === '' ? snapshots.filter((name) => !held.snapshots?.includes(name)) : [],
        hasImages: from === master,
        imagesFrom: from === master ? '' : (from ?? ''),
        movedTo: movedTo(kept, at) ?? '',
      };
    }),
  };
}

/** What to ask a node for, to know what it has of some releases. */
export function heldOf(
  app: string,
  releases: readonly PastRelease[],
): { project: string; volumes: string[]; images: string[] } {
  const names = releases.flatMap(({ ended }) => Object.values(ended?.snapshots ?? {}));
  const volumes = names.flatMap((name) => parseSnapshotName(name)?.volume ?? []);
  const images = releases.flatMap((release) => idsOf(release.images));
  return { project: projectOf(app), volumes: [...new Set(volumes)], images: [...new Set(images)] };
}

type Asked = Pick<Deps, 'peer' | 'bounds' | 'insecure'>;

/** Node -> the images that it has, of those that were asked for. */
type Holders = ReadonlyMap<string, readonly string[]>;

interface About {
  app: string;
  master: string;
  live: readonly string[];
  signal: AbortSignal;
}

/** Which nodes have images. Others than the master are asked only for what it lacks. */
async function findHolders(
  deps: Asked,
  { app, master, live, signal }: About,
  { ids, here }: { ids: readonly string[]; here: readonly string[] },
): Promise<Holders> {
  const images = ids.filter((id) => !here.includes(id));
  const others = deps.insecure || images.length === 0 ? [] : live.filter((node) => node !== master);
  const found = await askEach(deps, others, { project: projectOf(app), volumes: [], images }, signal);
  signal.throwIfAborted();
  return new Map([[master, here], ...found.map(({ node, images: its = [] }) => [node, its] as const)]);
}

/** What these nodes have; of a silent one nothing. */
function askEach(
  { peer, bounds }: Pick<Deps, 'peer' | 'bounds'>,
  asked: readonly string[],
  about: ReturnType<typeof heldOf>,
  signal: AbortSignal,
): Promise<(NodeSnapshotsReply & { node: string })[]> {
  const answers = asked.map(async (node) => {
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(bounds.observe)]);
    const reply = await peer(node)
      .Snapshots(about, { signal: bounded })
      .catch(() => ({})); // others may have the same
    return { node, ...reply };
  });
  return Promise.all(answers);
}

/** The node that a release has its images from; undefined: some are made anew. */
function holderOf(images: PastRelease['images'], holders: Holders, master: string): string | undefined {
  const ids = idsOf(images);
  const has = (node: string, id: string) => holders.get(node)?.includes(id) ?? false;
  const lacking = ids.filter((id) => !has(master, id));
  if (ids.length === 0) return undefined;
  if (lacking.length === 0) return master;
  return [images.node, ...holders.keys()].find((node) => lacking.every((id) => has(node, id)));
}

/** The images that a release is to have again, and from where. */
export async function locateImages(
  deps: Asked,
  about: About,
  images: PastRelease['images'],
): Promise<DeployInput['images']> {
  const { app, master, signal } = about;
  const ids = idsOf(images);
  const asked = { project: projectOf(app), volumes: [], images: ids };
  const { images: here = [] } = await deps.peer(master).Snapshots(asked, { signal });
  const node = holderOf(images, await findHolders(deps, about, { ids, here }), master);
  return node === undefined ? { ...images, node: master, areLost: true } : { ...images, node };
}

/**
 * The release that is meant.
 * @throws CoveyError as `findRelease`; `conflict` where another release runs than the one that the
 * plan was shown for
 */
export function findTarget(
  { name, record }: Existing,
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
 * Everything that the volumes are put back to has to be on the app's master, before anything is
 * touched.
 * @throws CoveyError `refused` naming what is missing, and the nodes that hold it
 */
export async function assertHeld(
  deps: Pick<Deps, 'peer' | 'bounds'>,
  about: {
    existing: Existing;
    target: PastRelease;
    choices: readonly Choice[];
    held: NodeSnapshotsReply;
    live: readonly string[];
    signal: AbortSignal;
  },
): Promise<void> {
  const { existing, target, choices, held, live, signal } = about;
  const { master } = existing.record;
  const missing = choices.filter(({ snapshot }) => !held.snapshots?.includes(snapshot.name));
  if (missing.length === 0) return;
  const others = live.filter((node) => node !== master);
  const elsewhere = await askEach(deps, others, heldOf(existing.name, [target]), signal);
  const lines = missing.map(({ volume, snapshot: { name } }) => {
    const holders = elsewhere.filter(({ snapshots }) => snapshots?.includes(name)).map(({ node }) => node);
    const where = holders.length > 0 ? `found on ${holders.join(', ')}` : 'not found on any live node';
    return `snapshot ${name} of volume ${volume} (${where})`;
  });
  throw new CoveyError(
    'refused',
    `${master}, the master of ${existing.name}, is missing ${lines.join('; ')}.`,
    {
      hint: 'Use `--code-only` to roll back the code and keep the current data, or first move the app to a node that has the snapshots.',
    },
  );
}

/** What was kept with a release of those volumes that there is a place for. */
export function choicesOf({ ended }: PastRelease, volumes: readonly string[]): Choice[] {
  return Object.entries(ended?.snapshots ?? {})
    .filter(([volume]) => volumes.includes(volume))
    .map(([volume, name]) => ({ volume, snapshot: assertSnapshotName(name) }));
}
