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
import { databaseOfCompanion, mountsThrough, storeFileInVolume } from './file-volumes.ts';
import { findInnerData } from './inner-data.ts';
import { arePathsNested, isHostPath, subpathOf } from './mount-paths.ts';
import { type DecidedPath, findVolumeRoot, partOf, type VolumeRoot, volumeKeyOf } from './whole-mounts.ts';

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
    const parents = parentsOf(bound, decided).filter(({ isActive }) => isActive || !bound.isActive);
    const parent = parents.at(-1);
    const use = decideBindUse(draft, bound, parent && volumeUseOf(parent));
    const isNewInnerFile = use.file && bound.mounts.length === 0 && !draft.choices.fileFormatOf(bound.path);
    if (isNewInnerFile && parent?.use === 'data') continue;
    decided.push({ ...bound, ...use, root: findVolumeRoot(draft, { ...bound, ...use }, parents) });
  }
  // A data file comes last, because its mounts depend on the volumes around it.
  for (const each of decided.toSorted(
    (one, other) => Number(Boolean(one.file)) - Number(Boolean(other.file)),
  ))
    draft.paths.push(storePath(draft, each, parentsOf(each, decided)));
  // A setting for a path inside code lets deploys discard the app's writes to it.
  for (const path of draft.choices.pathsWithUse('release'))
    if (decided.some((each) => each.use === 'release' && subpathOf(each.path, path)))
      draft.choices.take(path);
  return decided.filter(({ use, root }) => use === 'release' && root === undefined);
}

function storePath(draft: DataDraft, bound: DecidedPath, parents: readonly DecidedPath[]): SummaryPath {
  const { root, file: format } = bound;
  const use = volumeUseOf(bound);
  if (format)
    return root
      ? storeFileAsPart(draft, { ...bound, format }, root, parents)
      : storeFile(draft, { ...bound, format }, parents);
  if (use) return storeInVolume(draft, bound, use, parents);
  addNestedBindMounts(draft, bound, parents);
  const kept = keepBindMount(draft, bound, parents);
  if (root === undefined) return kept;
  const { full: volume } = volumeOfRoot(draft, bound, root, 'data');
  const stored = { volume, part: partOf(bound.path, root), source: bound.inSource };
  return { ...kept, ...stored, protection: 'code', unprotected: false };
}

/** Returns the volume that stores a path, and declares it if the path is its root. */
function volumeOfRoot(draft: DataDraft, { path }: BoundPath, root: VolumeRoot, use: 'data' | 'cache') {
  const key = volumeKeyOf(root);
  return path === root.path
    ? addGeneratedVolume(draft, path, use, key)
    : { key, full: `${draft.context.project}_${key}` };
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
  const isShown = bound.mounts.length === 0 || parents.some(({ use }) => use === 'release');
  if (!isShown) warnAboutSeparateCopy(draft, bound, parents);
  return storeFileInVolume(draft, bound, isShown ? parents : []);
}

/** The mounts of the file itself are removed, so that its journal is next to it and it can be renamed. */
function storeFileAsPart(
  draft: DataDraft,
  bound: DecidedPath & { format: DataFileFormat },
  root: VolumeRoot,
  parents: readonly DecidedPath[],
): SummaryPath {
  const { path, format, inSource: seed } = bound;
  for (const { service, target } of bound.mounts)
    service.volumes = service.volumes?.filter(
      (mount) => databaseOfCompanion(mountTargetOf(mount)) !== target,
    );
  draft.choices.rememberFile(path, format);
  return {
    path,
    mounts: [...new Set(mountNamesOf(parents.flatMap((parent) => mountsThrough(draft, parent, bound))))],
    protection: 'replicated',
    unprotected: false,
    volume: volumeOfRoot(draft, bound, root, 'data').full,
    part: partOf(path, root),
    ...(seed !== undefined && { seed }),
    ...(bound.kind === 'missing' && { seedIsEmpty: true }),
    file: { format, isLinked: false, isMounted: false },
  };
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
  const { path, inSource, root = { path, isCode: false } } = bound;
  const { key, full } = volumeOfRoot(draft, bound, root, use);
  const part = partOf(path, root);
  const seed = use === 'data' ? inSource : undefined;
  // The directories inside this one are mounted below the added mounts too.
  const { mounts } = bound;
  const shown = parents.flatMap((parent) =>
    parent.root === root ? mountsThrough(draft, parent, bound) : [],
  );
  mounts.push(
    ...parents.flatMap((parent) =>
      // An image's `VOLUME` at the same place would hide the directory.
      addNestedMounts(
        draft,
        bound,
        parent,
        (name, target) => parent.root !== root || isImageVolume(draft, name, target),
      ),
    ),
  );
  for (const { service, mount } of mounts) {
    mountVolume(mount, key);
    // Docker would give an empty volume the owner that the directory has in the image.
    if (use === 'data' && numericUserOf(service)) mount.volume = { nocopy: true };
    if (part !== '') mount.volume = { nocopy: true, subpath: escapeText(part) };
  }
  if (use === 'data') draft.choices.remember(path);
  return {
    path,
    mounts: [...new Set(mountNamesOf([...mounts, ...shown]))],
    ...(part !== '' && { part }),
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

const isImageVolume = ({ context }: DataDraft, service: string, target: string): boolean =>
  context.settings.image_volumes.some((each) => each.service === service && each.target === target);

/** Mounts code wherever a directory around it is mounted, if only one of the two is stored in a volume. */
function addNestedBindMounts(draft: DataDraft, child: DecidedPath, parents: readonly DecidedPath[]): void {
  const [own] = child.mounts;
  if (own === undefined || child.use !== 'release' || child.kind === 'missing') return;
  const isOnOneNode = (name: string) => !runsOnSeveralNodes(draft.services[name] ?? {});
  if (!child.mounts.every(({ name }) => isOnOneNode(name))) return;
  for (const parent of parents.filter(({ use, root }) => use === 'release' && root !== child.root))
    for (const nested of addNestedMounts(draft, child, parent, isOnOneNode)) {
      Object.assign(nested.mount, { type: 'bind', source: own.mount.source });
      child.mounts.push(nested);
    }
}

/** Mounts a path that is stored apart from its parent wherever that is mounted, so that all services see the same files. */
function addNestedMounts(
  draft: DataDraft,
  child: BoundPath,
  parent: BoundPath,
  isNeeded: (service: string, target: string) => boolean,
): ServiceMount[] {
  return parent.mounts.flatMap(({ name, service, mount: outer, target: outerTarget }) => {
    if (!child.isActive && isActiveService(draft, service)) return [];
    const target = posix.join(outerTarget, subpathOf(parent.path, child.path) ?? '');
    if (!isNeeded(name, target)) return [];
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
