import type { ExistingRecord } from '../../../cluster/records.ts';
import type { MountGuard } from '../../../engine/guards/mounts.ts';
import { recordAppCall } from '../../../engine/operations/call-history.ts';
import { streamMessages } from '../../../engine/operations/progress.ts';
import type { CopyInInput__Output } from '../../../generated/covey/v1/CopyInInput.ts';
import type { CopyInOutput } from '../../../generated/covey/v1/CopyInOutput.ts';
import type { CopyResult } from '../../../generated/covey/v1/CopyResult.ts';
import type { NodeCopyInInput__Output } from '../../../generated/covey/v1/NodeCopyInInput.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import { inspectTreeFile } from '../../../lib/file-copy/directory.ts';
import { byteStringToText, type TreeEntry } from '../../../lib/file-copy/entries.ts';
import { createEntryFilter, invalidEntryError } from '../../../lib/file-copy/entry-rules.ts';
import { describeFileError } from '../../../lib/file-copy/file-errors.ts';
import { installTree } from '../../../lib/file-copy/install.ts';
import { messagesToTree } from '../../../lib/file-copy/messages.ts';
import { countReplacedFiles, placeEntries } from '../../../lib/file-copy/placement.ts';
import { type StagedTree, stageTree } from '../../../lib/file-copy/staging.ts';
import type { Logger } from '../../../lib/logger.ts';
import { joinSentences } from '../../../lib/output-block.ts';
import { unlessAborted } from '../../../lib/unless-aborted.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Purger } from '../../../volumes/purge.ts';
import { BEFORE_COPY_LABEL } from '../../../volumes/snapshot-name.ts';
import type { VolumeStore } from '../../../volumes/store.ts';
import type { WithCopyLock } from './app-lock.ts';
import { overwriteDataFile } from './data-files.ts';
import { parseUploadRequest, splitFirstMessage, type UploadRequest } from './requests.ts';
import { openServiceFiles, type ServiceFileDeps } from './service-files.ts';
import type { StagingArea, TenantSpace } from './staging-area.ts';
import {
  findUploadTarget,
  type UploadTarget,
  unprotectedFilesError,
  unprotectedTargetWarning,
  withinOneMount,
} from './upload-target.ts';
import { writeToContainer } from './write-container.ts';

export interface UploadDeps extends ServiceFileDeps {
  store: Pick<VolumeStore, 'volumePath' | 'snapshot' | 'flush'>;
  purger: Pick<Purger, 'sweep'>;
  staging: StagingArea;
  mounts: Pick<MountGuard, 'refusal'>;
  withLock: WithCopyLock;
  /** Returns the free part of a tenant's disk quota, or undefined if the tenant has no quota. */
  freeQuota(tenant: string, directories: readonly string[], signal: AbortSignal): Promise<number | undefined>;
  logger: Logger;
}

interface Upload {
  request: UploadRequest;
  caller: { name: string; tenant: string };
  inputs: AsyncIterable<CopyInInput__Output>;
  emit: (output: CopyInOutput) => void;
  signal: AbortSignal;
}

/** Receives an upload on the app's master. */
export function nodeCopyInHandler(deps: UploadDeps): RpcHandlers['Peer']['NodeCopyIn'] {
  return (messages, { signal }) =>
    streamMessages<CopyInOutput>(async (emit) => {
      const { first, rest } = await splitFirstMessage(messages);
      const request = parseUploadRequest(first?.input?.start);
      const caller = first?.caller ?? { name: '', tenant: '' };
      const { app, service, path } = request;
      deps.logger.info({ app, service, path, caller: caller.name }, 'Copying files into an app');
      const summary = `to ${service === '' ? '' : `${service}:`}${path}`;
      const call = { app, operation: 'cp', by: caller.name, begun: Date.now(), summary };
      const inputs = unwrapInputs(rest, signal);
      const result = await receiveUpload(deps, { request, caller, inputs, emit, signal }).catch(
        async (error: unknown) => {
          await recordAppCall(deps, { ...call, error });
          throw error;
        },
      );
      await recordAppCall(deps, call);
      emit({ result });
    });
}

/** Stops waiting for the next message when the call is cancelled, so that the files are deleted. */
async function* unwrapInputs(
  messages: AsyncIterable<NodeCopyInInput__Output>,
  signal: AbortSignal,
): AsyncGenerator<CopyInInput__Output, void> {
  const iterator = messages[Symbol.asyncIterator]();
  for (;;) {
    const next = await unlessAborted(iterator.next(), signal);
    if (next.done) return;
    if (next.value.input) yield next.value.input;
  }
}

/**
 * Stages the complete upload without the app's lock, so that a slow client cannot delay a deploy or
 * a failover. The target is determined again under the lock.
 */
