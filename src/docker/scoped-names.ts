import type { ProjectModel, ProjectService } from '../app/compose/model.ts';
import { nameScopeOf } from '../app/identity.ts';

/**
 * On a shared network, Docker resolves a service name to the containers of every app that has such
 * a service. A pinned release therefore adds the scoped alias `api.PROJECT`, and links `api` to it
 * in each of its services, because Docker checks a container's links first. Names that the app does
 * not have, or that belong to services that it does not start, still resolve to other apps.
 */

type Services = Readonly<Record<string, ProjectService>>;

export const scopedName = (project: string, name: string) => `${name.toLowerCase()}${nameScopeOf(project)}`;

/** Earlier versions used the bare project as the suffix of every scoped name. */
const suffixesOf = (project: string): string[] => [nameScopeOf(project), `.${project}`];

/** Whether an alias, or the part of a link before the colon, is a scoped name of the project. */
export const isScoped = (project: string, text: string) =>
  suffixesOf(project).some((suffix) => text.split(':', 1)[0]?.endsWith(suffix));

/** Returns the names that a service has on every network, and its aliases on one network. */
function namesOf(
  service: string,
  { container_name: container }: ProjectService,
  aliases: readonly string[] = [],
) {
  return [...new Set([service, ...(container ? [container] : []), ...aliases])];
}

/**
 * Adds the aliases and links by which the services resolve each other within their own app.
 * @param inactive the services whose profile is not enabled
 */
export function withScopedNames(services: Services, project: string, inactive: readonly string[]): Services {
  const started = Object.entries(services).filter(
    ([name, { scale, deploy }]) => !inactive.includes(name) && (scale ?? deploy?.replicas) !== 0,
  );
  const names = started.flatMap(([name, service]) =>
    Object.values(service.networks ?? {}).flatMap((each) => namesOf(name, service, each?.aliases ?? [])),
  );
  // Docker's DNS ignores case, but links do not. Most programs look names up in lower case.
  const linkNames = [...new Set(names.flatMap((name) => [name, name.toLowerCase()]))].sort();
  const entries = Object.entries(services).map(([name, service]) => {
    const { networks, links, external_links: external } = service;
    if (!networks || Object.keys(networks).length === 0) return [name, service];
    const linked = [...(links ?? []), ...(external ?? [])].map((link) => link.split(':').at(-1));
    const added = linkNames.filter((each) => !linked.includes(each));
    const attachments = Object.entries(networks).map(([network, each]) => {
      const aliases = each?.aliases ?? [];
      const scoped = namesOf(name, service, aliases).map((alias) => scopedName(project, alias));
      return [network, { ...each, aliases: [...aliases, ...new Set(scoped)] }];
    });
    return [
      name,
      {
        ...service,
        networks: Object.fromEntries(attachments),
        external_links: [...(external ?? []), ...added.map((each) => `${scopedName(project, each)}:${each}`)],
      },
    ];
  });
  return Object.fromEntries(entries);
}

/** Retains the links of running containers, because compose would otherwise recreate them. */
export function withContainerLinks(
  model: ProjectModel,
  containers: readonly { service: string; links: readonly string[] }[],
): ProjectModel {
  const services = Object.entries(model.services).map(([name, service]) => {
    const container = containers.find((each) => each.service === name);
    if (container === undefined || !service.external_links) return [name, service];
    const isDeclared = (link: string) => !isScoped(`${model.name}`, link);
    const links = container.links.filter((link) => !isDeclared(link));
    return [name, { ...service, external_links: [...service.external_links.filter(isDeclared), ...links] }];
  });
  return { ...model, services: Object.fromEntries(services) };
}

/** Returns `SERVICE/NETWORK` for each attachment that is `{}` and not null. Compose prints both. */
export function emptyNetworkAttachments(services: Services): string[] {
  return Object.entries(services).flatMap(([name, { networks }]) =>
    Object.entries(networks ?? {}).flatMap(([network, each]) =>
      each && Object.keys(each).length === 0 ? [`${name}/${network}`] : [],
    ),
  );
}

/**
 * Reverses `withScopedNames` for one service.
 * @param empty the result of `emptyNetworkAttachments` for the original model
 */
export function withoutScopedNames(
  name: string,
  service: ProjectService,
  { project, empty }: { project: string; empty: readonly string[] },
): ProjectService {
  const { networks, external_links: external, ...rest } = service;
  const links = external?.filter((link) => !isScoped(project, link));
  const attachments = Object.entries(networks ?? {}).map(([network, each]) => {
    if (!each?.aliases?.some((alias) => isScoped(project, alias))) return [network, each];
    const { aliases, ...settings } = each;
    const declaredAliases = aliases.filter((alias) => !isScoped(project, alias));
    const original = { ...settings, ...(declaredAliases.length > 0 && { aliases: declaredAliases }) };
    const wasNull = Object.keys(original).length === 0 && !empty.includes(`${name}/${network}`);
    return [network, wasNull ? null : original];
  });
  return {
    ...rest,
    ...(networks && { networks: Object.fromEntries(attachments) }),
    ...(links && links.length > 0 && { external_links: links }),
  };
}

interface NamedContainer {
  project: string;
  service: string;
  oneOff: boolean;
  workingDir: string;
  /** Network -> the container's aliases on it. */
  aliases: Readonly<Record<string, readonly string[]>>;
}

/**
 * Finds service names that may resolve to another project's container on a shared network. This
 * affects containers of releases that were deployed before covey added the links.
 */
export function findAmbiguousServiceNames(
  containers: readonly NamedContainer[],
): { workingDir: string; name: string; other: string }[] {
  /** Project -> name -> service. */
  const servicesByProject = new Map<string, Map<string, string>>();
  /** `NETWORK/NAME` -> projects. */
  const projectsByName = new Map<string, Set<string>>();
  for (const { project, service, aliases } of containers) {
    const names = servicesByProject.get(project) ?? new Map<string, string>();
    servicesByProject.set(project, names.set(service, service));
    for (const [network, all] of Object.entries(aliases))
      for (const name of all) {
        names.set(name, service);
        const key = `${network}/${name}`;
        projectsByName.set(key, (projectsByName.get(key) ?? new Set()).add(project));
      }
  }
  // A one-off container has the links of its service, but none of its aliases.
  const services = containers.filter(({ oneOff }) => !oneOff);
  return services.flatMap(({ project, service, workingDir, aliases }) => {
    const scoped = suffixesOf(project).map((suffix) => `${service.toLowerCase()}${suffix}`);
    const networks = Object.keys(aliases).filter(
      (network) => project !== '' && !aliases[network]?.some((alias) => scoped.includes(alias)),
    );
    const names = [...(servicesByProject.get(project) ?? [])].flatMap(([name, owner]) =>
      owner === service ? [] : [name],
    );
    return networks.flatMap((network) =>
      names.flatMap((name) =>
        [...(projectsByName.get(`${network}/${name}`) ?? [])]
          .filter((other) => other !== project)
          .map((other) => ({ workingDir, name, other })),
      ),
    );
  });
}
