import { z } from 'zod';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ExistingRecord, findApp, loadRecords } from '../../../cluster/records.ts';
import { liveMemberNames } from '../../../cluster/view.ts';
import { readJournal } from '../../../engine/journal.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import { assertMasterAlive } from '../../../engine/operations/placement.ts';
import type { ImportDataInput__Output as ImportDataInput } from '../../../generated/covey/v1/ImportDataInput.ts';
import { NODE_ARCHITECTURE } from '../../../lib/architecture.ts';
import { streamCommandOutput } from '../../../lib/command.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { DATA_COPY_PROGRAMS, PROGRAM_ARCHIVE_SCRIPT } from '../../../lib/program-archive.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { createFreeSpaceCheck, repeatCheck } from '../../../volumes/free-space.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import { loadAppOwner } from '../../tenants/index.ts';
import type { AcquireImportLock } from './import-locks.ts';
import { createRequestReader, type RequestReader, unexpectedMessageError } from './request-stream.ts';
import { receiveWithRsync } from './rsync-receiver.ts';
import { assertWithinDiskQuota, storeFullError } from './volume-space.ts';

const isRelativePath = (path: string) =>
  !/[\0\n\r]/.test(path) && path.split('/').every((name) => !['', '.', '..'].includes(name));

const startSchema = z.object({
  app: z.string().min(1),
  volume: z.string().min(1).max(255),
  final: z.boolean(),
  exclude: z.array(z.string().max(1_000).refine(isRelativePath, 'must be a relative path')).max(100),
});
type DataStart = z.output<typeof startSchema>;

/** A transfer holds the app's lock, so one without any traffic must not last forever. */
const IDLE_TIMEOUT_MS = 30 * 60_000;

/**
 * Handles `ImportData` by relaying it to the app's master. Only a failure gets a history entry here,
 * because `Start` writes the one for the finished import.
 * @param receiveHere this node's `ReceiveData`. Calling it directly halves the CPU time of a transfer.
 */
export function importDataHandler(
  deps: Pick<ClusterContext, 'node' | 'kv' | 'members' | 'peer' | 'logger'>,
  receiveHere: RpcHandlers['Peer']['ReceiveData'],
): RpcHandlers['Cluster']['ImportData'] {
  return async function* (inputs, { signal, caller }) {
    const begun = Date.now();
    const requests = createRequestReader(inputs);
    const start = await readStart(requests, signal);
    const existing = findApp(await loadRecords(deps.kv, signal), start.app);
    assertImportingVolume(existing, start.volume);
    assertMasterAlive(existing, liveMemberNames(await deps.members()));

    async function* relayed(): AsyncGenerator<ImportDataInput> {
      yield { input: 'start', start };
      for (let next = await requests.next(signal); next; next = await requests.next(signal)) yield next;
    }
    try {
      const { master } = existing.record;
      yield* master === deps.node
        ? receiveHere(relayed(), { signal, caller })
        : deps.peer(master).ReceiveData(relayed(), { signal });
    } catch (error) {
      const summary = `${start.final ? 'final copy' : 'copy'} of volume ${start.volume}`;
      await recordAppCall(deps, {
        app: start.app,
        operation: 'import',
        by: caller.name,
        begun,
        summary,
        error,
      });
      throw error;
    }
  };
}

interface ReceiveDataDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  store: Pick<VolumeStore, 'exists' | 'volumePath' | 'flush'>;
  acquireImportLock: AcquireImportLock;
}

/** Handles `ReceiveData`, which writes to a volume while it holds the app's lock. */
export function receiveDataHandler(deps: ReceiveDataDeps): RpcHandlers['Peer']['ReceiveData'] {
  return async function* (inputs, call) {
    const requests = createRequestReader(inputs);
    const start = await readStart(requests, call.signal);
    const lock = await deps.acquireImportLock(start.app, start.volume, call.signal);
    let files: number;
    try {
      files = yield* receiveVolume(deps, start, requests, AbortSignal.any([call.signal, lock.signal]));
    } finally {
      await lock.release();
    }
    yield { files };
  };
}

