import { CLUSTER_NETWORK } from '../../../access/people.ts';
import { nodePorts, reservedPortOwner } from '../../../lib/node-ports.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ProjectModel, ProjectService } from '../../compose/model.ts';
import type { SettingsContext } from '../context.ts';
import { joinedText, startedServices } from './services.ts';

/** The usual names of the network that a host's reverse proxy shares with its apps. */
const PROXY_NETWORK =
  /^(traefik|caddy|nginx|npm|swag|dokploy|coolify|proxy|reverse[-_]?proxy|nginx[-_]?proxy([-_]?manager)?|web(proxy)?|ingress)([-_]?(default|net|network|proxy|public|tier|web))?$/i;

/** Moves a service to the app's default network. */
export function joinDefaultNetwork(model: ProjectModel, service: ProjectService, project: string): void {
  delete service.network_mode;
  service.networks = { default: null };
  model.networks = { default: { name: `${project}_default` }, ...model.networks };
}

/** Replaces Docker's default bridge, whose containers cannot join another network in compose. */
export function replaceBridgeMode(model: ProjectModel, project: string): void {
  for (const service of Object.values(model.services)) {
    const { network_mode: mode, networks } = service;
    const isImplicit = (mode === undefined || mode === null) && !networks;
    if (mode === 'bridge' || mode === 'default' || isImplicit) joinDefaultNetwork(model, service, project);
  }
}

/**
 * Gives the app's networks names that no other instance has. The external network of another
 * reverse proxy becomes one of them, unless a service links to a container outside the app.
 */
export function privatizeNetworks(model: ProjectModel, project: string): void {
  const hasExternalLinks = Object.values(model.services).some(({ external_links: links }) => links?.length);
  const networks = model.networks ?? {};
  for (const [key, network] of Object.entries(networks)) {
    const declaredName = network?.name ?? key;
    const name = `${project}_${key}`;
    if (declaredName === name) continue;
    if (network?.name === CLUSTER_NETWORK) networks[key] = { name: CLUSTER_NETWORK, external: true };
    else if (!network?.external) networks[key] = { ...network, name };
    else if (PROXY_NETWORK.test(declaredName) && !hasExternalLinks) networks[key] = { name };
    if (networks[key]?.name !== name) continue;
    for (const service of Object.values(model.services)) renameProxyNetwork(service, declaredName, name);
  }
}

/** Updates the settings in which a bundled Traefik or Caddy has the Docker name of a network. */
function renameProxyNetwork(
  { labels, environment, command }: ProjectService,
  from: string,
  to: string,
): void {
  for (const key of ['traefik.docker.network', 'caddy_ingress_network'])
    if (labels?.[key] === from) labels[key] = to;
  for (const key of ['TRAEFIK_PROVIDERS_DOCKER_NETWORK', 'CADDY_INGRESS_NETWORKS'])
    if (environment?.[key] === from) environment[key] = to;
  if (!Array.isArray(command)) return;
  const index = command.indexOf(`--providers.docker.network=${from}`);
  if (index >= 0) command[index] = `--providers.docker.network=${to}`;
}

/** Returns why a domain cannot lead to these ports of the node, or undefined if it can. */
function findHostPortObstacle(
  ports: readonly number[],
  { owner, settings }: SettingsContext,
): { reason: string; fix: string } | undefined {
  if (owner !== undefined)
    return { reason: "a tenant's app cannot use the node's network", fix: 'Remove `network_mode`.' };
  const taken = ports.find((port) => nodePorts.has(port) || reservedPortOwner(port) !== undefined);
  if (taken !== undefined)
    return {
      reason: `covey uses its port ${taken} on every node`,
      fix: "If it needs the node's network, let it listen on another port.",
    };
  if (settings.keeps_host_network) return undefined;
  return {
    reason: 'its settings are from an earlier version of covey',
    fix: "If it needs the node's network, run `covey up` once all nodes are upgraded. If a site is private, remove the app's domains and add them again instead. Either way, its port then opens on the master without site protection.",
  };
}

/**
 * Prepares a service with a `network_mode` to receive requests from Caddy on these ports. It stays on
 * the host network if it can, and otherwise leaves it. Returns a problem if neither is possible.
 */
export function prepareNetworkMode(
  model: ProjectModel,
  { name, ports }: { name: string; ports: readonly number[] },
  context: SettingsContext,
): { problem?: string; warning?: Problem } {
  const service = model.services[name];
  if (!service?.network_mode) return {};
  const refusal = `A domain cannot lead to service ${name}, because it has \`network_mode: ${service.network_mode}\``;
  if (service.network_mode !== 'host')
    return {
      problem: `${refusal}. Remove that key, and let the service reach the others by their service names.`,
    };
  const obstacle = findHostPortObstacle(ports, context);
  if (obstacle === undefined) return {};
  const { reason, fix } = obstacle;
  const hostServices = startedServices(model).filter(([, each]) => each.network_mode === 'host');
  const usesLoopback = /\blocalhost\b|\b127\.0\.0\.1\b/.test(
    joinedText([service.environment, service.command]),
  );
  if (hostServices.length > 1 || usesLoopback) return { problem: `${refusal}, and ${reason}. ${fix}` };
  joinDefaultNetwork(model, service, context.project);
  const message = `Service ${name} runs without \`network_mode: host\`, because a domain leads to it and ${reason}. It cannot discover devices on the node's network, and only its \`ports\` are open.`;
  return { warning: createWarning('host-network', { subject: name, message, fix }) };
}
