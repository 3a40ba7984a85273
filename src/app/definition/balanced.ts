import { z } from 'zod';
import { CoveyError } from '../../lib/errors.ts';
import { siteAddresses } from '../../render/caddyfile/address.ts';
import { readCaddyfile } from '../../render/caddyfile/app.ts';
import { isIdentifier } from '../../render/haproxy/line.ts';
import type { HaproxyPart } from '../../render/haproxy/sections.ts';
import { type ComposeConfig, type ComposeService, containerName } from './compose.ts';
import { upstreamsOf } from './sites.ts';

/** The label of a service that asks for several nodes: `all`, or their names with commas. */
const LABEL = 'covey.nodes';
const REPLICATE = 'covey.replicate';
/** The label of one of them whose members agree by majority, such as those of a database. */
const QUORUM = 'covey.quorum';
/** Of two neither may be lost. */
const FEWEST = 3;

const services = z.array(z.string());
/** Hosts of the sites of these services, in lower case. */
const hosts = z.array(z.string());

/** What goes with services that have data of their own on each node; absent where none has. */
const own = {
  /** Full names of their volumes: each node has its own. */
  volumes: z.array(z.string()).optional(),
  /** Those that have no site, and whose HAPROXY leads to all of the nodes. */
  ports: services.optional(),
  /** Those that go on as long as most of their members do. */
  quorum: services.optional(),
};

/** What a release asks for: the services that run on several nodes, all on the same ones. */
export const askedBalance = z.object({
  nodes: z.union([z.literal('all'), z.array(z.string())]),
  services,
  hosts,
  ...own,
});

/** What the record keeps of it: `nodes` are those that it was deployed to, the master first. */
export const balancedSchema = z.looseObject({ nodes: z.array(z.string()), services, hosts, ...own });

export type AskedBalance = z.output<typeof askedBalance>;
export type Balanced = z.output<typeof balancedSchema>;

/** Of a record, where it runs. */
interface Placed {
  master: string;
  balanced?: Balanced | null | undefined;
}

export function furtherNodes({ master, balanced }: Placed): string[] {
  return (balanced?.nodes ?? []).filter((node) => node !== master);
}

export function servicesOn(node: string, record: Placed): readonly string[] {
  return record.balanced && furtherNodes(record).includes(node) ? record.balanced.services : [];
}

/** The volumes that a node keeps whoever is the master: nobody else has what is in them. */
export const ownVolumesOn = (node: string, { balanced }: Pick<Placed, 'balanced'>): readonly string[] =>
  (balanced?.nodes.includes(node) && balanced.volumes) || [];

/** Where requests for all sites of the app may go to any of several nodes. */
export function isBalancedWhole({ balanced, domains }: Placed & { domains: readonly string[] }): boolean {
  if (!balanced || balanced.nodes.length < 2) return false;
  return domains.every((domain) => balanced.hosts.includes(domain.toLowerCase().replace(/:\d+$/, '')));
}

/** So many members of a service have to be well that decides by majority. */
export const majorityOf = (members: number): number => Math.floor(members / 2) + 1;

/** What the record keeps of it. A node that has only failed counts. @throws CoveyError `invalid` */
export function placeBalanced(
  asked: AskedBalance | null | undefined,
  master: string,
  members: readonly { name: string; state: string }[],
): Balanced | null {
  if (!asked) return null;
  const known = members.filter(({ state }) => state !== 'left').map(({ name }) => name);
  const wanted = asked.nodes === 'all' ? known.toSorted() : asked.nodes;
  const unknown = wanted.filter((node) => !known.includes(node));
  if (unknown.length > 0) {
    throw new CoveyError(
      'invalid',
      `The label \`covey.nodes\` lists nodes that are not in the cluster: ${unknown.join(', ')}.`,
      {
        hint: `Correct the compose file, commit, and deploy again. The cluster's nodes are ${known.join(', ')}.`,
      },
    );
  }
  const nodes = [...new Set([master, ...wanted])];
  if (asked.quorum && nodes.length < FEWEST) {
    throw new CoveyError(
      'invalid',
      `The label \`covey.quorum\` of ${asked.quorum.join(', ')} requires at least ${FEWEST} nodes, but the app would run only on ${nodes.join(' and ')}. With fewer members, losing one leaves no majority.`,
      { hint: 'List at least three nodes in `covey.nodes`, commit, and deploy again.' },
    );
  }
  return { ...asked, nodes };
}

