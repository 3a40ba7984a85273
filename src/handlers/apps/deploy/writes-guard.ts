import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import type { ReleaseWrites } from '../../../app/release-writes.ts';
import { isFilesystemPath, isHostPath } from '../../../app/settings/data/mount-paths.ts';
import type { AppSettings } from '../../../app/settings/settings.ts';
import {
  adoptionFix,
  areWritesGuarded,
  reportedWritesOf,
  unprotectedWritesError,
  unprotectedWritesFix,
  unprotectedWritesMessage,
} from '../../../cluster/release-writes.ts';
import { writesResult } from '../../../engine/actions/writes.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { DeployInput, WritesFinding } from '../../../engine/planner/deploy-input.ts';
import { serviceChangesOf } from '../../../engine/planner/partial.ts';
import { newDataVolumes } from '../../../engine/planner/volume-filling.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { DeployDeps } from './stages.ts';

type GuardDeps = Pick<DeployDeps, 'memory' | 'deployRoot'>;

const TITLE = 'check the release directory for unprotected data';

interface Replacement {
  operation: AppOperation;
  /** The app with its running release. */
  existing: NamedRecord | undefined;
  /** Absent for a rename, which copies nothing out of the release directory. */
  input?: DeployInput;
}

/**
 * Checks that an operation leaves no data behind in the running release. If the request accepts that,
 * or only asks for the plan, the result has a warning instead.
 * @throws CoveyError `refused`, with the reason `unprotected-writes`
 */
export async function guardReleaseWrites(
  deps: GuardDeps,
  { operation, existing, input }: Replacement,
): Promise<WritesFinding> {
  if (existing === undefined || existing.record.importing) return {};
  const { name, record } = existing;
  const isAdoption = !areWritesGuarded(record);
  if (isAdoption && !(input && areWritesGuarded(input.record))) return {};
  // An adoption always shows its plan and asks.
  const isAccepted = operation.discardsWrites || isAdoption;
  const accept = (writes: ReleaseWrites): WritesFinding => {
    if (writes.paths.length === 0) return {};
    // With `refusesDataRisks`, the warning leads to a refusal that lists all risks.
    if (!operation.dryRun && !isAccepted && !operation.refusesDataRisks)
      throw unprotectedWritesError(name, writes);
    const warning = createWarning('unprotected-writes', {
      node: record.master,
      message: `${unprotectedWritesMessage(name, writes)} The files stay on ${record.master}, in ${deps.deployRoot}/.written.`,
      fix: (isAdoption ? adoptionFix : unprotectedWritesFix)(name, writes),
    });
    return { warning };
  };
  if (input?.data.from === 'replicas') return accept(reportedWritesOf(deps.memory.nodes(), existing));

  const copied = input ? newDataVolumes(input).flatMap(({ path, copy }) => (copy ? [path.path] : [])) : [];
  const except = [...copied, ...(input?.release.summary?.disposablePaths ?? [])].filter(isSourcePath);
  const services = input && serviceChangesOf(input);
  const kept = services?.flatMap(({ service, change }) => (change === 'kept' ? [service] : []));
  const releaseDir = deployDirectory(deps.deployRoot, name, record);
  const action = { kind: 'writes', folder: releaseDir, except, ...(kept && { kept }) } as const;
  const { writes } = writesResult.parse(await operation.prepare(record.master, TITLE, action));
  if (writes === undefined) return {};
  if (writes.paths.length > 0 || isAccepted) return accept(writes);
  // The app may write during the build, or only when it is stopped.
  return { recheck: { node: record.master, action: { ...action, rejectsFor: name } } };
}

const isSourcePath = (path: string): boolean => isFilesystemPath(path) && !isHostPath(path);

/**
 * Returns the settings of an `Up` with the search for data files turned on.
 * A new data path that is a file in the running release is marked as one, because the source may not
 * contain it.
 */
export async function withDataFiles(
  deps: GuardDeps,
  settings: AppSettings,
  { operation, existing }: Replacement,
): Promise<AppSettings> {
  const before = existing?.record.settings?.paths ?? [];
  const isNew = ({ path, use }: AppSettings['paths'][number]) =>
    use === 'data' && isSourcePath(path) && !before.some((each) => each.path === path && each.use === use);
  const except = settings.paths.flatMap((each) => (isNew(each) && !each.file ? [each.path] : []));
  if (existing === undefined || except.length === 0) return { ...settings, finds_data_files: true };
  const { name, record } = existing;
  const action = { kind: 'writes', folder: deployDirectory(deps.deployRoot, name, record), except } as const;
  const { files } = writesResult.parse(
    await operation.prepare(record.master, 'inspect the new data paths', action),
  );
  const paths = settings.paths.map((each) => (files[each.path] ? { ...each, file: files[each.path] } : each));
  return { ...settings, paths, finds_data_files: true };
}
