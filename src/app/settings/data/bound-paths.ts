import { posix } from 'node:path';
import type { ProjectService } from '../../compose/model.ts';
import { unescapeText } from '../../definition/model-text.ts';
import type { MountFacts } from '../context.ts';
import { isDataFile, isNamedLikeFile, type MountedContent } from './classify.ts';
import { type DataDraft, mountsOfType, type ServiceMount } from './draft.ts';
import { isFilesystemPath, isHostPath, normalizeMountPath, subpathOf } from './mount-paths.ts';

/** A file or a directory that services bind-mount. */
export interface BoundPath extends MountedContent {
  mounts: ServiceMount[];
  /**
   * The mounts that determine the path's use. A pinned release also has the services of inactive
   * profiles, which must not change the mounts of the others.
   */
  deciding: ServiceMount[];
  /** Whether the path has a use even without the services that may be inactive. */
  isActive: boolean;
  /** The path relative to the root of the source, or undefined if it is outside. */
  inSource: string | undefined;
}

export const isActiveService = ({ profiles }: DataDraft, service: ProjectService): boolean =>
  !service.profiles?.length || service.profiles.some((profile) => profiles.includes(profile));

/**
 * Returns the bind-mounted paths, each before the paths inside it. They include the directories that
 * the settings name as data or a cache and that are mounted only as a part of another directory.
 */
export function findBoundPaths(draft: DataDraft): BoundPath[] {
  const binds = mountsOfType(draft, 'bind').map((each) => ({ each, facts: factsOf(draft, each) }));
  const mounted = [...Map.groupBy(binds, ({ facts }) => facts.path).values()].flatMap((group) => {
    const mounts = group.map(({ each }) => each);
    return group[0] ? [describePath(draft, group[0].facts, mounts)] : [];
  });
  const inner = draft.choices
    .volumePaths()
    .filter((path) => isFilesystemPath(path) && !mounted.some((each) => each.path === path))
    .filter((path) => mounted.some((each) => subpathOf(each.path, path) !== undefined))
    .map((path) => describeInnerPath(draft, path, mounted));
  return [...mounted, ...inner].sort((one, other) => (one.path < other.path ? -1 : 1));
}

/** Describes a path that is mounted only as a part of some of these directories. */
function describeInnerPath(draft: DataDraft, path: string, mounted: readonly BoundPath[]): BoundPath {
  const files = mounted.flatMap((parent) => {
    const subpath = subpathOf(parent.path, path);
    return (parent.files ?? []).flatMap((file) =>
      `${file.path}/`.startsWith(`${subpath}/`) ? [{ ...file, isItself: file.path === subpath }] : [],
    );
  });
  const found = files.find(({ isItself }) => isItself);
  if (found) return describePath(draft, { ...found, path, kind: 'file', entries: [] }, []);
  const isNamedAsFile = draft.context.settings.finds_data_files && isNamedLikeFile(posix.basename(path));
  if (files.length === 0 && (isNamedAsFile || draft.choices.fileFormatOf(path)))
    return describePath(draft, { path, kind: 'missing', entries: [] }, []);
  const kind = files.length === 0 && isDataFile({ path, targets: [] }) ? 'file' : 'directory';
  return describePath(draft, { path, kind, entries: [], isUnlisted: true }, []);
}

function factsOf({ context }: DataDraft, { mount }: ServiceMount): MountFacts {
  const source = unescapeText(mount.source ?? '');
  const facts = context.mounts.get(mount.source ?? '') ?? context.mounts.get(source);
  return facts
    ? { ...facts, path: normalizeMountPath(facts.path) }
    : { path: normalizeMountPath(source), kind: 'unknown', entries: [] };
}

function describePath(draft: DataDraft, facts: MountFacts, mounts: ServiceMount[]): BoundPath {
  const { root, settings } = draft.context;
  const active = mounts.filter(({ service }) => isActiveService(draft, service));
  const deciding = active.length > 0 ? active : [...mounts];
  const relative = posix.join(settings.path, facts.path);
  // A symbolic link that leaves the source is `unknown` too.
  const isOutside = isHostPath(facts.path) || relative.split('/')[0] === '..' || facts.kind === 'unknown';
  const inSource = isOutside ? undefined : relative;
  return {
    ...facts,
    mounts,
    deciding,
    isActive: active.length > 0 || mounts.length === 0,
    inSource,
    targets: deciding.map(({ target }) => target),
    build: inSource === undefined ? undefined : buildRelation(draft, posix.join(root, inSource), deciding),
  };
}

function buildRelation(
  draft: DataDraft,
  directory: string,
  deciding: readonly ServiceMount[],
): MountedContent['build'] {
  const contexts = Object.values(draft.services)
    .filter((service) => isActiveService(draft, service) || deciding.some((each) => each.service === service))
    .flatMap(({ build }) => (build ? [normalizeMountPath(unescapeText(`${build.context}`))] : []));
  if (contexts.some((each) => each === directory || subpathOf(directory, each) !== undefined)) return 'is';
  return contexts.some((each) => subpathOf(each, directory) !== undefined) ? 'inside' : undefined;
}
