import { posix } from 'node:path';
import { shellQuote } from '../../../lib/shell-quote.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectService } from '../../compose/model.ts';
import { escapeText } from '../../definition/model-text.ts';
import type { DataFileFormat } from '../settings.ts';
import type { SummaryPath } from '../summary.ts';
import { type BindUse, decideBindUse } from './bind-use.ts';
import { type BoundPath, findBoundPaths, isActiveService } from './bound-paths.ts';
import { hasNoFiles, isDatabaseFile, isSingleFile, isSystemPath, isTimeZoneFile } from './classify.ts';
import {
  addGeneratedVolume,
  type DataDraft,
  isWrittenBy,
  mountNamesOf,
  mountTargetOf,
  mountVolume,
  protectionOfUse,
  runsOnSeveralNodes,
  type ServiceMount,
} from './draft.ts';
import { databaseOfCompanion, storeFileInVolume } from './file-volumes.ts';
import { findInnerData } from './inner-data.ts';
import { arePathsNested, isHostPath, subpathOf } from './mount-paths.ts';

type DecidedPath = BoundPath & BindUse;

const volumeUseOf = ({ use }: BindUse) => (use === 'data' || use === 'cache' ? use : undefined);

/**
 * Replaces the bind mounts that have data by volumes, and reports on the others. Returns the paths
 * that stay mounted from the release.
 */
export function protectBindMounts(draft: DataDraft): BoundPath[] {
  if (draft.context.settings.finds_data_files) inferInnerData(draft);
  const decided: DecidedPath[] = [];
  for (const bound of findBoundPaths(draft)) {
    if (draft.context.owner && isTimeZoneFile(bound.path)) {
      // A tenant may mount nothing of the node, and the app works without the node's time zone.
      for (const { service, mount } of bound.mounts)
        service.volumes = service.volumes?.filter((each) => each !== mount);
      continue;
    }
    // The mounts of a database include those of its companion files.
    if (decided.some(({ path, file }) => file === 'sqlite' && path === databaseOfCompanion(bound.path)))
      continue;
    const parent = parentsOf(bound, decided).findLast(({ isActive }) => isActive || !bound.isActive);
    const use = decideBindUse(draft, bound, parent && volumeUseOf(parent));
    const isNewInnerFile = use.file && bound.mounts.length === 0 && !draft.choices.fileFormatOf(bound.path);
    if (!isNewInnerFile || parent?.use !== 'data') decided.push({ ...bound, ...use });
  }
  // A data file comes last, because its mounts depend on the volumes around it.
  for (const each of decided.toSorted(
    (one, other) => Number(Boolean(one.file)) - Number(Boolean(other.file)),
  )) {
    const use = volumeUseOf(each);
    const parents = parentsOf(each, decided);
    if (each.file) draft.paths.push(storeFile(draft, { ...each, format: each.file }, parents));
    else
      draft.paths.push(use ? storeInVolume(draft, each, use, parents) : keepBindMount(draft, each, parents));
  }
  return decided.filter(({ use }) => use === 'release');
}

/** Finds the databases and uploads inside the writable directories that stay part of the release. */
function inferInnerData(draft: DataDraft): void {
  const { choices } = draft;
  const all = findBoundPaths(draft);
  const inVolumes: string[] = [];
  for (const bound of all) {
    if (bound.kind !== 'directory' || inVolumes.some((path) => arePathsNested(path, bound.path))) continue;
    // This only previews the decision, so its questions and problems are dropped.
    const { use } = decideBindUse({ ...draft, questions: [], problems: [] }, bound, undefined);
    if (use === 'data' || use === 'cache') inVolumes.push(bound.path);
    const isShared = bound.deciding.some(({ service }) => runsOnSeveralNodes(service));
    if (use !== 'release' || !isWrittenBy(bound.deciding) || isShared) continue;
    // A path that has a mount or a setting of its own is decided there, with everything inside it.
    const taken = [
      ...all.flatMap(({ path }) => (subpathOf(bound.path, path) === undefined ? [] : [path])),
      ...choices.pathsWithUse('release'),
    ];
    for (const inner of findInnerData(bound, (path) =>
      taken.some((each) => arePathsNested(each, `${bound.path}/${path}`)),
    ))
      if (draft.context.owner && bound.files?.some(({ path }) => path === inner))
        warnAboutTenantFile(draft, `${bound.path}/${inner}`);
      else choices.infer(`${bound.path}/${inner}`);
  }
}

/** The volume of a data file needs links out of the release, which a tenant must not have. */
function warnAboutTenantFile(draft: DataDraft, path: string): void {
  draft.warnings.push(
    createWarning('database-read-only', {
      subject: path,
      message: `${path} seems to be a database, but the app cannot write to it, because a tenant's project files are read-only.`,
      fix: `Move it into a directory without code, such as ./data, and mount that directory. If the app only reads it, use \`--release-path ${shellQuote(path)}\`.`,
    }),
  );
}

