import type { ProjectMount, ProjectService } from '../../compose/model.ts';
import { escapeText, unescapeText } from '../../definition/model-text.ts';
import {
  addGeneratedVolume,
  type DataDraft,
  mountsOfType,
  mountTargetOf,
  mountVolume,
  protectionOfUse,
  runsOnSeveralNodes,
} from './draft.ts';
import { unmountedDataDirectory } from './known-images.ts';
import { normalizeMountPath, serviceMountName } from './mount-paths.ts';

/** Returns the entries of `volumes_from`, without their access mode. */
const donorsOf = (service: ProjectService): string[] =>
  (service.volumes_from ?? []).map((donor) => donor.replace(/^service:|:r[ow]$/g, ''));

/** Returns the paths at which a service has a mount of any kind, including through `volumes_from`. */
export function mountedTargetsOf(
  services: Readonly<Record<string, ProjectService>>,
  name: string,
  visited: readonly string[] = [],
): string[] {
  const service = services[name];
  if (service === undefined || visited.includes(name)) return [];
  return [
    ...(service.volumes ?? []).map(mountTargetOf),
    ...[service.tmpfs ?? []].flat().map((each) => normalizeMountPath(each.split(':')[0] ?? '')),
    ...donorsOf(service).flatMap((donor) => mountedTargetsOf(services, donor, [...visited, name])),
  ];
}

/** Names the anonymous volumes: those in the compose file, and those that images declare. */
export function protectAnonymousVolumes(draft: DataDraft): void {
  for (const { name, service, mount } of mountsOfType(draft, 'volume'))
    if (!mount.source) protectAnonymous(draft, { name, service, mount });
  const visited = new Set<string>();
  for (const name of Object.keys(draft.services)) addImageVolumes(draft, name, visited);
}

/** Handles the services in `volumes_from` first, because this one inherits their volumes. */
function addImageVolumes(draft: DataDraft, name: string, visited: Set<string>): void {
  const service = draft.services[name];
  if (service === undefined || visited.has(name)) return;
  visited.add(name);
  for (const donor of donorsOf(service)) {
    if (donor.startsWith('container:')) draft.needs.add(`the container ${donor.slice('container:'.length)}`);
    else addImageVolumes(draft, donor, visited);
  }
  const declared = draft.context.settings.image_volumes
    .filter((each) => each.service === name)
    .map(({ target }) => normalizeMountPath(target));
  const chosen = draft.choices
    .volumePaths()
    .flatMap((path) => (path.startsWith(`${name}:/`) ? [path.slice(name.length + 1)] : []));
  for (const target of new Set([...declared, ...chosen])) {
    if (mountedTargetsOf(draft.services, name).includes(target)) {
      draft.choices.take(serviceMountName(name, target));
      continue;
    }
    const mount: ProjectMount = { type: 'volume', target: escapeText(target) };
    if (protectAnonymous(draft, { name, service, mount }))
      service.volumes = [...(service.volumes ?? []), mount];
  }
  const targets = [...mountedTargetsOf(draft.services, name), ...declared];
  const expected = service.build
    ? undefined
    : unmountedDataDirectory(unescapeText(service.image ?? ''), targets);
  if (expected === undefined) return;
  // The node adds the volume once it has the image, which may declare a different path.
  const path = serviceMountName(name, expected);
  const use = anonymousUse(draft, path, service);
  draft.paths.push({ path, mounts: [path], ...describeAnonymous(use) });
}

type AnonymousUse = 'data' | 'cache' | 'host' | 'per-node';

function anonymousUse(draft: DataDraft, path: string, service: ProjectService): AnonymousUse {
  const chosen = draft.choices.take(path)?.use;
  if (chosen !== undefined) return chosen === 'release' ? 'host' : chosen;
  if (runsOnSeveralNodes(service)) return 'per-node';
  // Each replica has its own anonymous volume, and would share a named one with the others.
  return (service.scale ?? service.deploy?.replicas ?? 1) > 1 ? 'host' : 'data';
}

const describeAnonymous = (use: AnonymousUse) => ({
  protection: use === 'data' || use === 'cache' ? protectionOfUse(use) : use,
  unprotected: use === 'host',
});

/** Returns whether the mount now uses a named volume. */
function protectAnonymous(
  draft: DataDraft,
  { name, service, mount }: { name: string; service: ProjectService; mount: ProjectMount },
): boolean {
  const path = serviceMountName(name, mountTargetOf(mount));
  const use = anonymousUse(draft, path, service);
  const volume = use === 'data' || use === 'cache' ? addGeneratedVolume(draft, path, use) : undefined;
  if (volume) mountVolume(mount, volume.key);
  draft.paths.push({
    path,
    mounts: [path],
    ...describeAnonymous(use),
    ...(volume && { volume: volume.full }),
  });
  return volume !== undefined;
}
