import { unlessInvalid } from '../../../../lib/errors.ts';
import { type ProjectModel, type ProjectService, serviceLabelsOf } from '../../../compose/model.ts';
import { isDockerSocket } from '../../../definition/advice.ts';
import { parseDomain } from '../../domain.ts';
import { imageNameOf } from '../known-images.ts';
import { joinedText, startedServices } from '../services.ts';
import { caddyRoutes } from './caddy.ts';
import { nginxProxyRoutes } from './nginx-proxy.ts';
import type { LabelledRoute, Labels } from './route.ts';
import { traefikRoutes } from './traefik.ts';

/** Returns a service's labels, with those under `deploy`, where a proxy in a swarm reads them. */
export const proxyLabelsOf = (service: ProjectService): Labels => ({
  ...service.deploy?.labels,
  ...serviceLabelsOf(service),
});

/** Returns the routes that a project declares for other proxies, with hosts as in a domain. */
export function labelledRoutesOf(model: ProjectModel): LabelledRoute[] {
  const services = startedServices(model);
  const labels = new Map(services.map(([name, service]) => [name, proxyLabelsOf(service)]));
  const configuration = services.flatMap(([, { command, environment }]) => [
    joinedText(command),
    ...Object.entries(environment ?? {}).map(([name, value]) => `${name}=${value}`),
  ]);
  return [
    ...traefikRoutes(labels, configuration.join(' ')),
    ...caddyRoutes(labels),
    ...nginxProxyRoutes(services),
  ].map((route) => {
    const { host, path } = route;
    const normalized = host && unlessInvalid(() => parseDomain(host).host);
    return { ...route, host: normalized ?? host, path: path === '/' ? '' : path };
  });
}

/** Whether a service is a proxy that reads the labels of the project's other services. */
export function readsProxyLabels(model: ProjectModel, name: string): boolean {
  const { image, build, command, environment, volumes } = model.services[name] ?? {};
  const program = imageNameOf(image);
  if (['traefik', 'caddy-docker-proxy', 'nginx-proxy'].includes(program)) return true;
  const configuration = `${joinedText(command)} ${Object.keys(environment ?? {}).join(' ')}`;
  if (/--providers\.docker|\bTRAEFIK_PROVIDERS_DOCKER|(^|\s)docker-proxy\s/.test(configuration)) return true;
  if (build && /traefik|caddy|proxy/i.test(name))
    return Boolean(volumes?.some(({ source }) => isDockerSocket(source)));
  return (
    program === 'nginx' && startedServices(model).some(([, each]) => imageNameOf(each.image) === 'docker-gen')
  );
}
