import { unescapeText } from '../../definition/model-text.ts';
import type { SettingsContext } from '../context.ts';
import type { ProjectModel, SettingsStageResult } from '../model.ts';
import { protectAnonymousVolumes } from './anonymous-volumes.ts';
import { protectBindMounts } from './bind-mounts.ts';
import { createDataDraft, type DataDraft, mountsOfType } from './draft.ts';
import { isFilesystemPath, subpathOf } from './mount-paths.ts';
import { protectNamedVolumes } from './named-volumes.ts';
import { reportDataInRelease } from './release-data.ts';

/**
 * Stores an app's data in replicated volumes: named and anonymous volumes, the volumes of its images,
 * and the directories that it writes to. Code and configuration stay mounted from the release.
 */
export function withProtectedData(model: ProjectModel, context: SettingsContext): SettingsStageResult {
  const draft = createDataDraft(model, context);
  // Named volumes come first, because the other steps add volumes of their own.
  protectNamedVolumes(draft);
  const inRelease = protectBindMounts(draft);
  protectAnonymousVolumes(draft);
  if (context.owner) restrictTenantMounts(draft);
  for (const bound of inRelease) reportDataInRelease(draft, bound);
  const { services, volumes, choices, paths, needs, questions, problems, warnings } = draft;
  return {
    model: { ...model, services, ...(Object.keys(volumes).length > 0 && { volumes }) },
    summary: {
      paths,
      needs: [...needs],
      questions,
      problems,
      warnings: [...warnings, ...choices.unusedWarnings()],
      disposablePaths: choices.pathsWithUse('release', 'cache').filter(isFilesystemPath),
      resolvedPaths: choices.resolved(),
    },
  };
}

/** Makes the release read-only, as the tenant policy requires, and removes SELinux flags. */
function restrictTenantMounts(draft: DataDraft): void {
  const { root } = draft.context;
  for (const { mount } of mountsOfType(draft, 'volume')) delete mount.bind;
  for (const { mount } of mountsOfType(draft, 'bind')) {
    const source = unescapeText(mount.source ?? '');
    if (source === root || subpathOf(root, source) !== undefined) mount.read_only = true;
    delete Object(mount.bind).selinux;
  }
}
