import { namedAppSource, projectOf } from '../../../app/identity.ts';
import { assertNewAppName } from '../../../app/settings/name.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { assertRecordReadable, loadRecords } from '../../../cluster/records.ts';
import { readDockerDisk } from '../../../docker/disk.ts';
import type { Engine } from '../../../docker/engine.ts';
import { loadForeignArchive } from '../../../docker/images/foreign-archive.ts';
import {
  importedImageName,
  importedImagePattern,
  importedImageRepository,
  isImageId,
  retainedImageRepository,
} from '../../../docker/images/image-name.ts';
import { liveMember } from '../../../engine/operations/placement.ts';
import type { ImportImageStart__Output as ImportImageStart } from '../../../generated/covey/v1/ImportImageStart.ts';
import { NODE_ARCHITECTURE } from '../../../lib/architecture.ts';
import { formatSize } from '../../../lib/bytes.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import { loadAppOwner, resolveAppIdentity } from '../../tenants/index.ts';
import { importTargetTakenError } from '../requested-import.ts';
import { createRequestReader, readDataMessages, unexpectedMessageError } from './request-stream.ts';

/** Handles `ImportImage` by relaying it to the node that will run the app. */
export function importImageHandler(
  deps: Pick<ClusterContext, 'kv' | 'members' | 'peer'>,
): RpcHandlers['Cluster']['ImportImage'] {
  return async function* (inputs, { signal, caller: { tenant } }) {
    const requests = createRequestReader(inputs);
    const start = checkedStart((await requests.next(signal))?.start);
    const { app } = start;
    const records = await loadRecords(deps.kv, signal);
    assertRecordReadable(records, app);
    const existing = records.readable.find(({ name }) => name === app);
    if (!existing) assertNewAppName(app);
    else if (!existing.record.importing) throw importTargetTakenError(app);
    resolveAppIdentity(tenant, namedAppSource(app), records);
    const node = start.node || existing?.record.master;
    if (!node) throw new CoveyError('invalid', `The request must name a node, because ${app} is new.`);
    liveMember('master', node, await deps.members());
    const owner = await loadAppOwner(deps, existing, tenant, signal);

    async function* relayed() {
      yield { target: { start, owner: owner?.name ?? '', imageQuotaBytes: owner?.limits.images ?? -1 } };
      for await (const data of readDataMessages(requests, signal)) yield { data };
    }
    yield* deps.peer(node).ReceiveImage(relayed(), { signal });
  };
}

function checkedStart(start: ImportImageStart | null | undefined): ImportImageStart {
  if (!start) throw unexpectedMessageError('start');
  if (!isImageId(start.id))
    throw new CoveyError('invalid', `${JSON.stringify(start.id.slice(0, 100))} is not a valid image ID.`, {
      hint: 'Use the full ID that `docker image inspect` shows, with "sha256:".',
    });
  if (start.architecture === '')
    throw new CoveyError('invalid', 'The request must name the CPU architecture of the old host.');
  return start;
}

interface ReceiveImageDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  engine: Pick<Engine, 'imageId' | 'imageSizes' | 'tagImage' | 'loadImages' | 'storage'>;
  /** Is called with the repository of each image that an import needs, to postpone its removal. */
  onNeeded(repository: string): void;
}

/** Docker stores the archive in addition to the extracted files. */
const SPACE_FACTOR = 2;

/** Handles `ReceiveImage`, which stores an image under a tag of its app. */
export function receiveImageHandler(deps: ReceiveImageDeps): RpcHandlers['Peer']['ReceiveImage'] {
  const { engine } = deps;
  const inTurn = createKeyedLock();
  return async function* (inputs, { signal }) {
    const requests = createRequestReader(inputs);
    const target = (await requests.next(signal))?.target;
    if (!target) throw unexpectedMessageError('target');
    const { app, id, architecture } = checkedStart(target.start);
    const { owner } = target;
    const reply = (state: string) => ({ state, architecture: NODE_ARCHITECTURE });
    if (architecture !== NODE_ARCHITECTURE) return yield reply('other-architecture');

    const name = importedImageName(app, owner, id);
    deps.onNeeded(importedImageRepository(app, owner));
    // A tenant must send the image, because an ID does not prove that they have its contents.
    if (owner === '' && (await engine.imageId(id, { signal })) === id)
      await engine.tagImage(id, name, { signal });
    if ((await engine.imageId(name, { signal })) === undefined) {
      yield reply('needed');
      const quota = { owner, bytes: Number(target.imageQuotaBytes) };
      const load = async () =>
        loadForeignArchive(readDataMessages(requests, signal), {
          name,
          load: (archive, stop) => engine.loadImages(archive, { signal: stop }),
          assertSize: await createSizeCheck(deps, quota, signal),
          signal,
        });
      // A tenant's images are loaded one at a time, so that each is counted against the quota.
      await (owner === '' ? load() : inTurn(owner, load, signal));
      deps.onNeeded(importedImageRepository(app, owner));
    }
    yield reply('stored');
  };
}

/** @param quota.bytes negative if there is no quota */
async function createSizeCheck(
  deps: ReceiveImageDeps,
  quota: { owner: string; bytes: number },
  signal: AbortSignal,
): Promise<(bytes: number) => void> {
  const { available } = await readDockerDisk(deps.engine, signal);
  const used = quota.bytes < 0 ? 0 : await imageBytesOf(deps, quota.owner, signal);
  return (bytes) => {
    if (quota.bytes >= 0 && used + bytes > quota.bytes)
      throw new CoveyError(
        'refused',
        `The image does not fit into the image quota of ${quota.owner}: ${formatSize(used)} of ${formatSize(quota.bytes)} are in use on ${deps.node}.`,
        { hint: `An admin can raise the quota with \`covey user set ${quota.owner} --images SIZE\`.` },
      );
    if (bytes * SPACE_FACTOR > available)
      throw new CoveyError(
        'refused',
        `Not enough space for the image: Docker's disk on ${deps.node} has ${formatSize(available)} free.`,
        { hint: 'Free up space on that node. For example, `docker image prune` deletes dangling images.' },
      );
  };
}

/** Returns the size of a tenant's images on this node, including those that imports have sent. */
async function imageBytesOf(
  { kv, engine }: ReceiveImageDeps,
  owner: string,
  signal: AbortSignal,
): Promise<number> {
  const apps = (await loadRecords(kv, signal)).readable.filter(({ record }) => record.owner === owner);
  const repositories = [
    importedImagePattern(owner),
    ...apps.map(({ name }) => retainedImageRepository(projectOf(name))),
  ];
  const sizes = new Map<string, number>();
  for (const repository of repositories)
    for (const [id, size] of await engine.imageSizes(repository, { signal })) sizes.set(id, size);
  return [...sizes.values()].reduce((sum, size) => sum + size, 0);
}
