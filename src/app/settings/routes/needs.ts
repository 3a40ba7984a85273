import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import { isDockerSocket } from '../../definition/advice.ts';
import { isProxyNetwork } from '../../proxy-networks.ts';
import { startedServices } from './services.ts';

/** Returns everything that a node must provide for the started services, such as `a GPU`. */
export function nodeNeedsOf(model: ProjectModel): string[] {
  const needs = startedServices(model).flatMap(([, service]) => [
    ...resourceNeeds(model, service),
    ...hardwareNeeds(service),
    ...containerNeeds(service),
  ]);
  return [...new Set(needs)];
}

function resourceNeeds(model: ProjectModel, { networks, volumes, secrets }: ProjectService): string[] {
  const mounts = volumes ?? [];
  const used = {
    network: Object.keys(networks ?? {}),
    volume: mounts.flatMap(({ type, source }) => (type === 'volume' && source ? [source] : [])),
    secret: (secrets ?? []).map(({ source }) => source),
  };
  const external = (['network', 'volume', 'secret'] as const).flatMap((kind) => {
    const declared = model[`${kind}s`] ?? {};
    return used[kind].flatMap((key) => {
      const { name, external: isExternal, driver } = declared[key] ?? {};
      if (isExternal)
        return kind === 'network' && isProxyNetwork(model, key) ? [] : [`the ${kind} ${name ?? key}`];
      const isSpecial = kind === 'network' && driver && driver !== 'bridge';
      return isSpecial ? [`support for the ${driver} network ${key}`] : [];
    });
  });
  return [...external, ...(mounts.some(({ source }) => isDockerSocket(source)) ? ['the Docker socket'] : [])];
}

function hardwareNeeds({ devices, gpus, deploy, runtime, platform }: ProjectService): string[] {
  const sources = (devices ?? []).flatMap((device) =>
    typeof device === 'string' ? device : (device.source ?? []),
  );
  return [
    ...sources.map((device) => `the device ${device.split(':')[0]}`),
    ...(gpus || deploy?.resources?.reservations?.devices?.length ? ['a GPU'] : []),
    ...(runtime && runtime !== 'runc' ? [`the Docker runtime ${runtime}`] : []),
    ...(platform ? [`the platform ${platform}`] : []),
  ];
}

function containerNeeds(service: ProjectService): string[] {
  const references = [service.network_mode, service.pid, service.ipc, ...(service.volumes_from ?? [])];
  const names = [
    ...references.flatMap((reference) => /^container:([^:]+)/.exec(String(reference))?.[1] ?? []),
    ...(service.external_links ?? []).map((link) => link.split(':')[0]),
  ];
  return names.map((name) => `the container ${name}`);
}
