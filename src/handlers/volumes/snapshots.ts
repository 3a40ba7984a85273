import { snapshotted } from '../../app/definition/schedules.ts';
import { projectOf } from '../../app/identity.ts';
import { loadRecords } from '../../cluster/records.ts';
import type { Member } from '../../consul/members.ts';
import type { Engine } from '../../docker/engine.ts';
import { keptName } from '../../docker/images/image-name.ts';
import type { HeldSnapshot } from '../../generated/covey/v1/HeldSnapshot.ts';
import type { NodeSnapshotsReply } from '../../generated/covey/v1/NodeSnapshotsReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import {
  bySnapshotDate,
  newestOf,
  parseSnapshotName,
  type SnapshotName,
} from '../../volumes/snapshot-name.ts';
import type { Deps } from '../deps.ts';
import { noNode } from '../nodes/membership.ts';
import type { NodeDeps } from '../nodes/node.ts';

/** The snapshots that this node has of an app's volumes, and which of some images. */
export function snapshotsHere({
  store,
  engine,
}: Pick<NodeDeps, 'store'> & {
  engine: Pick<Engine, 'hasImage' | 'pulledAs'>;
}): Handlers['Peer']['Snapshots'] {
  return async ({ project, volumes, images, origins }, { signal }) => {
    const all = (await store.snapshots()).filter(
      ({ volume }) => volumes.includes(volume) || (project !== '' && volume.startsWith(`${project}_`)),
    );
    const names = (readonly: boolean) =>
      all.filter(({ subvolume }) => subvolume.readonly === readonly).map(({ name }) => name);
    // By the name that keeps it: Docker may know it by another id here.
    const hasImage = async (id: string) =>
      (await engine.hasImage(keptName(project, id), { signal })) || engine.hasImage(id, { signal });
    const isHere = await Promise.all(images.map(hasImage));
    const here = images.filter((_, index) => isHere[index]);
    const pulledAs = async (id: string) => {
      const name = keptName(project, id);
      const known = (await engine.hasImage(name, { signal })) ? name : id;
      return [id, await engine.pulledAs(known, { signal })] as const;
    };
    const pulled = origins ? await Promise.all(here.map(pulledAs)) : [];
    return {
      snapshots: names(true),
      unfinished: names(false),
      images: here,
      ...(origins && {
        pulled: Object.fromEntries(pulled.flatMap(([id, name]) => (name ? [[id, name]] : []))),
      }),
    };
  };
}

export function snapshots(deps: Deps): Handlers['Cluster']['Snapshots'] {
  return async ({ app, node }, { signal }) => {
    const { readable, unreadable } = await loadRecords(deps.kv, signal);
    const record = readable.find(({ name }) => name === app)?.record;
    const isKnown = record !== undefined || unreadable.some(({ name }) => name === app);
    const about = { project: projectOf(app), volumes: record ? snapshotted(record) : [] };
    const problems: string[] = [];
    const asked = asksOf(await deps.members(), node);
    const held = await Promise.all(
      asked.map(async (member) => {
        try {
          return rowsOf(member.name, await ask(deps, member, about, signal));
        } catch (thrown) {
          problems.push(`${member.name}: ${asCoveyError(thrown).message}`);
          return [];
        }
      }),
    );
    const rows = held
      .flat()
      .toSorted((a, b) => bySnapshotDate(a.parsed, b.parsed) || (a.node < b.node ? -1 : 1));
    if (!isKnown && rows.length === 0 && problems.length === 0) {
      throw new CoveyError('not-found', `There is no app ${app}, and no snapshot of its volumes.`, {
        hint: 'Run `covey apps` to list the apps. For a destroyed app, use the full name that it had.',
      });
    }
    return { snapshots: rows.map(({ parsed: _, ...row }) => row), problems: problems.sort() };
  };
}

/** @throws CoveyError `not-found` */
function asksOf(members: Member[], node: string): Member[] {
  if (node === '') return members.filter(({ state }) => state !== 'left');
  const found = members.filter(({ name }) => name === node);
  if (found.length > 0) return found;
  throw noNode(node);
}

async function ask(
  { peer, bounds }: Deps,
  { name, state }: Member,
  about: { project: string; volumes: string[] },
  signal: AbortSignal,
): Promise<NodeSnapshotsReply> {
  // What Consul says of a node that is not alive.
  if (state !== 'alive')
    throw new CoveyError('unavailable', `The node is not alive: Consul reports it as "${state}".`);
  return peer(name).Snapshots(about, {
    signal: AbortSignal.any([signal, AbortSignal.timeout(bounds.observe)]),
  });
}

/** The snapshots of one node, the newest plain one of each volume marked. */
function rowsOf(
  node: string,
  { snapshots = [], unfinished = [] }: NodeSnapshotsReply,
): (HeldSnapshot & { node: string; parsed: SnapshotName })[] {
  const whole = snapshots.flatMap((name) => parseSnapshotName(name) ?? []);
  const byVolume = Map.groupBy(whole, ({ volume }) => volume);
  const newest = new Set([...byVolume.values()].flatMap((names) => newestOf(names)?.name ?? []));
  const row = (parsed: SnapshotName, kind: string) => ({
    node,
    volume: parsed.volume,
    name: parsed.name,
    at: Math.floor((parsed.at ?? 0) / 1000),
    kind,
    mark: parsed.mark ?? '',
    newest: newest.has(parsed.name),
    parsed,
  });
  return [
    ...whole.map((parsed) => row(parsed, parsed.kind)),
    ...unfinished.flatMap((name) => parseSnapshotName(name) ?? []).map((parsed) => row(parsed, 'unfinished')),
  ];
}
