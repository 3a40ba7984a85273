import { randomBytes } from 'node:crypto';
import { constants } from 'node:fs';
import {
  chmod,
  chown,
  copyFile,
  type FileHandle,
  lchown,
  link,
  lutimes,
  mkdir,
  open,
  rename,
  symlink,
  unlink,
  utimes,
} from 'node:fs/promises';
import { hasCode, ifExists } from '../files.ts';
import { type OpenDirectory, openDirectory, openParentOf, type TreeRoot } from './directory.ts';
import { appendPath, type ByteString, byteStringToBuffer, pathNames } from './entries.ts';
import { describeFileError } from './file-errors.ts';
import { type PlacedEntry, replacesFile } from './placement.ts';
import { type StagedTree, TEMPORARY_COPY_PREFIX } from './staging.ts';

interface Installation {
  tree: StagedTree;
  root: TreeRoot;
  /** The root's path in error messages. */
  shownAs: ByteString;
  /** If false, the files belong to the user who runs this process. */
  setsOwners: boolean;
  /** Is awaited before each existing file is replaced. */
  beforeReplace?: () => Promise<unknown>;
  signal: AbortSignal;
}

/**
 * Writes a staged tree to its destination. Each file appears under its name only when it is
 * complete, and existing directories keep their owner and mode. Every path is opened relative to
 * its directory, without following links. After an error, the files so far remain.
 */
export async function installTree(
  entries: AsyncIterable<PlacedEntry>,
  installation: Installation,
): Promise<void> {
  const { root, shownAs, beforeReplace, signal } = installation;
  const ancestors: { entry: PlacedEntry; directory: OpenDirectory }[] = [];

  async function leaveDirectories(depth: number): Promise<void> {
    for (const { entry, directory } of ancestors.slice(depth).reverse()) {
      if (entry.existing === undefined) await finishDirectory(directory, entry);
      ancestors.pop();
      await directory[Symbol.asyncDispose]();
    }
  }

  let path = '';
  try {
    for await (const entry of entries) {
      signal.throwIfAborted();
      const names = pathNames(entry.path);
      await leaveDirectories(names.length);
      path = entry.path;
      const target = { parent: ancestors.at(-1)?.directory ?? root.parent, name: names.at(-1) ?? root.name };
      if (replacesFile(entry)) await beforeReplace?.();
      if (entry.kind === 'DIRECTORY') {
        if (entry.existing === undefined) await mkdir(target.parent.pathOf(target.name), 0o700);
        const directory = await openDirectory(target.parent.pathOf(target.name));
        ancestors.push({ entry, directory });
        if (entry.existing === undefined) await prepareDirectory(directory, entry, installation);
      } else if (entry.kind === 'FILE') {
        await installFile(entry, target, installation);
      } else {
        await installLink(entry, target, installation);
      }
    }
    await leaveDirectories(0);
  } catch (thrown) {
    for (const { directory } of ancestors) await directory[Symbol.asyncDispose]();
    throw describeFileError(thrown, 'write', appendPath(shownAs, path));
  }
}

/** A new directory stays writable for its owner until its contents are complete. */
async function prepareDirectory(directory: OpenDirectory, entry: PlacedEntry, { setsOwners }: Installation) {
  if (setsOwners) await chown(directory.pathOf('.'), entry.uid, entry.gid);
  await chmod(directory.pathOf('.'), entry.mode | 0o700);
}

async function finishDirectory(directory: OpenDirectory, { mode, modifiedAt }: PlacedEntry): Promise<void> {
  await utimes(directory.pathOf('.'), new Date(), new Date(modifiedAt));
  await chmod(directory.pathOf('.'), mode);
}

async function installFile(entry: PlacedEntry, target: TreeRoot, installation: Installation): Promise<void> {
  const staged = installation.tree.contentsPath(entry);
  await using stagedFile = await open(staged, 'r+');
  await setAttributes(stagedFile, entry, installation);
  try {
    return await rename(staged, target.parent.pathOf(target.name));
  } catch (thrown) {
    // A volume is a subvolume of its own. The copy below shares the staged file's blocks.
    if (!hasCode(thrown, 'EXDEV')) throw thrown;
  }
  await stagedFile.chmod(0o600);
  await replaceAtomically(target, async (temporary) => {
    await using copy = await open(temporary, 'wx', 0o600);
    // The descriptor is used because a container could replace the temporary file with a link.
    const destination = process.platform === 'linux' ? `/proc/self/fd/${copy.fd}` : temporary;
    await copyFile(staged, destination, constants.COPYFILE_FICLONE);
    await setAttributes(copy, entry, installation);
  });
}

async function setAttributes(file: FileHandle, entry: PlacedEntry, { setsOwners }: Installation) {
  if (setsOwners) await file.chown(entry.uid, entry.gid);
  await file.chmod(entry.mode);
  await file.utimes(new Date(), new Date(entry.modifiedAt));
  // Otherwise a power failure could leave an empty file in place of the old one.
  if (entry.existing) await file.sync();
}

function installLink(
  entry: PlacedEntry,
  target: TreeRoot,
  { root, setsOwners }: Installation,
): Promise<void> {
  return replaceAtomically(target, async (temporary) => {
    if (entry.kind === 'HARD_LINK') {
      await using original = await openParentOf(root, entry.linkTarget);
      return await link(original.parent.pathOf(original.name), temporary);
    }
    await symlink(byteStringToBuffer(entry.linkTarget), temporary);
    if (setsOwners) await lchown(temporary, entry.uid, entry.gid);
    await lutimes(temporary, new Date(), new Date(entry.modifiedAt));
  });
}

async function replaceAtomically(
  { parent, name }: TreeRoot,
  create: (temporary: Buffer) => Promise<void>,
): Promise<void> {
  const temporary = parent.pathOf(`${TEMPORARY_COPY_PREFIX}${randomBytes(8).toString('hex')}`);
  try {
    await create(temporary);
    await rename(temporary, parent.pathOf(name));
  } catch (thrown) {
    await ifExists(unlink(temporary));
    throw thrown;
  }
}
