import { posix } from 'node:path';
import type { ProjectVolume } from '../../compose/model.ts';
import { CACHE_LABEL, resemblesCoveyDriver } from '../../definition/compose.ts';
import { unescapeText } from '../../definition/model-text.ts';
import type { PathUse } from '../settings.ts';
import type { SummaryPath } from '../summary.ts';
import { isSystemPath } from './classify.ts';
import {
  addGeneratedVolume,
  type DataDraft,
  isWrittenBy,
  mountNamesOf,
  mountsOfType,
  mountVolume,
  protectionOfUse,
  runsOnSeveralNodes,
  type ServiceMount,
  volumeForUse,
} from './draft.ts';
import { decideHostPath } from './host-paths.ts';
import { normalizeMountPath, subpathOf } from './mount-paths.ts';

interface NamedVolume {
  key: string;
  volume: ProjectVolume;
  mounts: ServiceMount[];
  use: PathUse | undefined;
}

type Protection = Omit<SummaryPath, 'path' | 'mounts'>;

/** Gives the volumes that the compose file declares their driver and labels. */
export function protectNamedVolumes(draft: DataDraft): void {
  const all = mountsOfType(draft, 'volume');
  for (const [key, declared] of Object.entries(draft.volumes)) {
    const mounts = all.filter(({ mount }) => mount.source === key);
    if (mounts.length === 0) continue;
    const volume = withoutEmptyOptions(declared ?? {});
    const isCache = /^(true|1)$/i.test(`${volume.labels?.[CACHE_LABEL]}`.trim());
    const use = draft.choices.take(key)?.use ?? (isCache ? 'cache' : undefined);
    if (use === 'release')
      draft.problems.push(
        `Volume ${key} cannot be part of the release. Use \`--data ${key}\` or \`--cache ${key}\`.`,
      );
    const named = { key, volume, mounts, use };
    const protection = isOnNodeDisk(volume, draft) ? protectPlain(draft, named) : protectOther(draft, named);
    draft.paths.push({ path: key, mounts: mountNamesOf(mounts), ...protection });
  }
}

/** Templates fill `driver_opts` from variables, and leave them empty for a plain volume. */
function withoutEmptyOptions(volume: ProjectVolume): ProjectVolume {
  const { driver_opts: options, ...rest } = volume;
  return Object.values(options ?? {}).every((value) => value === '') ? rest : volume;
}

const hasCoveyDriver = ({ driver }: ProjectVolume, { context }: DataDraft) =>
  driver === context.driver || resemblesCoveyDriver(`${driver}`);

/** Whether the volume is a directory that Docker or covey creates for the app. */
function isOnNodeDisk(volume: ProjectVolume, draft: DataDraft): boolean {
  const { external, driver, driver_opts: options } = volume;
  const isLocal = (driver ?? 'local') === 'local' && Object.keys(options ?? {}).length === 0;
  return !external && (isLocal || hasCoveyDriver(volume, draft));
}

function protectPlain(draft: DataDraft, { key, volume, mounts, use }: NamedVolume): Protection {
  const { project, driver, settings } = draft.context;
  // With a custom name, two instances of one source would share their data.
  const name = settings.adopted && typeof volume.name === 'string' ? volume.name : `${project}_${key}`;
  const own = { ...volume, name, ...(hasCoveyDriver(volume, draft) && { driver }) };
  const isPerNode = mounts.some(({ service }) => runsOnSeveralNodes(service));
  if (use !== 'cache' && (isPerNode || use === 'host') && own.driver !== driver) {
    draft.volumes[key] = own;
    return { protection: isPerNode ? 'per-node' : 'host', unprotected: !isPerNode, volume: name };
  }
  const storage = use === 'cache' ? 'cache' : 'data';
  draft.volumes[key] = volumeForUse(own, storage, driver);
  const isUnreplicated = `${volume.labels?.['covey.replicate']}`.trim().toLowerCase() === 'off';
  if (storage === 'data' && isUnreplicated)
    return { protection: isPerNode ? 'per-node' : 'host', unprotected: !isPerNode, volume: name };
  return { protection: protectionOfUse(storage), unprotected: false, volume: name };
}

/** Handles external volumes, other drivers, and `local` volumes that mount other storage. */
function protectOther(draft: DataDraft, named: NamedVolume): Protection {
  const { key, volume, mounts, use } = named;
  const { type, o: options, device } = Object(volume.driver_opts);
  const isLocal = !volume.external && (volume.driver ?? 'local') === 'local';
  if (isLocal && /(^|,)r?bind(,|$)/.test(`${options}`) && typeof device === 'string')
    return protectBound(draft, named, normalizeMountPath(unescapeText(device)));
  if (use === 'data' || use === 'cache') return replaceVolume(draft, named, use);
  if (isLocal && type === 'tmpfs') {
    scopeName(draft, named);
    return { protection: 'cache', unprotected: false };
  }
  if (volume.external) {
    draft.needs.add(`the volume ${unescapeText(`${volume.name ?? key}`)}`);
    return { protection: 'external', unprotected: isWrittenBy(mounts) };
  }
  scopeName(draft, named);
  draft.needs.add(isLocal ? `access to the storage of volume ${key}` : `the volume driver ${volume.driver}`);
  // Every node reaches the same files on a file server, so a move leaves nothing behind.
  const isOnServer = isLocal && /^(nfs4?|cifs|smb3?|ceph)$/.test(`${type}`);
  return { protection: 'external', unprotected: isWrittenBy(mounts) && !isOnServer };
}

/** Handles a `local` volume that is a bind mount of the directory `device`. */
function protectBound(draft: DataDraft, named: NamedVolume, device: string): Protection {
  const { key, mounts } = named;
  const { root, settings } = draft.context;
  const seed = device.startsWith('/') ? subpathOf(root, device) : posix.join(settings.path, device);
  const isInSource = seed !== undefined && !seed.startsWith('..') && !device.startsWith('~');
  const mayHaveData = isWrittenBy(mounts) && (isInSource || !isSystemPath(device));
  const chosen = named.use ?? (isInSource ? undefined : draft.choices.take(device)?.use);
  // Docker keeps the options of an existing volume, so it could not follow the release directory.
  const use = isInSource
    ? (chosen ?? 'data')
    : mayHaveData
      ? decideHostPath(draft, { path: key, mounts, chosen, label: `Volume ${key}` })
      : chosen;
  if (use === 'data' || use === 'cache')
    return { ...replaceVolume(draft, named, use), ...(use === 'data' && isInSource && { seed }) };
  scopeName(draft, named);
  draft.needs.add(`the directory of volume ${key}`);
  return { protection: use === undefined && mayHaveData ? 'undecided' : 'host', unprotected: mayHaveData };
}

function scopeName({ context, volumes }: DataDraft, { key, volume }: NamedVolume): void {
  if (!context.settings.adopted) volumes[key] = { ...volume, name: `${context.project}_${key}` };
}

/** The replacement has another name, because Docker ignores the definition of an existing volume. */
function replaceVolume(draft: DataDraft, { key, mounts }: NamedVolume, use: 'data' | 'cache'): Protection {
  const replacement = addGeneratedVolume(draft, key, use);
  delete draft.volumes[key];
  for (const { mount } of mounts) mountVolume(mount, replacement.key);
  return { protection: protectionOfUse(use), unprotected: false, volume: replacement.full };
}
