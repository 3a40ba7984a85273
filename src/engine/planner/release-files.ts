import { deployDirectory } from '../../app/record.ts';
import { codeVolumesOf, isDataPart } from '../../app/settings/data/whole-mounts.ts';
import type { PlanBuilder } from '../plan.ts';
import type { StopFirstInput } from './deploy-input.ts';
import { volumesToSeed } from './volume-filling.ts';

/**
 * Adds the step that applies the release's files to the volumes with code. It belongs after the snapshots,
 * so that these have the previous release's files, and before anything of the new release runs.
 */
export function addFileUpdate(steps: PlanBuilder, input: StopFirstInput): void {
  const { existing, record, release, identity, releaseDir, root, writes } = input;
  const seeded = volumesToSeed(input).map(({ name }) => name);
  const paths = (release.summary?.paths ?? []).filter(({ volume = '' }) => !seeded.includes(volume));
  const old = existing?.record;
  const known = old?.settings?.paths.flatMap(({ path, use }) => (use === 'data' ? path : []));
  const newPaths = paths
    .filter(isDataPart)
    .flatMap(({ path }) => (known?.includes(path) === false ? path : []));
  if (codeVolumesOf(paths).length === 0 && newPaths.length === 0) return;
  steps.add(record.master, 'update the mounted files', {
    kind: 'files',
    folder: releaseDir,
    newPaths,
    ...(old?.master === record.master && { before: deployDirectory(root, identity.name, old) }),
    ...(writes?.rejectsConflicts && { rejectsFor: identity.name }),
  });
}
