import { posix } from 'node:path';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel } from '../../compose/model.ts';
import { unescapeText } from '../../definition/model-text.ts';
import type { SettingsContext } from '../context.ts';
import type { SettingsStageResult } from '../stage.ts';
import { mountedTargetsOf, protectAnonymousVolumes } from './anonymous-volumes.ts';
import { protectBindMounts } from './bind-mounts.ts';
import type { BoundPath } from './bound-paths.ts';
import { isDataFile, runtimeDataEntries } from './classify.ts';
import { configContentsOf, protectConfigs } from './config-volumes.ts';
import { createDataDraft, type DataDraft, mountNamesOf, mountsOfType } from './draft.ts';
import { isFilesystemPath, subpathOf } from './mount-paths.ts';
import { protectNamedVolumes } from './named-volumes.ts';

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
  protectConfigs(draft, [...configContentsOf(model).keys()]);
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
    delete mount.bind?.selinux;
  }
}

/**
 * Reports the runtime data directly inside a writable mount of the release, such as ./uploads in
 * `.:/app`. Each deploy discards it. All volumes must already be mounted.
 */
function reportDataInRelease(draft: DataDraft, bound: BoundPath): void {
  if (draft.choices.takeIfReleased(bound.path)) return;
  for (const name of runtimeDataEntries(bound)) {
    const path = `${bound.path}/${name}`;
    const isListed = draft.paths.some((each) => each.path === path);
    if (isListed || draft.choices.takeIfReleased(path)) continue;
    const mounts = mountNamesOf(
      bound.deciding
        .filter(({ mount }) => !mount.read_only)
        .map((each) => ({ ...each, target: posix.join(each.target, name) }))
        .filter((each) => !hasMountWithin(draft, each.name, each.target)),
    );
    if (mounts.length === 0) continue;
    const isFile = isDataFile({ path, targets: [] });
    // A data file already makes the mounted directory itself unprotected.
    if (!isFile) draft.paths.push({ path, mounts, protection: 'release', unprotected: true });
    draft.warnings.push(
      createWarning('release-directory-writable', {
        subject: path,
        message: `${path} seems to be data, but is part of the release (${mounts.join(', ')}). Each deploy discards the app's changes to it.`,
        fix: `To keep the changes, use \`--data ${shellQuote(path)}\`. If it is not data, use \`--release-path ${shellQuote(path)}\`.`,
      }),
    );
  }
}

const hasMountWithin = ({ services }: DataDraft, service: string, directory: string): boolean =>
  mountedTargetsOf(services, service).some(
    (target) => target === directory || subpathOf(directory, target) !== undefined,
  );
