import { realpath, stat } from 'node:fs/promises';
import { UPLOAD_MANIFEST_FILE } from '../../../app/settings/upload-manifest.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { pathExists } from '../../../lib/files.ts';
import type { Problem } from '../../../lib/problem.ts';
import { yieldToEventLoop } from '../../../lib/sleep.ts';
import {
  commitOfLeaves,
  objectOf,
  startObjectHash,
  type TreeLeaf,
  type UploadObject,
} from '../../../workflows/git-objects.ts';
import { type BytePath, displayPath, fromBytePath } from './byte-path.ts';
import { readLocalGitState } from './git-state.ts';
import { bytesOfEntry, UPLOAD_LIMITS, type UploadLimits } from './limits.ts';
import { manifestOf } from './manifest.ts';
import { isOnWindowsDrive, ownersApplyIn } from './owners.ts';
import { type ProjectNeeds, resolveProjectNeeds, type UploadPaths } from './project-needs.ts';
import { readSourceFile, type SourceEntry, sourceChangedError, sourceReadError } from './read-source.ts';
import { type SourceScan, scanSource } from './scan.ts';
import { createUploadSelector, type LeftOutPaths } from './selection.ts';
import { copiedEnvFileWarnings, uploadWarnings } from './upload-warnings.ts';

/** Files are read synchronously, so signals and timers are handled only between batches. */
const HASH_BATCH_SIZE = 256;

/** A validated directory, as a git commit that depends only on its content. */
export interface PreparedUpload {
  /** The real path of the directory. */
  root: string;
  commit: string;
  /** Identifies the names and the contents of the files, without data, owners and modes. */
  digest: string;
  /** Identifies the names of the executable ones. */
  executables: string;
  /** The number and the total size of the files. */
  files: number;
  bytes: number;
  warnings: Problem[];
  objects: readonly UploadObject[];
}

/**
 * Scans, validates and hashes a directory. It writes nothing, and needs neither git nor a cluster.
 * Errors: `refused` if the directory is too large, `invalid` for an unreadable path or a link that
 * leaves the directory, `failed` if a file changes meanwhile.
 */
export async function prepareUpload(
  directory: string,
  paths: UploadPaths,
  signal: AbortSignal,
  limits: UploadLimits = UPLOAD_LIMITS,
): Promise<PreparedUpload> {
  const { root, scan, leftOut, needs } = await scanUpload(directory, paths, signal, limits);
  const files = scan.entries.filter(({ stats }) => !stats.isDirectory());
  const leaves: TreeLeaf[] = [];
  for (const entry of files) {
    leaves.push(await leafOf(root, entry, signal));
    if (leaves.length % HASH_BATCH_SIZE === 0) await yieldToEventLoop();
  }
  const code = leaves.filter((_, index) => !files[index]?.isData);
  const digestOf = (value: unknown) => objectOf('blob', Buffer.from(JSON.stringify(value))).id;
  const manifest = manifestOf(scan.entries, {
    rootStats: await stat(root),
    writable: needs.writable,
    data: needs.data,
    ownersApply: paths.ownersApply ?? (await ownersApplyIn(root)),
    isWindowsDrive: await isOnWindowsDrive(root),
  });
  // Most projects need no manifest, and a web server that mounts the root would serve it.
  if (manifest.entries.length > 0 || manifest.root) {
    const blob = objectOf('blob', Buffer.from(`${JSON.stringify(manifest)}\n`));
    leaves.push({ path: UPLOAD_MANIFEST_FILE, mode: '100644', blob });
  }
  return {
    ...commitOfLeaves(leaves),
    digest: digestOf(code.map(({ path, blob }) => [path, blob.id])),
    executables: digestOf(code.filter(({ mode }) => mode === '100755').map(({ path }) => path)),
    root,
    files: files.length,
    bytes: files.reduce((sum, entry) => sum + bytesOfEntry(entry), 0),
    warnings: [...uploadWarnings(scan, leftOut), ...copiedEnvFileWarnings(needs, paths.envFiles)],
  };
}

