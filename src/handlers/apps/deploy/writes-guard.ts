import { deployDirectory, type NamedRecord } from '../../../app/record.ts';
import { isFilesystemPath, isHostPath } from '../../../app/settings/data/mount-paths.ts';
import { reportedWritesOf, writesIntoRelease } from '../../../cluster/release-writes.ts';
import { unprotectedWritesError, unprotectedWritesTexts } from '../../../docker/release-writes.ts';
import { writesResult } from '../../../engine/actions/writes.ts';
import type { AppOperation } from '../../../engine/operations/operation.ts';
import type { DeployInput, WritesFinding } from '../../../engine/planner/deploy-input.ts';
import { serviceChangesOf } from '../../../engine/planner/partial.ts';
import { copiedPathsOf } from '../../../engine/planner/volume-filling.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { DeployDeps } from './stages.ts';

const TITLE = 'check the release directory for unprotected data';

interface Replacement {
  operation: AppOperation;
  /** The app with its running release. */
  existing: NamedRecord | undefined;
  /** Absent for a rename, which copies nothing out of the release directory. */
  input?: DeployInput;
}

/**
 * Checks that an operation leaves no data behind in a running release without `whole_mounts`. If the request
 * accepts that, or only asks for the plan, the result has a warning instead.
 * @throws CoveyError `refused`, with the reason `unprotected-writes`
 */
export async function guardReleaseWrites(
  { deployRoot, memory }: Pick<DeployDeps, 'deployRoot' | 'memory'>,
  { operation, existing, input }: Replacement,
): Promise<WritesFinding> {
  if (existing === undefined) return {};
  const { name, record } = existing;
  if (!writesIntoRelease(record)) return {};
  function accept(paths: readonly string[]): WritesFinding {
    if (paths.length === 0) return {};
    // With `refusesDataRisks`, the warning leads to a refusal that lists all risks.
    if (!operation.dryRun && !operation.discardsWrites && !operation.refusesDataRisks)
      throw unprotectedWritesError(name, paths);
    const { message, fix } = unprotectedWritesTexts(name, paths);
    const saved = `${message} The files stay on ${record.master}, in ${deployRoot}/.written.`;
    return { warning: createWarning('unprotected-writes', { node: record.master, message: saved, fix }) };
  }
  if (input?.data.from === 'replicas') return accept(reportedWritesOf(memory.nodes(), existing));
  const except = input ? [...copiedPathsOf(input), ...(input.release.summary?.disposablePaths ?? [])] : [];
  const services = input && serviceChangesOf(input);
  const kept = services?.flatMap(({ service, change }) => (change === 'kept' ? [service] : []));
  const action = {
    kind: 'writes',
    folder: deployDirectory(deployRoot, name, record),
    except: except.filter((path) => isFilesystemPath(path) && !isHostPath(path)),
    ...(kept && { kept }),
  } as const;
  const { writes } = writesResult.parse(await operation.prepare(record.master, TITLE, action));
  if (writes === undefined) return {};
  if (writes.paths.length === 0)
    // The app may write during the build, or only when it is stopped.
    return operation.discardsWrites
      ? {}
      : { recheck: { node: record.master, action: { ...action, rejectsFor: name } } };
  return accept(writes.paths);
}