/** One that the compose file declares. */
interface Volume {
  short: string;
  full: string;
  replicated: boolean;
}

interface Balancing {
  project: string;
  /** Each service's CADDYFILE, `$CONTAINER` replaced. */
  sites: ReadonlyMap<string, string>;
  /** Each service's HAPROXY. */
  ports: ReadonlyMap<string, HaproxyPart>;
  /** Those that nobody else gives the app. */
  volumes: readonly Volume[];
}

/** Which services ask to run on several nodes, or what is wrong with that, one line each. */
export function balancedOf(
  config: ComposeConfig,
  about: Balancing,
): { balanced: AskedBalance | null; problems: string[] } {
  const asking = Object.entries(config.services).flatMap(([name, { labels }]) => {
    const label = labels?.[LABEL];
    return label === undefined || label === null ? [] : [{ name, nodes: nodesIn(String(label)) }];
  });
  const [first] = asking;
  const names = asking.map(({ name }) => name);
  const { deciding, problems } = decidingOf(config, names);
  if (first === undefined) return { balanced: null, problems };
  problems.push(
    ...asking.flatMap(({ name, nodes }) =>
      (typeof nodes === 'string' ? [nodes] : faultsOf(name, names, config, about)).map(
        (fault) => `service ${name}: \`${LABEL}\` ${fault}`,
      ),
    ),
  );
  const differing = asking.filter(({ nodes }) => `${nodes}` !== `${first.nodes}`).map(({ name }) => name);
  if (differing.length > 0)
    problems.push(
      `\`${LABEL}\` of ${differing.join(', ')} differs from that of ${first.name}: use the same value in all services that have the label`,
    );
  if (problems.length > 0 || typeof first.nodes === 'string') return { balanced: null, problems };
  const balanced: AskedBalance = {
    nodes: first.nodes.length === 0 ? 'all' : first.nodes,
    services: names,
    hosts: [...new Set(names.flatMap((name) => hostsIn(about.sites.get(name) ?? '')))],
  };
  const mounted = names.flatMap((name) => mountedBy(config.services[name] ?? {}, about.volumes));
  if (mounted.length > 0) balanced.volumes = [...new Set(mounted.map(({ full }) => full))];
  const ports = names.filter((name) => isByPort(config.services[name] ?? {}) && about.ports.has(name));
  if (ports.length > 0) balanced.ports = ports;
  if (deciding.length > 0) balanced.quorum = deciding;
  return { balanced, problems };
}

/** Which services go on as long as most of their members do, and what is wrong with that. */
function decidingOf({ services }: ComposeConfig, spread: readonly string[]) {
  const deciding: string[] = [];
  const problems: string[] = [];
  for (const [name, { labels }] of Object.entries(services)) {
    const said = String(labels?.[QUORUM] ?? 'off').trim();
    if (said === 'off') continue;
    if (said !== 'on') problems.push(`service ${name}: \`${QUORUM}\` must be "on" or "off", not "${said}"`);
    else if (!spread.includes(name))
      problems.push(
        `service ${name}: \`${QUORUM}\` requires \`${LABEL}\`, which lists the nodes of the members`,
      );
    else deciding.push(name);
  }
  return { deciding, problems };
}

/** Whether a service runs on several nodes and has no site: who wants it goes by a port. */
export const isByPort = ({ labels, environment }: ComposeService): boolean =>
  labels?.[LABEL] != null && !environment?.CADDYFILE?.trim();

const mountedBy = (service: ComposeService, volumes: readonly Volume[]): Volume[] =>
  volumes.filter(({ short }) => service.volumes?.some(({ source }) => source === short));