/** Selects and validates the paths of an upload. It has the errors of `prepareUpload`. */
export async function scanUpload(
  directory: string,
  paths: UploadPaths,
  signal: AbortSignal,
  limits: UploadLimits = UPLOAD_LIMITS,
): Promise<{ root: string; scan: SourceScan; leftOut: LeftOutPaths; needs: ProjectNeeds }> {
  const root = await realpath(directory).catch((thrown) => {
    throw sourceReadError('', thrown);
  });
  const needs = await resolveProjectNeeds(root, paths);
  const gitState = paths.gitState ?? (await readLocalGitState(root, signal));
  const selection = await createUploadSelector(root, needs, gitState);
  const scan = await scanSource(root, selection, limits, signal);
  await assertLinksStayInside(scan.entries);
  return { root, scan, leftOut: selection.leftOut, needs };
}

async function leafOf(root: string, entry: SourceEntry, signal: AbortSignal): Promise<TreeLeaf> {
  const { path, stats, target } = entry;
  if (target !== undefined)
    return { path, mode: '120000', blob: objectOf('blob', Buffer.from(target, 'latin1')) };
  return {
    path,
    mode: stats.mode & 0o100 ? '100755' : '100644',
    blob: await hashSourceFile(root, entry, signal),
  };
}

/** Returns the blob of a file. Reading the blob fails if the file has changed since. */
async function hashSourceFile(root: string, entry: SourceEntry, signal: AbortSignal): Promise<UploadObject> {
  const hash = startObjectHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    signal.throwIfAborted();
    hash.update(chunk);
  }
  const id = hash.digest('hex');
  return {
    id,
    type: 'blob',
    content: { path: entry.path, size: entry.stats.size, read: () => readUnchanged(root, entry, id) },
  };
}

async function* readUnchanged(root: string, entry: SourceEntry, id: string): AsyncGenerator<Buffer> {
  const hash = startObjectHash('blob', entry.stats.size);
  for await (const chunk of readSourceFile(root, entry)) {
    hash.update(chunk);
    yield chunk;
  }
  if (hash.digest('hex') !== id) throw sourceChangedError(entry.path);
}

/** The number of symbolic links that Linux follows in one path. */
const MAX_FOLLOWED_LINKS = 40;

/** @throws CoveyError `invalid` for the first symbolic link that leads out of the upload */
async function assertLinksStayInside(entries: readonly SourceEntry[]): Promise<void> {
  const targets = new Map(entries.flatMap(({ path, target }) => (target ? [[path, target] as const] : [])));
  for (const { path, target, isData } of entries) {
    if (target === undefined || !leavesRoot(path, targets)) continue;
    // A container made this link to a path of its own, as MySQL does for mysql.sock.
    if (isData && target.startsWith('/') && !(await pathExists(fromBytePath(target)))) continue;
    throw new CoveyError(
      'invalid',
      `The symbolic link ${displayPath(path)} points to ${displayPath(target)}, which is outside the uploaded directory.`,
      {
        hint: 'Replace the link with a copy of its target or with a relative link inside the directory, or list it in .coveyignore.',
      },
    );
  }
}

/** Resolves the path as a node would. A loop of links leads nowhere, so it does not leave. */
function leavesRoot(path: BytePath, targets: ReadonlyMap<BytePath, BytePath>): boolean {
  const remaining = path.split('/');
  const resolved: BytePath[] = [];
  let followed = 0;
  for (let part = remaining.shift(); part !== undefined; part = remaining.shift()) {
    if (part === '' || part === '.') continue;
    if (part === '..') {
      if (resolved.pop() === undefined) return true;
      continue;
    }
    const target = targets.get([...resolved, part].join('/'));
    if (target === undefined) {
      resolved.push(part);
      continue;
    }
    if (target.startsWith('/')) return true;
    followed += 1;
    if (followed > MAX_FOLLOWED_LINKS) return false;
    remaining.unshift(...target.split('/'));
  }
  return false;
}