async function receiveUpload(deps: UploadDeps, upload: Upload): Promise<CopyResult> {
  const { request, caller, inputs, emit, signal } = upload;
  const { app, service, force, keepLinks } = request;
  const warn = (warning: string) => emit({ warning });
  const findTarget = async (stepSignal: AbortSignal) => {
    const files = await openServiceFiles(deps, { app, service, tenant: caller.tenant }, stepSignal);
    return await findUploadTarget(deps.archives, files, request, stepSignal);
  };

  const expected = await findTarget(signal);
  if (expected.volume === undefined) {
    if (expected.exists && !request.sourceIsDirectory && !force) throw unprotectedFilesError(expected, 1);
    warn(unprotectedTargetWarning(expected));
  }
  using budget = await deps.staging.openBudget(await findTenantSpace(deps, expected.files.app, signal));
  budget.assertFits(request.totalBytes);
  const filter = createEntryFilter({ keepLinks, shownAs: expected.path, warn });
  const accepts = (entry: TreeEntry) => {
    if (entry.path === '' && (entry.kind === 'DIRECTORY') !== request.sourceIsDirectory)
      throw invalidEntryError(entry.path, 'its type differs from the one in the first message');
    budget.charge(entry);
    return filter.accepts(entry);
  };
  const staging = { parent: budget.directory, shownAs: expected.path, accepts };
  await using tree = await stageTree(messagesToTree(inputs), staging);

  return await deps.withLock({ app, by: caller.name, signal, warn }, async (lockSignal) => {
    const target = await findTarget(lockSignal);
    const { volume } = target;
    let replaced: number;
    if (volume === undefined) {
      if (expected.volume !== undefined) warn(unprotectedTargetWarning(target));
      replaced = await writeToContainer(deps.archives, tree, target, { force, budget, signal: lockSignal });
    } else {
      const refusal = deps.mounts.refusal(volume);
      if (refusal) throw new CoveyError('refused', refusal, { hint: 'Run `covey status`, and try again.' });
      const onSnapshot = (snapshot: string) => emit({ snapshot });
      replaced = await writeToVolume(
        deps.store,
        tree,
        { ...target, volume },
        { signal: lockSignal, onSnapshot },
      );
      if (replaced > 0) await removeExpiredSnapshots(deps, volume, lockSignal);
    }
    // After a failover, this node's data is no longer the app's.
    lockSignal.throwIfAborted();
    const { files, bytes } = tree;
    const path = byteStringToText(target.path);
    return { path, files, bytes, replaced, skipped: filter.skipped(), volume: volume ?? '' };
  });
}

/** A failure does not fail the copy, because the daily sweep removes the same snapshots. */
async function removeExpiredSnapshots(
  { purger, logger }: UploadDeps,
  volume: string,
  signal: AbortSignal,
): Promise<void> {
  const removed = (snapshot: string) => logger.info({ snapshot }, 'Removed an expired snapshot');
  await purger.sweep({ volume, signal, removed }).catch((err: unknown) => {
    logger.warn({ err, volume }, 'Cannot remove the expired snapshots of earlier copies');
  });
}

async function findTenantSpace(
  { freeQuota, store }: UploadDeps,
  { record }: ExistingRecord,
  signal: AbortSignal,
): Promise<TenantSpace | undefined> {
  const tenant = record.owner;
  if (!tenant) return undefined;
  const directories = record.volumes.map((volume) => store.volumePath(volume));
  const freeBytes = await freeQuota(tenant, directories, signal);
  return freeBytes === undefined ? undefined : { tenant, freeBytes };
}

/**
 * Writes an upload into a replicated volume, after a safety snapshot if it replaces files. Returns
 * the number of replaced files.
 */
async function writeToVolume(
  store: Pick<VolumeStore, 'snapshot' | 'flush'>,
  tree: StagedTree,
  target: UploadTarget & { volume: string },
  { signal, onSnapshot }: { signal: AbortSignal; onSnapshot: (name: string) => void },
): Promise<number> {
  const { files, path, volume, ownership, dataFile } = target;
  await using root = await files.openInVolume(path);
  if (root === undefined) throw new CoveyError('internal', `Volume ${volume} is not in the volume store.`);
  const place = () =>
    placeEntries(withinOneMount(tree.entries(), target), {
      shownAs: path,
      ownership,
      inspect: (relative) => inspectTreeFile(root, relative),
    });
  let snapshot: Promise<void> | undefined;
  const ensureSnapshot = () => {
    snapshot ??= store.snapshot(volume, { label: BEFORE_COPY_LABEL, signal }).then(onSnapshot);
    return snapshot;
  };
  if (dataFile !== undefined) {
    await ensureSnapshot();
    await overwriteDataFile(tree, root, dataFile).catch((thrown: unknown) => {
      throw describeFileError(thrown, 'write', path);
    });
    await store.flush();
    return 1;
  }
  if ((await countReplacedFiles(place())) > 0) await ensureSnapshot();
  let replaced = 0;
  // The app may have created a file since the check.
  const beforeReplace = () => {
    replaced++;
    return ensureSnapshot();
  };
  try {
    await installTree(place(), { tree, root, shownAs: path, setsOwners: true, beforeReplace, signal });
  } catch (thrown) {
    const { code, message, hint } = asCoveyError(thrown);
    const state =
      'Some files may already have been copied. Each file has either its old or its new contents.';
    throw new CoveyError(code, joinSentences([message, state]), { cause: thrown, ...(hint && { hint }) });
  }
  await store.flush();
  return replaced;
}
