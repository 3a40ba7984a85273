import type { Stats } from 'node:fs';
import type { UploadManifest } from '../../../app/settings/upload-manifest.ts';
import { type BytePath, fromBytePath, isWithin, toBytePath } from './byte-path.ts';
import { type FileOwner, type WritableMount, writableAccessOf } from './owners.ts';
import type { SourceEntry } from './read-source.ts';

type ManifestEntry = UploadManifest['entries'][number];

interface ManifestOptions {
  rootStats: Stats;
  writable: readonly WritableMount[];
  data: readonly BytePath[];
  /** The result of `ownersApplyIn`. */
  ownersApply: boolean;
  /** The result of `isOnWindowsDrive`. */
  isWindowsDrive: boolean;
}

/**
 * Lists what git cannot store: everything about data, the owners in writable mounts, and empty
 * directories and unusual modes.
 */
export function manifestOf(
  entries: readonly SourceEntry[],
  { rootStats, writable, data, ownersApply, isWindowsDrive }: ManifestOptions,
): UploadManifest {
  // Mode 777 is only the default of a Windows drive. Files stay executable, because any of them may be a script.
  const modeOf = ({ mode }: Stats) => mode & (isWindowsDrive ? 0o7755 : 0o7777);
  const parents = new Set(entries.map(({ path }) => path.slice(0, Math.max(path.lastIndexOf('/'), 0))));
  // A volume covers its data in an outer mount. Only an import uploads a mount of the release as data.
  const inData = writable.filter(({ path }) => data.some((directory) => isWithin(path, directory)));
  const accessOf = (path: BytePath, stats: Stats, mounts = writable) => {
    const found = {
      path,
      owner: ownerOf(stats),
      mode: modeOf(stats),
      isDirectory: stats.isDirectory(),
    };
    const access = writableAccessOf(found, mounts, ownersApply);
    // A checkout already belongs to root.
    return access?.uid === 0 && access.gid === 0 && (access.mode & 0o020) === 0 ? undefined : access;
  };
  const listed = entries.flatMap((entry): ManifestEntry[] => {
    const { path, stats, isData } = entry;
    const owner = ownersApply && ownerOf(stats);
    const described = describeEntry(entry, modeOf(stats));
    const access = stats.isSymbolicLink() ? undefined : accessOf(path, stats, isData ? inData : writable);
    if (isData) return [{ ...described, ...owner, ...access, modified: Math.floor(stats.mtimeMs) }];
    if (stats.isSymbolicLink()) return [];
    if (access) return [{ ...described, ...access }];
    // Whether the group may write depends on the umask, which must not change the commit.
    const isUsual = (described.mode & 0o757) === (stats.isDirectory() || stats.mode & 0o100 ? 0o755 : 0o644);
    if (isUsual) return stats.isDirectory() && !parents.has(path) ? [{ ...described, mode: 0o755 }] : [];
    const isPrivate = (stats.mode & 0o004) === 0;
    return [{ ...described, ...(isPrivate && owner) }];
  });
  const root = accessOf('', rootStats);
  return { version: 1, entries: listed, ...(root && { root }) };
}

const ownerOf = ({ uid, gid }: Stats): FileOwner => ({ uid, gid });

function describeEntry({ path, stats }: SourceEntry, mode: number): ManifestEntry {
  const text = fromBytePath(path);
  const kind = stats.isDirectory() ? 'directory' : stats.isFile() ? 'file' : 'symlink';
  return {
    path: text,
    ...(toBytePath(text) !== path && { bytes: Buffer.from(path, 'latin1').toString('base64') }),
    kind,
    mode,
  };
}
