import { lstatSync, type Stats } from 'node:fs';
import { readdir, readlink } from 'node:fs/promises';
import { CoveyError } from '../../../lib/errors.ts';
import { type BytePath, childPath, displayPath, lastSegment, pathOnDisk } from './byte-path.ts';
import { bytesOfEntry, type UploadLimits, uploadTooLargeError } from './limits.ts';
import { type SourceEntry, sourceReadError } from './read-source.ts';
import type { SelectionScope, UploadSelector } from './selection.ts';

/** After a limit is exceeded, the scan continues this long to find the largest paths. */
const OVER_LIMIT_SCAN_MS = 2_000;

/** The names that git does not check out, because some file system treats them as `.git`. */
const GIT_DIRECTORY_ALIAS = /(^|\\)(\.git|git~1)[. ]*($|[:\\])/i;

export interface SourceScan {
  /** The files, links and directories to upload. A directory precedes its content. */
  entries: SourceEntry[];
  /** Sockets, FIFOs and devices, which are not uploaded. */
  special: BytePath[];
}

/**
 * Lists the selected paths, in the same order on every machine. It reads no file content.
 * Errors: `refused` if a limit is exceeded, `invalid` for an unreadable or unsupported path.
 */
export async function scanSource(
  root: string,
  selection: UploadSelector,
  limits: UploadLimits,
  signal: AbortSignal,
): Promise<SourceScan> {
  const { entries, special }: SourceScan = { entries: [], special: [] };
  let bytes = 0;
  let stopAt: number | undefined;

  function add(entry: SourceEntry): void {
    entries.push(entry);
    bytes += bytesOfEntry(entry);
    if (bytes <= limits.bytes && entries.length <= limits.entries) return;
    stopAt ??= performance.now() + OVER_LIMIT_SCAN_MS;
    if (performance.now() > stopAt) throw uploadTooLargeError(entries, limits, false);
  }

  /** Returns false if the directory has content, but none of it is selected. */
  async function visit(directory: BytePath, outer: SelectionScope): Promise<boolean> {
    const names = await reading(directory, readdir(pathOnDisk(root, directory), 'latin1'));
    const scope = names.includes('.gitignore') ? await selection.withGitignore(outer, directory) : outer;
    const countBefore = entries.length;
    for (const name of names.sort()) {
      signal.throwIfAborted();
      const path = childPath(directory, name);
      const stats = statsOf(root, path);
      const selected = selection.select(scope, path, stats.isDirectory());
      if (selected === undefined) continue;
      const entry: SourceEntry = { path, stats, isData: selected.isData };
      assertStorableName(entry);
      if (stats.isSymbolicLink()) {
        add({ ...entry, target: await reading(path, readlink(pathOnDisk(root, path), 'latin1')) });
      } else if (stats.isFile()) {
        add(entry);
      } else if (stats.isDirectory()) {
        add(entry);
        const isUsed = await visit(path, selected);
        if (!isUsed && selected.isIgnored && !selection.isNamed(path)) entries.pop();
      } else {
        special.push(path);
      }
    }
    return names.length === 0 || entries.length > countBefore;
  }

  await visit('', selection.rootScope);
  if (bytes > limits.bytes || entries.length > limits.entries)
    throw uploadTooLargeError(entries, limits, true);
  return { entries, special };
}

/** A call through the thread pool would take several times as long. */
function statsOf(root: string, path: BytePath): Stats {
  try {
    return lstatSync(pathOnDisk(root, path));
  } catch (thrown) {
    throw sourceReadError(path, thrown);
  }
}

const reading = <T>(path: BytePath, call: Promise<T>): Promise<T> =>
  call.catch((thrown) => {
    throw sourceReadError(path, thrown);
  });

function assertStorableName({ path, stats }: SourceEntry): void {
  const name = lastSegment(path);
  const isReserved =
    GIT_DIRECTORY_ALIAS.test(name) || (stats.isSymbolicLink() && /^\.gitmodules$/i.test(name));
  if (!isReserved) return;
  throw new CoveyError('invalid', `Cannot upload ${displayPath(path)}: git reserves this name.`, {
    hint: 'Rename it, or list it in .coveyignore.',
  });
}
