import { CLUSTER_NETWORK } from '../../access/people.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import { upstreamHostsIn } from '../../render/caddyfile/site-traits.ts';
import type { ProjectModel, ProjectService } from '../compose/model.ts';
import { isOnClusterNetwork, isOnProxyNetwork } from '../proxy-networks.ts';
import type { ReleaseVolume } from '../release.ts';
import { type CoveyExtension, declaredSettingKeys } from '../settings/extension.ts';
import { resemblesCoveyDriver, serviceReplicas } from './compose.ts';
import { isProxyPort, type PublishedPort } from './host-needs.ts';
import { hostSitePortsOf } from './service-routes.ts';

/** Warnings about compose files that are valid, but unlikely to work as their author expects. */

export const isDockerSocket = (path: string | null | undefined): boolean =>
  /\/docker\.sock$/.test(path ?? '');

const runningServices = ({ services }: ProjectModel): [string, ProjectService][] =>
  Object.entries(services).filter(([, service]) => serviceReplicas(service) > 0);

/** Warns about services that have access to the node itself. */
export function nodeAccessWarnings(config: ProjectModel): Problem[] {
  return runningServices(config).flatMap(([name, service]) => {
    const socket = createWarning('docker-socket', {
      subject: name,
      message: `Service ${name} mounts the Docker socket, so it controls all containers on its node, including those of other apps.`,
      fix: 'Remove the mount, unless you trust the image with root access to the node.',
    });
    const hostNetwork = createWarning('host-network', {
      subject: name,
      message: `Service ${name} uses the node's network, where ports 80 and 443 belong to covey's HAProxy. Its other ports are open only on the master, and \`ports\` has no effect.`,
      fix: 'To serve it through every node, use `covey up --domain HOST=SERVICE:PORT`.',
    });
    const sitePorts = hostSitePortsOf(config, name).map((port) =>
      createWarning('host-network', {
        subject: `${name}:${port}`,
        message: `Service ${name} uses the node's network, so clients can also reach its port ${port} directly, without the domain's TLS and protection.`,
        fix: 'To close the port, run `covey cluster firewall --apply`.',
      }),
    );
    // The members of a service on several nodes use the nodes' network by design.
    const isOnHost = service.network_mode === 'host' && service.labels?.['covey.nodes'] === undefined;
    return [
      ...(service.volumes?.some(({ source }) => isDockerSocket(source)) ? [socket] : []),
      ...sitePorts,
      ...(isOnHost && sitePorts.length === 0 ? [hostNetwork] : []),
    ];
  });
}

/** Warns about a service that left its default network for the proxies' and lost its dependencies. */
export function cutOffDependencyWarnings(config: ProjectModel): Problem[] {
  return runningServices(config).flatMap(([name, service]) => {
    const networks = Object.keys(service.networks ?? {});
    if (networks.length !== 1 || !isOnClusterNetwork(config, service)) return [];
    return Object.entries(service.depends_on ?? {}).flatMap(([other, dependency]) => {
      const others = Object.keys(config.services[other]?.networks ?? {});
      const isTask = Object(dependency).condition === 'service_completed_successfully';
      if (isTask || others.length === 0 || others.some((key) => networks.includes(key))) return [];
      return createWarning('service-unreachable', {
        subject: `${name}:${other}`,
        message: `Service ${name} depends on ${other}, but shares no network with it, so it cannot connect to ${other}.`,
        fix: `Give ${name} \`networks: [${others[0]}, ${networks[0]}]\`.`,
      });
    });
  });
}

/** Warns about services to which a CADDYFILE sends requests, although Caddy cannot reach them. */
export function unreachableUpstreamWarnings(
  config: ProjectModel,
  { caddyfile, containers }: { caddyfile: string; containers: Readonly<Record<string, string>> },
): Problem[] {
  return runningServices(config).flatMap(([name, service]) => {
    if (isOnProxyNetwork(config, service)) return [];
    if (upstreamHostsIn(caddyfile, [name, containers[name] ?? name]).length === 0) return [];
    return createWarning('service-unreachable', {
      subject: name,
      message: `A CADDYFILE sends requests to service ${name}, but Caddy cannot reach it, because it is not on the network ${CLUSTER_NETWORK}.`,
      fix: `Add the external network ${CLUSTER_NETWORK} to its \`networks\`, or deploy with \`covey up\`, which does that.`,
    });
  });
}

/** Warns about volumes that seem to be meant for covey's driver, but have another. */
export function unintendedDriverWarnings(volumes: readonly ReleaseVolume[], coveyDriver: string): Problem[] {
  return volumes.flatMap(({ short, full: volume, driver, labels }) => {
    if (driver === coveyDriver) return [];
    if (resemblesCoveyDriver(driver))
      return createWarning('volume-driver-unknown', {
        volume,
        message: `Volume ${short} has the driver ${driver}, which is not the name of covey's driver.`,
        fix: `To replicate the volume, use exactly \`driver: ${coveyDriver}\`.`,
      });
    const ignored = ['covey.replicate', 'covey.snapshot', 'covey.retention'].filter(
      (label) => label in labels && labels[label]?.trim().toLowerCase() !== 'off',
    );
    if (ignored.length === 0) return [];
    return createWarning('volume-label-ignored', {
      volume,
      message: `The schedule of volume ${short} (${ignored.map((label) => `\`${label}\``).join(', ')}) has no effect with the driver ${driver}.`,
      fix: `Add \`driver: ${coveyDriver}\`, or deploy with \`covey up\`, which replicates every volume.`,
    });
  });
}

/** Warns about an app without settings to which the proxies send no requests. */
export function unroutedAppWarnings(ports: readonly PublishedPort[]): Problem[] {
  const open = ports.filter((port) => !/^(127\.|::1$)/.test(port.address) && !isProxyPort(port));
  const fix = 'To serve it through every node, use `covey up --domain HOST`.';
  // The problem with that port has the same advice.
  if (open.length === 0 && ports.some(isProxyPort)) return [];
  if (open.length === 0) {
    const message =
      'No service has a `CADDYFILE` or `HAPROXY` variable, so the proxies send no requests to the app.';
    return [createWarning('no-routes', { message, fix })];
  }
  return [...Map.groupBy(open, ({ service }) => service)].map(([service, own]) => {
    const numbers = [...new Set(own.map(({ from }) => from))];
    const list = numbers.length > 10 ? `${numbers.slice(0, 10).join(', ')} and more` : numbers.join(', ');
    const subject =
      numbers.length === 1
        ? `Port ${list} of service ${service} is`
        : `Ports ${list} of service ${service} are`;
    return createWarning('port-on-master', {
      subject: service,
      message: `${subject} open only on the master, and no domain leads to the service.`,
      fix,
    });
  });
}

/** Warns about the keys of `x-covey` that an app without settings ignores. */
export function unusedSettingWarnings(extension: CoveyExtension): Problem[] {
  const keys = declaredSettingKeys(extension);
  if (keys.length === 0) return [];
  return [
    createWarning('setting-unused', {
      subject: 'x-covey',
      message: `Only \`covey up\` applies these keys of \`x-covey\`: ${keys.map((key) => `\`${key}\``).join(', ')}.`,
      fix: 'Deploy a new app with `covey up`, or convert an existing one with `covey app adopt APP`.',
    }),
  ];
}
