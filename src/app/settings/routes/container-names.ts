import { createHash } from 'node:crypto';
import { CLUSTER_NETWORK } from '../../../access/people.ts';
import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import { containerNameFault } from '../../definition/compose.ts';
import type { SettingsContext } from '../context.ts';
import { networkOwnerOf, replicaCountOf } from './services.ts';

/** The keys whose value can be `container:NAME`. */
const NAMESPACE_KEYS = ['network_mode', 'pid', 'ipc'] as const;

/**
 * Replaces each `container_name` with a network alias, so that two instances of the app can share a
 * node. Returns the former names by service.
 */
export function replaceContainerNames(model: ProjectModel, isTenant: boolean): Map<string, string> {
  const names = new Map<string, string>();
  for (const [name, service] of Object.entries(model.services)) {
    if (service.container_name) names.set(name, service.container_name);
    delete service.container_name;
  }
  const services = new Map([...names].map(([service, container]) => [container, service]));
  for (const service of Object.values(model.services)) replaceReferences(service, services);
  for (const [name, alias] of names) {
    if (alias === name) continue;
    const networks = model.services[networkOwnerOf(model, name)]?.networks ?? {};
    for (const [key, attachment] of Object.entries(networks)) {
      // A tenant's alias on Caddy's network could shadow another app's container.
      if (isTenant && (model.networks?.[key]?.name ?? key) === CLUSTER_NETWORK) continue;
      networks[key] = { ...attachment, aliases: [...new Set([...(attachment?.aliases ?? []), alias])] };
    }
  }
  return names;
}

/** @param services container name -> service */
function replaceReferences(service: ProjectService, services: ReadonlyMap<string, string>): void {
  /** Returns the service of a container. Compose adds the same dependency for `service:NAME`. */
  const dependOn = (container = ''): string | undefined => {
    const name = services.get(container);
    if (name === undefined) return undefined;
    const dependency = { condition: 'service_started', required: true };
    service.depends_on = { [name]: dependency, ...service.depends_on };
    return name;
  };
  for (const key of NAMESPACE_KEYS) {
    const name = dependOn(/^container:(.+)$/.exec(String(service[key]))?.[1]);
    if (name !== undefined) service[key] = `service:${name}`;
  }
  if (service.volumes_from)
    service.volumes_from = service.volumes_from.map((source) => {
      const [, container, mode = ''] = /^container:([^:]+)(:.*)?$/.exec(source) ?? [];
      const name = dependOn(container);
      return name === undefined ? source : `${name}${mode}`;
    });
  const external: string[] = [];
  for (const link of service.external_links ?? []) {
    const [container, alias = container] = link.split(':');
    const name = dependOn(container);
    if (name === undefined) external.push(link);
    else service.links = [...(service.links ?? []), `${name}:${alias}`];
  }
  if (external.length > 0) service.external_links = external;
  else delete service.external_links;
}

/**
 * Gives a service another container name if the proxies could not resolve the one that compose
 * generates. Returns a problem if that is not possible.
 */
export function ensureResolvableName(
  name: string,
  service: ProjectService,
  { project, owner }: SettingsContext,
): string | undefined {
  const generated = `${project}-${name}-1`;
  const fault = service.container_name ? undefined : containerNameFault(generated, 'caddy');
  if (fault === undefined) return undefined;
  // Tenants cannot name containers, and replicas cannot share a name.
  if (owner !== undefined || replicaCountOf(service) > 1)
    return `The proxies cannot reach container ${generated}, because its name ${fault}. Choose a shorter \`--name\`, or rename service ${name}.`;
  const digest = createHash('sha256').update(generated).digest('hex').slice(0, 8);
  service.container_name = `${generated.replace(/[^\w-]/g, '-').slice(0, 52)}-${digest}-1`;
  return undefined;
}
