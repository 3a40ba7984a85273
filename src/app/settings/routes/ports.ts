import { nodePorts, reservedPortOwner } from '../../../lib/node-ports.ts';
import type { Problem } from '../../../lib/problem.ts';
import { createWarning } from '../../../lib/warnings.ts';
import type { ServiceHaproxy } from '../../../render/haproxy/sections.ts';
import {
  type ProjectModel,
  type ProjectPort,
  type ProjectService,
  serviceLabelsOf,
} from '../../compose/model.ts';
import type { ServiceRoutes } from '../../definition/service-routes.ts';
import type { SummaryPort } from '../summary.ts';
import { isStartedService } from './services.ts';
import type { ResolvedSite } from './sites.ts';
import { containerPortOf, hostPortOf, isTcpPort, tlsTwinOf } from './web-ports.ts';

/** Each port has its own sections in HAProxy on every node, so longer ranges stay on the master. */
const MAX_PROXIED_RANGE = 20;

const SSH_PORT = 22;

export interface PortOptions {
  sites: readonly ResolvedSite[];
  /** True if the app has a domain, even one without an upstream yet, or a hand-written site. */
  hasDomain: boolean;
  unpublished: readonly number[];
  isTenant: boolean;
}

/** A node port that HAProxy forwards to a container. */
export interface ProxiedPort {
  service: string;
  published: number;
  target: number;
}

export interface PortPlan {
  ports: SummaryPort[];
  proxied: ProxiedPort[];
  problems: string[];
  warnings: Problem[];
}

/** Consecutive ports of one service. Compose expands a range into single ports. */
interface PortRange {
  service: string;
  first: ProjectPort;
  ports: ProjectPort[];
  reach: SummaryPort['reach'];
}

/** Decides how each published port is reached, and leaves only Docker's ports in the model. */
export function routePorts(model: ProjectModel, options: PortOptions): PortPlan {
  const plan: PortPlan = { ports: [], proxied: [], problems: [], warnings: [] };
  for (const [name, service] of Object.entries(model.services)) {
    const ranges = rangesOf(name, service, options);
    if (isStartedService(service)) {
      plan.problems.push(...reservedPortProblems(name, service, options));
      plan.warnings.push(...closedSitePortWarnings(name, service, options));
      for (const range of ranges) addRange(plan, range, service);
    }
    // covey never starts an inactive service, but the tenant policy applies to it.
    const isPublished = (range: PortRange) =>
      isStartedService(service)
        ? isPublishedByDocker(range, service)
        : !options.isTenant && range.reach !== 'closed';
    const remaining = ranges.filter(isPublished).flatMap(({ ports }) => ports);
    if (remaining.length > 0) service.ports = remaining;
    else delete service.ports;
  }
  return { ...plan, problems: [...new Set(plan.problems)] };
}

/** Returns the name of the HAPROXY entry for a node port. It is unique in the cluster. */
const proxiedPortName = (project: string, published: number): string => `${project}-port-${published}`;

type GeneratedPorts = NonNullable<ServiceRoutes['ports']>;

/** Returns the routes for the ports of one service. */
export function generatePortRoutes(project: string, proxied: readonly ProxiedPort[]): ServiceRoutes {
  const ports = proxied.map(({ published, target }) => ({
    entry: proxiedPortName(project, published),
    published,
    target,
  }));
  return { HAPROXY: JSON.stringify(haproxyOfPorts(ports), undefined, 1), ports };
}

export const haproxyOfPorts = (ports: GeneratedPorts): ServiceHaproxy =>
  Object.fromEntries(
    ports.map(({ entry, published, target }) => [
      entry,
      {
        frontend: { mode: 'tcp', bind: [`*:${published}`] },
        backends: [{ name: entry, port: target, peer_port: published }],
      },
    ]),
  );

/** Returns the ports that Docker publishes for a service of the model that runs. */
export function publishedRangesOf(service: ProjectService) {
  const ranges: Pick<PortRange, 'first' | 'ports'>[] = [];
  for (const port of service.ports ?? []) {
    const range = ranges.findLast((each) => continues(each, port));
    if (range) range.ports.push(port);
    else ranges.push({ first: port, ports: [port] });
  }
  return ranges.map(({ first, ports }) => ({
    protocol: first.protocol ?? 'tcp',
    published: hostPortOf(first) ?? 0,
    target: containerPortOf(first),
    count: ports.length,
    reach: isLoopback(first) ? ('loopback' as const) : dockerReachOf(service),
  }));
}

