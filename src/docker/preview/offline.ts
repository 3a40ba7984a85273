// An offline preview has no outbound network. All its networks are internal ones that covey creates.
import { tenantNetworkOf } from '../../access/people.ts';
import type { ProjectModel, ProjectService } from '../../app/compose/model.ts';
import { allowedHostEntriesOf, allowedHostsOf } from '../../app/definition/allowed-hosts.ts';
import { isClusterNetwork } from '../../app/proxy-networks.ts';
import {
  NO_EXTERNAL_DNS,
  OFFLINE_KEY,
  type OfflineProject,
  offlineNetworkDefinition,
  offlineProjectOf,
  relayLinks,
} from '../offline/model.ts';

/** The key of the network that replaces all of the app's own. */
const NETWORK_KEY = 'covey-offline';

export const isOfflinePreviewNetwork = (network: string): boolean => network.endsWith(`_${NETWORK_KEY}`);

/** Stands for the tenant in the name of the network on which Caddy reaches the preview. */
export const offlineNetworkOwner = (project: string): string => `_offline-${project}`;

export const isOfflineProxyNetwork = (network: string): boolean =>
  network.startsWith(tenantNetworkOf(offlineNetworkOwner('')));

const hasOwnNetwork = ({ network_mode: mode }: ProjectService): boolean => !mode;

/**
 * Moves all services of a preview's model to one internal network. Those on the shared network stay on
 * it too, until pinning replaces it.
 */
export function withOneInternalNetwork(model: ProjectModel, project: string): ProjectModel {
  const shared = <T>(networks: Record<string, T> | null | undefined) =>
    Object.fromEntries(Object.entries(networks ?? {}).filter(([key]) => isClusterNetwork(model, key)));
  const services = Object.entries(model.services).map(([name, declared]) => {
    const { dns: _, ...service } = declared;
    if (!hasOwnNetwork(service)) return [name, service];
    const aliases = [
      ...new Set(Object.values(service.networks ?? {}).flatMap((each) => each?.aliases ?? [])),
    ];
    const networks = { ...shared(service.networks), [NETWORK_KEY]: aliases.length > 0 ? { aliases } : null };
    return [name, { ...service, networks }];
  });
  const entries = allowedHostEntriesOf(model);
  // The label makes a change of the hosts replace all containers, which have links to the relays.
  const labels = entries.length > 0 && { labels: { 'allowed-hosts': entries.join(' ') } };
  return {
    ...model,
    services: Object.fromEntries(services),
    networks: {
      ...shared(model.networks),
      [NETWORK_KEY]: { name: `${project}_${NETWORK_KEY}`, internal: true, ...labels },
    },
  };
}

/** Adds the settings that the tenant policy would reject to the pinned model of an offline preview. */
export function withOfflineSettings(pinned: ProjectModel): ProjectModel {
  const model = structuredClone(pinned);
  const network = `${model.name}_${NETWORK_KEY}`;
  const offline: OfflineProject = { key: NETWORK_KEY, network, hosts: allowedHostsOf(model) };
  for (const service of Object.values(model.services).filter(hasOwnNetwork))
    Object.assign(service, NO_EXTERNAL_DNS, {
      external_links: [...(service.external_links ?? []), ...relayLinks(offline)],
    });
  const definition = { ...model.networks?.[NETWORK_KEY], ...offlineNetworkDefinition(network) };
  return { ...model, networks: { ...model.networks, [NETWORK_KEY]: definition }, [OFFLINE_KEY]: offline };
}

/** Reverses `withOfflineSettings` in place. Other models are unchanged. */
export function removeOfflineSettings(model: ProjectModel): void {
  const offline = offlineProjectOf(model);
  if (offline === undefined) return;
  const links = relayLinks(offline);
  for (const service of Object.values(model.services)) {
    delete service.dns;
    service.external_links &&= service.external_links.filter((link) => !links.includes(link));
  }
  delete model.networks?.[NETWORK_KEY]?.driver_opts;
  delete model[OFFLINE_KEY];
}
