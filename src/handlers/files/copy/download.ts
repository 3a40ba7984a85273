import { recordAppCall } from '../../../engine/operations/call-history.ts';
import type { CopyOutOutput } from '../../../generated/covey/v1/CopyOutOutput.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { demandsDirectory } from '../../../lib/file-copy/destination.ts';
import type { TreeRoot } from '../../../lib/file-copy/directory.ts';
import {
  appendPath,
  type ByteString,
  isPathWithin,
  quotePath,
  type TreeItem,
} from '../../../lib/file-copy/entries.ts';
import { treeToMessages } from '../../../lib/file-copy/messages.ts';
import { measureTree, readTree } from '../../../lib/file-copy/read-tree.ts';
import { readStagedTree, stageTree } from '../../../lib/file-copy/staging.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { mountsBelow } from './mounts.ts';
import { type DownloadRequest, parseDownloadRequest } from './requests.ts';
import { resolveContainerPath } from './resolve-path.ts';
import { loadLocalApp, openServiceFiles, type ServiceFileDeps, type ServiceFiles } from './service-files.ts';
import type { StagingArea } from './staging-area.ts';

interface DownloadDeps extends ServiceFileDeps {
  staging: StagingArea;
  logger: Logger;
}

/** Sends a download from the app's master. */
export function nodeCopyOutHandler(deps: DownloadDeps): RpcHandlers['Peer']['NodeCopyOut'] {
  return async function* (message, { signal }) {
    const request = parseDownloadRequest(message.request);
    const { name: by = '', tenant = '' } = message.caller ?? {};
    const { app, service, path } = request;
    deps.logger.info({ app, service, path, caller: by }, 'Copying files out of an app');
    const summary = `from ${service === '' ? '' : `${service}:`}${path}`;
    const call = { app, operation: 'cp', by, begun: Date.now(), summary };
    // This stays set if the caller stops reading.
    let error: unknown = new CoveyError('cancelled', 'The download was interrupted.');
    try {
      yield* sendDownload(deps, request, tenant, signal);
      error = undefined;
    } catch (thrown) {
      error = thrown;
      throw thrown;
    } finally {
      await recordAppCall(deps, { ...call, error });
    }
  };
}

async function* sendDownload(
  deps: DownloadDeps,
  request: DownloadRequest,
  tenant: string,
  signal: AbortSignal,
): AsyncGenerator<CopyOutOutput, void> {
  const selector = { app: request.app, service: request.service, tenant };
  const files = await openServiceFiles(deps, selector, signal);
  const path = await findSource(files, request);
  // A directory with other mounts in it is only complete in the container's view.
  await using root =
    mountsBelow(files.mounts, path).length === 0 ? await files.openInVolume(path) : undefined;
  if (root === undefined) return yield* sendThroughDocker(deps, files, path, signal);

  const options = { shownAs: path, signal };
  const volume = await files.identifyVolume(path);
  async function* readAndConfirm(volumeRoot: TreeRoot): AsyncGenerator<TreeItem, void> {
    yield* readTree(volumeRoot, options);
    // If the volume was deleted, the remaining files look as if the app had deleted them.
    await loadLocalApp(deps, selector, signal);
    if ((await files.identifyVolume(path)) !== volume)
      throw new CoveyError('refused', `The volume of ${quotePath(path)} was replaced during the copy.`, {
        hint: 'No file was changed. Run the command again.',
      });
  }
  yield { totalBytes: await measureTree(root, options) };
  yield* treeToMessages(readAndConfirm(root));
}

async function findSource(files: ServiceFiles, request: DownloadRequest): Promise<ByteString> {
  const mustBeDirectory = demandsDirectory(request.path);
  const followsLastLink = request.followLink || mustBeDirectory;
  const { path, file } = await resolveContainerPath(files, request.path, { followsLastLink });
  if (file && (file.kind === 'DIRECTORY' || !mustBeDirectory)) return path;
  const problem = file ? 'is not a directory' : 'does not exist';
  throw new CoveyError('not-found', `${quotePath(path)} ${problem} in service ${files.service}.`, {
    hint: 'Check the path. A relative path starts at the root of the container.',
  });
}

/** Docker locks the container while it sends an archive, so the files are staged on disk first. */
async function* sendThroughDocker(
  { archives, staging }: DownloadDeps,
  files: ServiceFiles,
  path: ByteString,
  signal: AbortSignal,
): AsyncGenerator<CopyOutOutput, void> {
  const items = withoutHiddenFiles(archives.read(files.containerFor(path), path, signal), files, path);
  using budget = await staging.openBudget(undefined);
  await using tree = await stageTree(items, {
    parent: budget.directory,
    shownAs: path,
    accepts: (entry) => {
      budget.charge(entry);
      return true;
    },
  });
  yield { totalBytes: tree.bytes };
  yield* treeToMessages(readStagedTree(tree));
}

/** Docker's archive has the files that a tmpfs covers, such as the `.git` of a release. */
async function* withoutHiddenFiles(
  items: AsyncIterable<TreeItem>,
  { mounts }: ServiceFiles,
  root: ByteString,
): AsyncGenerator<TreeItem, void> {
  const covered = mountsBelow(mounts, root).filter(({ kind }) => kind === 'memory');
  let isHidden = false;
  for await (const item of items) {
    if (!Buffer.isBuffer(item)) {
      const path = appendPath(root, item.path);
      isHidden = covered.some(({ target }) => path !== target && isPathWithin(target, path));
    }
    if (!isHidden) yield item;
  }
}