const dockerReachOf = (service: ProjectService): 'every-node' | 'master' =>
  serviceLabelsOf(service)['covey.nodes']?.trim() === 'all' ? 'every-node' : 'master';

const addressOf = ({ host_ip: address }: ProjectPort): string => (address ?? '').replace(/^\[|\]$/g, '');
const isLoopback = (port: ProjectPort): boolean => /^(127\.|::1$)/.test(addressOf(port));
const isSitePort = (port: ProjectPort): boolean => [80, 443].includes(hostPortOf(port) ?? 0);

/** Each node publishes the ports of a service that runs on several nodes. */
const isMultiNode = ({ labels }: ProjectService): boolean => labels?.['covey.nodes'] !== undefined;

const isPublishedByDocker = ({ reach }: PortRange, service: ProjectService): boolean =>
  reach === 'master' || reach === 'loopback' || (reach === 'every-node' && isMultiNode(service));

/** Returns the program that has a port on every node, unless the port is 80 or 443. */
function nodeOwnerOf(port: ProjectPort): string | undefined {
  const number = hostPortOf(port) ?? 0;
  if (isSitePort(port)) return undefined;
  if (!isTcpPort(port)) return [7753, 8301, 8302, 8600].includes(number) ? nodePorts.get(number) : undefined;
  return number === SSH_PORT ? 'SSH' : reservedPortOwner(number)?.replace(/^https?-in.*/, 'HAProxy');
}

function isBehindDomain(
  name: string,
  service: ProjectService,
  port: ProjectPort,
  sites: readonly ResolvedSite[],
): boolean {
  // HTTP/3 uses the HTTPS port over UDP.
  if (!isTcpPort(port) && hostPortOf(port) !== 443) return false;
  return sites.some(
    (site) => site.via === name && [site.port, tlsTwinOf(service, site.port)].includes(containerPortOf(port)),
  );
}

function reachOf(
  name: string,
  service: ProjectService,
  port: ProjectPort,
  { sites, unpublished, isTenant }: PortOptions,
): SummaryPort['reach'] {
  const number = hostPortOf(port);
  if (isBehindDomain(name, service, port, sites)) return 'site';
  if (number === undefined || unpublished.includes(number) || nodeOwnerOf(port)) return 'closed';
  const isAlsoTcp = service.ports?.some((each) => isTcpPort(each) && hostPortOf(each) === number);
  if (isSitePort(port) && isAlsoTcp) return 'closed';
  // A tenant has no access to the node's loopback interface.
  if (isLoopback(port)) return isTenant ? 'closed' : 'loopback';
  if (isMultiNode(service)) return dockerReachOf(service);
  const isOnAllAddresses = ['', '0.0.0.0'].includes(addressOf(port));
  return isTcpPort(port) && isOnAllAddresses && !service.network_mode ? 'every-node' : 'master';
}

function rangesOf(name: string, service: ProjectService, options: PortOptions): PortRange[] {
  const ranges: PortRange[] = [];
  const declared = service.ports ?? [];
  for (const port of declared) {
    const reach = reachOf(name, service, port, options);
    // HAProxy listens on IPv6 as well, so it replaces both mappings of a dual-stack port.
    const isReplaced =
      addressOf(port) === '::' &&
      !isMultiNode(service) &&
      declared.some(
        (each) =>
          each.published === port.published &&
          each.protocol === port.protocol &&
          reachOf(name, service, each, options) === 'every-node',
      );
    if (isReplaced) continue;
    const range = ranges.findLast((each) => each.reach === reach && continues(each, port));
    if (range) range.ports.push(port);
    else ranges.push({ service: name, first: port, ports: [port], reach });
  }
  const isTooLong = ({ reach, ports }: PortRange) =>
    reach === 'every-node' && ports.length > MAX_PROXIED_RANGE && !isMultiNode(service);
  return ranges.map((range) => (isTooLong(range) ? { ...range, reach: 'master' } : range));
}

