// The host names under which the proxies can resolve the containers on an app's own proxy network.
import { CLUSTER_NETWORK, isAppNetwork } from '../access/people.ts';
import { additionalNodes } from './definition/balanced.ts';
import { routesOf } from './entrances/record-routes.ts';
import { nameScopeOf, projectOf } from './identity.ts';
import type { NamedRecord } from './record.ts';

/** Docker, and the peer for HAProxy, resolve `NAME.NETWORK` on that network only. */
export const SHARED_NAME_SUFFIX = `.${CLUSTER_NETWORK}`;

/** Whether a host has the form `NAME.NETWORK` with an app's proxy network. */
export const namesAppNetwork = (host: string): boolean => host.split('.').slice(1).some(isAppNetwork);

/** Whether the proxies can resolve `host` on the proxy network of this app. */
export function isPrivateNameOf({ name, record }: NamedRecord, host: string): boolean {
  const project = projectOf(name);
  const { sites, ports, hostnames = [] } = routesOf(record);
  return (
    Object.values(record.ct).some((container) => container.toLowerCase() === host) ||
    (host.startsWith(`${project}-`) && /^[^.]+-\d+$/.test(host)) ||
    hostnames.includes(host) ||
    host.endsWith(nameScopeOf(project)) ||
    [...sites, ...ports].some(({ service }) => service.toLowerCase() === host)
  );
}

/** Returns the apps among `apps` that have a proxy network of their own on the node. */
export const privateAppsOn = (node: string, apps: readonly NamedRecord[]): NamedRecord[] =>
  apps.filter(
    ({ record }) =>
      record.settings?.own_proxy_network && [record.master, ...additionalNodes(record)].includes(node),
  );