async function* receiveVolume(
  deps: ReceiveDataDeps,
  start: DataStart,
  requests: RequestReader<ImportDataInput>,
  lockedSignal: AbortSignal,
): AsyncGenerator<{ data: Buffer }, number> {
  const { store } = deps;
  const { owner, ownerVolumes } = await admitTransfer(deps, start, lockedSignal);
  const path = store.volumePath(start.volume);
  const stop = new AbortController();
  const signal = AbortSignal.any([lockedSignal, stop.signal]);
  const checkQuota = async () => owner && (await assertWithinDiskQuota(owner, ownerVolumes, signal));
  for (const check of [createFreeSpaceCheck(path, storeFullError(start.volume)), checkQuota])
    repeatCheck(check, signal).catch((thrown: unknown) => stop.abort(thrown));
  const idle = setTimeout(() => stop.abort(idleError(start)), IDLE_TIMEOUT_MS);
  const next: typeof requests.next = (until) => requests.next(until).finally(() => idle.refresh());

  const transfer = receiveWithRsync({ ...start, path }, { next }, signal);
  try {
    let step = await transfer.next();
    for (; !step.done; step = await transfer.next()) {
      idle.refresh();
      yield { data: step.value };
    }
    // Every round is flushed, so that the final one has to write only its own changes.
    await Promise.all([store.flush({ signal }), checkQuota()]);
    return step.value;
  } finally {
    stop.abort();
    await transfer.return(0);
    clearTimeout(idle);
  }
}

/** Checks the app's state under its lock. Returns its tenant, with their volumes on this node. */
async function admitTransfer(deps: ReceiveDataDeps, { app, volume }: DataStart, signal: AbortSignal) {
  const { node, kv, store } = deps;
  const [records, journal] = await Promise.all([loadRecords(kv, signal), readJournal(kv, app, signal)]);
  const existing = findApp(records, app);
  assertImportingVolume(existing, volume);
  const hint = 'Run the command again to resume the import.';
  if (existing.record.master !== node)
    throw new CoveyError('refused', `${node} is no longer the master of ${app}.`, { hint });
  // The undo of that operation may replace or remove the volume.
  if (journal && !journal.entry.committed)
    throw new CoveyError('locked', `An interrupted operation on ${app} has not been undone yet.`, { hint });
  if (!(await store.exists(volume)))
    throw new CoveyError('not-found', `Volume ${volume} does not exist on ${node}.`, { hint });
  const owner = await loadAppOwner(deps, existing, undefined, signal);
  const ownerVolumes = records.readable
    .filter(({ record }) => owner && record.owner === owner.name && record.master === node)
    .flatMap(({ record }) => record.volumes.map((each) => store.volumePath(each)));
  return { owner, ownerVolumes };
}

function assertImportingVolume({ name, record }: ExistingRecord, volume: string): void {
  if (!record.importing)
    throw new CoveyError('refused', `Cannot import data into ${name}, because it is not being imported.`, {
      hint: `To write files to a running app, use \`covey cp FILE ${name}:SERVICE:PATH\`.`,
    });
  if (!record.volumes.includes(volume))
    throw new CoveyError('not-found', `${name} has no replicated volume ${JSON.stringify(volume)}.`, {
      hint: `Run \`covey volume list ${name}\` to list its volumes.`,
    });
}

async function readStart(requests: RequestReader<ImportDataInput>, signal: AbortSignal): Promise<DataStart> {
  const first = await requests.next(signal);
  if (!first?.start) throw unexpectedMessageError('start');
  const { success, data, error } = startSchema.safeParse(first.start);
  if (success) return data;
  const problems = error.issues.map(({ path, message }) => `${path.join('.')}: ${message}`).join('; ');
  throw new CoveyError('invalid', `Invalid import request: ${problems}.`);
}

const idleError = ({ volume }: DataStart) =>
  new CoveyError('timeout', `The copy into volume ${volume} has had no traffic for 30 minutes.`, {
    hint: 'Run the command again to resume the import.',
  });

/** Handles `ImportTools`, which lends this peer's rsync to an old host that has none. */
export const importToolsHandler: RpcHandlers['Cluster']['ImportTools'] = async function* (
  { architecture },
  { signal },
) {
  if (architecture !== NODE_ARCHITECTURE)
    throw new CoveyError(
      'refused',
      `The old host has no usable rsync, and cannot run the cluster's, which is for ${NODE_ARCHITECTURE}.`,
      {
        hint: 'Install rsync 3.1 or later and GNU find on the old host, for example with `apt install rsync`. Then run the command again to resume.',
      },
    );
  const args = ['-c', PROGRAM_ARCHIVE_SCRIPT, 'sh', ...DATA_COPY_PROGRAMS];
  for await (const data of streamCommandOutput('sh', args, { signal, label: 'Archiving rsync' }))
    yield { data };
};