function continues(
  { first, ports: { length } }: Pick<PortRange, 'first' | 'ports'>,
  port: ProjectPort,
): boolean {
  const start = hostPortOf(first);
  return (
    containerPortOf(port) === containerPortOf(first) + length &&
    hostPortOf(port) === (start === undefined ? undefined : start + length) &&
    isTcpPort(port) === isTcpPort(first) &&
    addressOf(port) === addressOf(first)
  );
}

function addRange(plan: PortPlan, range: PortRange, service: ProjectService): void {
  const { service: name, first, ports, reach } = range;
  const span = (from: number) => (ports.length === 1 ? `${from}` : `${from}-${from + ports.length - 1}`);
  const start = hostPortOf(first);
  const published = start === undefined ? '' : span(start);
  const protocol = first.protocol ?? 'tcp';
  plan.ports.push({ service: name, published, target: span(containerPortOf(first)), protocol, reach });
  const subject = `${name}:${published}/${protocol}`;
  if (reach === 'master' && !isMultiNode(service))
    plan.warnings.push(
      createWarning('port-on-master', {
        subject,
        message: `Port ${published}/${protocol} of service ${name} is open only on the master, because ${whyOnMaster(range, service)}.`,
        fix: 'Point its clients at the master, and again after a move or a failover.',
      }),
    );
  if (reach !== 'every-node') return;
  if (!isMultiNode(service)) for (const port of ports) addProxiedPort(plan, name, port);
}

function addProxiedPort(plan: PortPlan, service: string, port: ProjectPort): void {
  const published = hostPortOf(port) ?? 0;
  const other = plan.proxied.find((each) => each.published === published);
  if (other === undefined) plan.proxied.push({ service, published, target: containerPortOf(port) });
  else if (other.service !== service || other.target !== containerPortOf(port))
    plan.problems.push(
      `Port ${published} is published for both ${other.service}:${other.target} and ${service}:${port.target}. Change one of them, or close both with \`--unpublish ${published}\`.`,
    );
}

function whyOnMaster({ first }: PortRange, { network_mode: mode }: ProjectService): string {
  if (!isTcpPort(first)) return 'the other nodes forward only TCP';
  if (mode) return `the service has \`network_mode: ${mode}\``;
  if (!['', '0.0.0.0'].includes(addressOf(first))) return `it is bound to the address ${addressOf(first)}`;
  return `the other nodes forward ranges of at most ${MAX_PROXIED_RANGE} ports`;
}

/** Returns the ports that the user expects to be open, because no domain or setting closes them. */
const expectedPorts = (name: string, service: ProjectService, { sites, unpublished }: PortOptions) =>
  (service.ports ?? []).filter(
    (port) => !isBehindDomain(name, service, port, sites) && !unpublished.includes(hostPortOf(port) ?? 0),
  );

function describeSitePorts(name: string, service: ProjectService, options: PortOptions): string | undefined {
  const ports = expectedPorts(name, service, options).filter((port) => isTcpPort(port) && isSitePort(port));
  const numbers = [...new Set(ports.map(hostPortOf))];
  if (numbers.length === 0) return undefined;
  return `Service ${name} publishes ${numbers.length === 1 ? 'port' : 'ports'} ${numbers.join(' and ')}, which covey's proxy uses on every node`;
}

function reservedPortProblems(name: string, service: ProjectService, options: PortOptions): string[] {
  const problems = expectedPorts(name, service, options).flatMap((port) => {
    const owner = nodeOwnerOf(port);
    if (owner === undefined) return [];
    return `Service ${name} publishes port ${hostPortOf(port)}, which ${owner} uses on every node. Publish another port, or close it with \`--unpublish ${hostPortOf(port)}\`.`;
  });
  const conflict = options.hasDomain ? undefined : describeSitePorts(name, service, options);
  return conflict
    ? [`${conflict}. To serve it through that proxy, add \`--domain HOST\`.`, ...problems]
    : problems;
}

function closedSitePortWarnings(name: string, service: ProjectService, options: PortOptions): Problem[] {
  const isServed = options.sites.some(({ via }) => via === name);
  const conflict = describeSitePorts(name, service, options);
  if (conflict === undefined || options.sites.length === 0 || isServed) return [];
  return [
    createWarning('service-unreachable', {
      subject: name,
      message: `${conflict}. No domain leads to the service, so it receives no requests.`,
      fix: `If it should, add \`--domain HOST=${name}\`.`,
    }),
  ];
}
