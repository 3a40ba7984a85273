import { posix } from 'node:path';
import type { ProjectModel, ProjectMount } from '../../../app/compose/model.ts';
import { unescapeText } from '../../../app/definition/model-text.ts';
import { summaryPathsOf } from '../../../app/settings/summary.ts';
import { partVolumeName } from '../../../lib/volume-parts.ts';

/**
 * Returns the model that runs: the mounts of code that is stored in a volume, and those of data inside
 * another mount, become mounts of a part of that volume. Until then a mount of code is a bind mount of the
 * release, so that the upload, the review and the comparison of releases see which files it needs.
 * @param root the release directory
 */
export function withVolumeParts(model: ProjectModel, root: string): ProjectModel {
  const paths = summaryPathsOf(model).filter(({ part }) => part !== undefined);
  if (paths.length === 0) return model;
  const volumes = { ...model.volumes };
  const replace = (mount: ProjectMount): ProjectMount => {
    const { type, source, bind: _, consistency: __, ...others } = mount;
    const subpath = unescapeText(mount.volume?.subpath ?? '');
    const { volume, part } =
      paths.find((each) =>
        type === 'bind'
          ? each.source !== undefined &&
            posix.resolve(root, each.source) === posix.resolve('/', unescapeText(source ?? ''))
          : each.volume === model.volumes?.[source ?? '']?.name && each.part === subpath,
      ) ?? {};
    if (volume === undefined || part === undefined) return mount;
    const name = partVolumeName({ volume, part });
    const { driver } = Object.values(volumes).find((each) => each?.name === volume) ?? {};
    volumes[name] = { name, driver };
    return { ...others, type: 'volume', source: name, volume: { nocopy: true } };
  };
  const services = Object.entries(model.services).map(([name, service]) => [
    name,
    service.volumes ? { ...service, volumes: service.volumes.map(replace) } : service,
  ]);
  return { ...model, services: Object.fromEntries(services), volumes };
}