/**
 * Whether each node has a volume of its own by that name: it says that it is never replicated, and
 * a service on several nodes has it.
 */
export function isOwnOfEach({ services, volumes }: ComposeConfig, short: string): boolean {
  if (volumes?.[short]?.labels?.[REPLICATE]?.trim().toLowerCase() !== 'off') return false;
  return Object.values(services).some(
    (service) => service.labels?.[LABEL] != null && service.volumes?.some(({ source }) => source === short),
  );
}

/** Names of nodes, none for all of them; or why the label is none. */
function nodesIn(label: string): string[] | string {
  if (label.trim() === 'all') return [];
  const names = label.split(',').map((name) => name.trim());
  const fault = names.find((name) => !isIdentifier(name));
  if (fault !== undefined) return `must be "all" or a comma-separated list of nodes, not "${label}"`;
  return [...new Set(names)];
}

function faultsOf(
  name: string,
  all: readonly string[],
  config: ComposeConfig,
  { project, sites, ports, volumes }: Balancing,
): string[] {
  const service = config.services[name] ?? {};
  const caddyfile = sites.get(name) ?? '';
  const container = containerName(project, name, service);
  const upstreams = upstreamsOf({ caddyfile, ct: { [name]: container } });
  const shared = mountedBy(service, volumes).filter(({ replicated }) => replicated);
  const needed = Object.keys(service.depends_on ?? {}).filter((other) => !all.includes(other));
  const others = [...sites].filter(([other]) => !all.includes(other)).flatMap(([, text]) => hostsIn(text));
  const contested = hostsIn(caddyfile).filter((host) => others.includes(host));
  return [
    ...shared.map(
      ({ short }) =>
        `cannot be used with the replicated volume ${short}, because only one node can write to it: to give each node its own volume, label the volume \`${REPLICATE}: "off"\``,
    ),
    ...(isByPort(service) ? closedPorts(service, ports.get(name) ?? {}) : []),
    ...(caddyfile !== '' && (upstreams.length === 0 || upstreams.some(({ http }) => !http))
      ? ['requires a site that sends requests to the container of this service over plain HTTP']
      : []),
    ...needed.map(
      (other) => `cannot be used with \`depends_on\` ${other}, because ${other} runs only on the master`,
    ),
    ...contested.map(
      (host) =>
        `cannot be used with the site ${host}, because a service that runs only on the master also serves it`,
    ),
  ];
}

/** HAProxy of each node reaches the service on all, so its ports have to be those of nodes. */
function closedPorts({ network_mode: mode, ports }: ComposeService, part: HaproxyPart): string[] {
  if (mode === 'host') return [];
  const open = (ports ?? []).map(({ published }) => String(published ?? ''));
  const wanted = Object.values(part).flatMap(({ backends }) => backends.map((each) => each.peer_port ?? 0));
  return [...new Set(wanted)]
    .filter((port) => !open.includes(String(port)))
    .map(
      (port) =>
        `without a site requires \`peer_port\` ${port} from HAPROXY to be open on each node: publish it under \`ports\`, or set \`network_mode: host\``,
    );
}

function hostsIn(caddyfile: string): string[] {
  return [...new Set(siteAddresses(readCaddyfile(caddyfile)).map(({ host }) => host))];
}

/** What a node that is not the app's master has to have of its release: the folder, and this. */
export interface Needs {
  /** The services whose images it has to have; `all`: of all that are started. */
  images: 'all' | readonly string[];
  runs: readonly string[];
}

/** What a record wants of a node: of its slave all, to take over; of others what runs there. */
export function needsOf(
  node: string,
  record: Placed & { slave: string | null; commit?: string | undefined },
): Needs | undefined {
  if (!record.commit || record.master === node) return undefined;
  const runs = servicesOn(node, record);
  if (record.slave === node) return { images: 'all', runs };
  return runs.length > 0 ? { images: runs, runs } : undefined;
}
