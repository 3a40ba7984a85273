import type { PathUse } from '../settings.ts';
import type { BoundPath } from './bound-paths.ts';
import { hasEvidentData, isDataDirectory, isDataFile, isSingleFile, isSystemPath } from './classify.ts';
import { type DataDraft, isWrittenBy, runsOnSeveralNodes } from './draft.ts';
import { decideHostPath } from './host-paths.ts';
import { isHostPath } from './mount-paths.ts';

export interface BindUse {
  use: PathUse | 'undecided' | 'per-node';
  unprotected: boolean;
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
    const isData = isDataDirectory(bound);
    if (isData && !isOnSeveralNodes) return { use: 'data', unprotected: false };
    const content = { ...withoutReleasedEntries(draft, bound), targets: [] };
    return { use: 'release', unprotected: isData || hasEvidentData(content) };
  }
  if (isOnSeveralNodes) return { use: 'per-node', unprotected: false };
  if (!isHostPath(path) && chosen === undefined) return { use: 'data', unprotected: false };
  const use = decideHostPath(draft, { path, label: path, mounts: deciding, chosen }) ?? 'undecided';
  return { use, unprotected: use === 'host' || use === 'undecided' };
}

/** Leaves out the entries of a directory that the user has assigned to the release. */
const withoutReleasedEntries = ({ choices }: DataDraft, bound: BoundPath): BoundPath => ({
  ...bound,
  entries: bound.entries.filter((name) => !choices.takeIfReleased(`${bound.path}/${name}`)),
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
      : `${path} cannot stay on the node, because each release has a new copy of the source. Mount an absolute path instead, or use \`--data ${path}\`.`;
  if (kind === 'file')
    return `${path} cannot be stored in a volume, because it is a single file. Mount the directory that contains it instead.`;
  return containsProject(path) && inSource !== undefined
    ? `${path} cannot be stored in a volume, because it contains the compose file. Name the subdirectory that has the data, as in \`--${use} ./uploads\`.`
    : undefined;
}
