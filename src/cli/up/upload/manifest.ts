import type { UploadManifest } from '../../../app/settings/upload-manifest.ts';
import { fromBytePath, toBytePath } from './byte-path.ts';
import type { SourceEntry } from './read-source.ts';

type ManifestEntry = UploadManifest['entries'][number];

/**
 * Lists what git cannot store: everything about data, and empty directories and unusual modes.
 * @param ownersApply whether containers on this machine see the owners of mounted files. Docker on
 * macOS lets every user of a container read them.
 */
export function manifestOf(entries: readonly SourceEntry[], ownersApply: boolean): UploadManifest {
  const parents = new Set(entries.map(({ path }) => path.slice(0, Math.max(path.lastIndexOf('/'), 0))));
  const listed = entries.flatMap((entry): ManifestEntry[] => {
    const { path, stats, isData } = entry;
    const owner = { uid: stats.uid, gid: stats.gid };
    const described = describeEntry(entry);
    if (isData) return [{ ...described, ...owner, modified: Math.floor(stats.mtimeMs) }];
    if (stats.isSymbolicLink()) return [];
    // Whether the group may write depends on the umask, which must not change the commit.
    const isUsual = (described.mode & 0o757) === (stats.isDirectory() || stats.mode & 0o100 ? 0o755 : 0o644);
    if (isUsual) return stats.isDirectory() && !parents.has(path) ? [{ ...described, mode: 0o755 }] : [];
    const isPrivate = (stats.mode & 0o004) === 0;
    return [{ ...described, ...(isPrivate && ownersApply && owner) }];
  });
  return { version: 1, entries: listed };
}

function describeEntry({ path, stats }: SourceEntry): ManifestEntry {
  const text = fromBytePath(path);
  const kind = stats.isDirectory() ? 'directory' : stats.isFile() ? 'file' : 'symlink';
  return {
    path: text,
    ...(toBytePath(text) !== path && { bytes: Buffer.from(path, 'latin1').toString('base64') }),
    kind,
    mode: stats.mode & 0o7777,
  };
}