function storeFile(
  draft: DataDraft,
  bound: DecidedPath & { format: DataFileFormat },
  parents: readonly DecidedPath[],
): SummaryPath {
  const isLinked = bound.mounts.length === 0 || parents.some(({ use }) => use === 'release');
  if (!isLinked) warnAboutSeparateCopy(draft, bound, parents);
  return storeFileInVolume(draft, bound, { parents, isLinked });
}

/** Returns the mounted directories that contain a path, the outermost first. */
const parentsOf = ({ path }: BoundPath, all: readonly DecidedPath[]) =>
  all.filter((each) => subpathOf(each.path, path) !== undefined && !isSystemPath(each.path));

function storeInVolume(
  draft: DataDraft,
  bound: DecidedPath,
  use: 'data' | 'cache',
  parents: readonly DecidedPath[],
): SummaryPath {
  const { path, inSource } = bound;
  const { key, full } = addGeneratedVolume(draft, path, use);
  const seed = use === 'data' ? inSource : undefined;
  // The directories inside this one are mounted below the added mounts too.
  const { mounts } = bound;
  mounts.push(...parents.flatMap((parent) => addNestedMounts(draft, bound, parent)));
  for (const { service, mount } of mounts) {
    mountVolume(mount, key);
    // Docker would give an empty volume the owner that the directory has in the image.
    if (use === 'data' && numericUserOf(service)) mount.volume = { nocopy: true };
  }
  if (use === 'data') draft.choices.remember(path);
  return {
    path,
    mounts: mountNamesOf(mounts),
    protection: protectionOfUse(use),
    unprotected: false,
    volume: full,
    ...(seed !== undefined && { seed }),
    ...(seed !== undefined && hasNoFiles(bound) && { seedIsEmpty: true }),
  };
}

/** Returns the IDs in a service's `user`, or undefined if it has none or is a name. */
export function numericUserOf({ user }: ProjectService): { uid: number; gid: number } | undefined {
  const [, uid, gid = '0'] = /^(\d{1,9})(?::(\d{1,9}))?(?::|$)/.exec(`${user}`) ?? [];
  return uid === undefined ? undefined : { uid: Number(uid), gid: Number(gid) };
}

/**
 * Mounts a directory wherever its parent is mounted, so that all services see the same files. Docker
 * 20.10 cannot mount a part of a volume, so the inner directory needs a volume of its own.
 */
function addNestedMounts(draft: DataDraft, child: BoundPath, parent: BoundPath): ServiceMount[] {
  return parent.mounts.flatMap(({ name, service, mount: outer, target: outerTarget }) => {
    if (!child.isActive && isActiveService(draft, service)) return [];
    const target = posix.join(outerTarget, subpathOf(parent.path, child.path) ?? '');
    const isHidden = (service.volumes ?? [])
      .map(mountTargetOf)
      .some((other) => other === target || (subpathOf(outerTarget, other) && subpathOf(other, target)));
    // The mount in between is either a closer parent, which gets its own nested mount, or hides it.
    if (isHidden) return [];
    const mount = { target: escapeText(target), ...(outer.read_only && { read_only: true }) };
    service.volumes = [...(service.volumes ?? []), mount];
    return [{ name, service, mount, target }];
  });
}

function keepBindMount(draft: DataDraft, bound: DecidedPath, parents: readonly DecidedPath[]): SummaryPath {
  const { path, mounts, use, unprotected, inSource } = bound;
  if (inSource === undefined && use !== 'undecided') draft.needs.add(`the path ${path}`);
  if (inSource !== undefined && bound.kind === 'missing')
    draft.warnings.push(
      createWarning('path-missing', {
        subject: path,
        message: `${path} is mounted at ${mountNamesOf(mounts).join(', ')}, but the source does not contain it. Docker mounts an empty directory instead.`,
        fix: 'Add the file to the source, or remove the mount.',
      }),
    );
  if (inSource === undefined && !isHostPath(path) && (isSingleFile(bound) || !isWrittenBy(mounts)))
    draft.warnings.push(
      createWarning('path-missing', {
        subject: path,
        message: `${path} is outside the source, so it is not sent to the node.`,
        fix: "Move it into the project's directory, or deploy a directory that contains both and select the project with `--path`.",
      }),
    );
  const isTenantFile = draft.context.owner && use === 'release' && isDatabaseFile(bound);
  if (isTenantFile && isWrittenBy(mounts) && !draft.choices.takeIfReleased(path))
    warnAboutTenantFile(draft, path);
  warnAboutSeparateCopy(draft, bound, parents);
  const protection = use === 'data' || use === 'cache' ? protectionOfUse(use) : use;
  return { path, mounts: mountNamesOf(mounts), protection, unprotected };
}

function warnAboutSeparateCopy(draft: DataDraft, { path }: BoundPath, parents: readonly DecidedPath[]): void {
  const parent = parents.findLast(({ use }) => use === 'data');
  if (parent)
    draft.warnings.push(
      createWarning('release-directory-writable', {
        subject: path,
        message: `${path} is mounted on its own, so it is not the copy in the volume of ${parent.path}. Changes to one do not appear in the other.`,
        fix: `If the app changes it, mount only ${parent.path}.`,
      }),
    );
}
