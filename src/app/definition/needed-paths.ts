import { posix } from 'node:path';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { isSystemPath, isTimeZoneFile } from '../settings/data/classify.ts';
import { serviceReplicas } from './compose.ts';
import type { HostNeeds } from './host-needs.ts';

type NeededPath = NonNullable<HostNeeds['paths']>[number];
type Mount = NonNullable<ProjectService['volumes']>[number];

/**
 * Returns the paths outside the release that the app's node must provide. System paths that Docker
 * creates are omitted, because apps mount them whether or not a distribution has them.
 */
export function neededPathsOf(
  config: ProjectModel,
  { project, releaseDir }: { project: string; releaseDir: string | undefined },
): NeededPath[] {
  const services = Object.values(config.services).filter((service) => serviceReplicas(service) > 0);
  const found = services.flatMap(({ volumes, devices, secrets, configs }): NeededPath[] => [
    ...(volumes ?? []).flatMap((mount) => pathsOfMount(mount, config)),
    ...[
      ...(devices ?? []).map((device) => (typeof device === 'string' ? device.split(':')[0] : device.source)),
      ...(secrets ?? []).map(({ source }) => config.secrets?.[source]?.file),
      ...(configs ?? []).map(({ source }) => config.configs?.[source]?.file),
    ].flatMap((path) => (path ? [{ path }] : [])),
  ]);
  // covey itself creates the release, and the files in memory that contain variables.
  const isCoveys = (path: string) =>
    `${path}/`.startsWith(`${releaseDir}/`) || path.includes(`/${project}/values/`);
  const outside = found.filter(({ path }) => posix.isAbsolute(path) && !isCoveys(path));
  return [...Map.groupBy(outside, ({ path }) => path)].map(([path, uses]) => ({
    path,
    ...(uses.every(({ isCreated }) => isCreated) && { isCreated: true }),
  }));
}

function pathsOfMount({ type, source, bind }: Mount, config: ProjectModel) {
  if (!source) return [];
  if (type === 'volume') {
    const { o: options, device } = config.volumes?.[source]?.driver_opts ?? {};
    return typeof device === 'string' && /(^|,)r?bind(,|$)/.test(`${options}`) ? [{ path: device }] : [];
  }
  if (type !== 'bind') return [];
  // Compose prints `create_host_path` only if it is true, which it is for the short syntax.
  if (bind && !bind.create_host_path) return [{ path: source }];
  const isSocket = /[.]sock(et)?$/.test(source);
  const isOptional = isSocket
    ? source.endsWith('/docker.sock')
    : isSystemPath(source) || isTimeZoneFile(source);
  return isOptional ? [] : [{ path: source, isCreated: true }];
}
