// The networks of a compose model on which the proxies reach its services. That is `cluster_default` if
// the project declares it, and otherwise the app's own proxy network, which its settings add.
import { appNetworkOf, CLUSTER_NETWORK, isAppNetwork } from '../access/people.ts';
import type { ProjectModel, ProjectService } from './compose/model.ts';

/** The key of the app's proxy network in the model, unless the project has a network with that key. */
const APP_NETWORK_KEY = 'covey-proxy';

const networkNameOf = ({ networks }: ProjectModel, key: string): string => networks?.[key]?.name ?? key;

export const isClusterNetwork = (model: ProjectModel, key: string): boolean =>
  networkNameOf(model, key) === CLUSTER_NETWORK;

export const isOnClusterNetwork = (model: ProjectModel, { networks }: ProjectService): boolean =>
  Object.keys(networks ?? {}).some((key) => isClusterNetwork(model, key));

export const isProxyNetwork = (model: ProjectModel, key: string): boolean =>
  isClusterNetwork(model, key) || isAppNetwork(networkNameOf(model, key));

/** Whether the proxies can reach the service. */
export const isOnProxyNetwork = (model: ProjectModel, { networks }: ProjectService): boolean =>
  Object.keys(networks ?? {}).some((key) => isProxyNetwork(model, key));

/** Connects a service to the proxies, in addition to its own networks, unless they can already reach it. */
export function joinProxyNetwork(
  model: ProjectModel,
  service: ProjectService,
  { project, settings }: { project: string; settings: { own_proxy_network?: boolean | undefined } },
): void {
  if (isOnProxyNetwork(model, service)) return;
  const [name, usualKey] = settings.own_proxy_network
    ? [appNetworkOf(project), APP_NETWORK_KEY]
    : [CLUSTER_NETWORK, CLUSTER_NETWORK];
  const declared = Object.keys(model.networks ?? {});
  const key =
    declared.find((each) => networkNameOf(model, each) === name) ??
    (declared.includes(usualKey) ? `covey_${usualKey}` : usualKey);
  model.networks = { ...model.networks, [key]: { name, external: true } };
  service.networks = { ...service.networks, [key]: null };
  delete service.network_mode;
}
