import { posix } from 'node:path';
import { shellQuote } from '../../../lib/shell-quote.ts';
import type { DataFileFormat, PathSetting, PathUse } from '../settings.ts';
import type { BoundPath } from './bound-paths.ts';
import {
  hasEvidentData,
  isDatabaseFile,
  isDataDespiteItsFiles,
  isDataDirectory,
  isDataFile,
  isSingleFile,
  isSqliteName,
  isSystemPath,
} from './classify.ts';
import { type DataDraft, isWrittenBy, runsOnSeveralNodes } from './draft.ts';
import { decideHostPath } from './host-paths.ts';
import { isHostPath } from './mount-paths.ts';

export interface BindUse {
  use: PathUse | 'undecided' | 'per-node';
  unprotected: boolean;
  /** Set if the path is a single file that is stored as data. */
  file?: DataFileFormat;
}

/** Whether the path is the project's directory or one above it. */
const containsProject = (path: string): boolean => /^\.\.?(\/\.\.)*$/.test(path);

/**
 * Returns where a bind-mounted path is stored.
 * @param inherited the use of the directory that contains the path, if that is stored in a volume
 */
export function decideBindUse(
  draft: DataDraft,
  bound: BoundPath,
  inherited: 'data' | 'cache' | undefined,
): BindUse {
  const { path, deciding, inSource } = bound;
  const setting = draft.choices.take(path);
  const file = dataFileFormatOf(draft, bound, setting);
  if (file) return { use: 'data', unprotected: false, file };
  const fault = setting && choiceFault(bound, setting.use);
  if (fault && !setting.inferred) draft.problems.push(fault);
  const chosen = fault ? undefined : setting?.use;
  const isWritten = isWrittenBy(deciding);
  const stays = inSource === undefined ? 'host' : 'release';
  if (chosen === 'data' || chosen === 'cache' || chosen === 'release')
    return { use: chosen, unprotected: false };
  if (isSingleFile(bound)) return { use: stays, unprotected: isWritten && isDataFile(bound) };
  if (isHostPath(path) && isSystemPath(path)) return { use: 'host', unprotected: false };
  // Otherwise a service that reads this directory would not see what another one writes there.
  if (inherited && chosen === undefined) return { use: inherited, unprotected: false };
  if (!isWritten) return { use: stays, unprotected: false };
  if (containsProject(path))
    return { use: stays, unprotected: hasEvidentData(withoutReleasedEntries(draft, bound)) };
  const isOnSeveralNodes = deciding.some(({ service }) => runsOnSeveralNodes(service));
  if (inSource !== undefined) {
    const isData =
      isDataDirectory(bound) ||
      (draft.context.settings.finds_data_files === true && isDataDespiteItsFiles(bound));
    if (isData && !isOnSeveralNodes) return { use: 'data', unprotected: false };
    const content = { ...withoutReleasedEntries(draft, bound), targets: [] };
    return { use: 'release', unprotected: isData || hasEvidentData(content) };
  }
  if (isOnSeveralNodes) return { use: 'per-node', unprotected: false };
  if (!isHostPath(path) && chosen === undefined) return { use: 'data', unprotected: false };
  const use = decideHostPath(draft, { path, label: path, mounts: deciding, chosen }) ?? 'undecided';
  return { use, unprotected: use === 'host' || use === 'undecided' };
}

/** Returns the format of a single file that is stored as data, or undefined for any other path. */
function dataFileFormatOf(
  { choices, context }: DataDraft,
  bound: BoundPath,
  setting: PathSetting | undefined,
): DataFileFormat | undefined {
  const { path, kind, format, targets, deciding, mounts, inSource } = bound;
  // A tenant may mount the release only read-only, and nothing outside it.
  if (inSource === undefined || context.owner || (setting && setting.use !== 'data')) return undefined;
  const stored = kind === 'directory' ? undefined : choices.fileFormatOf(path);
  if (stored) return format ?? stored;
  if (!context.settings.finds_data_files) return undefined;
  const names = [path, ...targets].map((each) => posix.basename(each));
  const result = format ?? (names.some(isSqliteName) ? 'sqlite' : 'other');
  const isOutdated = setting?.inferred && mounts.length > 0 && kind === 'file';
  // A directory is missing from the upload once its volume exists, and Docker mounts a missing path as one.
  if (setting && !isOutdated)
    return kind === 'file' || (kind === 'missing' && mounts.length === 0) ? result : undefined;
  const isOnOneNode = !deciding.some(({ service }) => runsOnSeveralNodes(service));
  return isDatabaseFile(bound) && (mounts.length === 0 || isWrittenBy(deciding)) && isOnOneNode
    ? result
    : undefined;
}

/** Leaves out the entries of a directory that are in a volume, or are assigned to the release. */
const withoutReleasedEntries = ({ choices }: DataDraft, bound: BoundPath): BoundPath => ({
  ...bound,
  entries: bound.entries.filter(
    (name) =>
      !choices.takeIfReleased(`${bound.path}/${name}`) &&
      !choices.volumePaths().includes(`${bound.path}/${name}`),
  ),
});

/** Returns why a path cannot have a use, or undefined if it can. */
function choiceFault({ path, kind, inSource }: BoundPath, use: PathUse): string | undefined {
  if (use === 'release')
    return inSource === undefined
      ? `${path} cannot be part of the release, because it is outside the source.`
      : undefined;
  if (use === 'host')
    return inSource === undefined
      ? undefined
      : `${path} cannot stay on the node, because each release has a new copy of the source. Mount an absolute path instead, or use \`--data ${shellQuote(path)}\`.`;
  if (kind === 'file')
    return `${path} cannot be stored in a volume, because it is a single file. Mount the directory that contains it instead. \`--data\` accepts a file unless the app belongs to a tenant.`;
  return containsProject(path) && inSource !== undefined
    ? `${path} cannot be stored in a volume, because it contains the compose file. Name the subdirectory that has the data, as in \`--${use} ./uploads\`.`
    : undefined;
}
