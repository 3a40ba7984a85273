import { z } from 'zod';
import { CLUSTER_NETWORK, proxyNetworkOf } from '../../../access/people.ts';
import { type Upstream, upstreamSchema } from '../../../app/entrances/upstreams.ts';
import { isDatabasePort } from '../../../app/settings/routes/known-images.ts';
import type { Container, Engine } from '../../../docker/engine.ts';
import { timeoutSignal } from '../../../lib/timeout.ts';
import type { StepResults } from '../../results.ts';
import { canonicalContainerName } from '../container-names.ts';
import { defineNodeStep } from '../kind.ts';
import { acceptsClients, acceptsConnections, type ProbeTarget, requestStatus } from './probes.ts';

/** How an app behaved just before it was stopped. It is not ready again until it does as well. */
export const baselineSchema = z.object({
  /** The upstreams that responded with a status below 500, as `CONTAINER:PORT`. */
  serving: z.array(z.string()),
  /** The upstreams that accepted no connection, by the same keys. */
  closed: z.array(z.string()).optional(),
  /** Only for a rehearsal: the status of each upstream for a request with the site's host, by the same keys. */
  statuses: z.record(z.string(), z.number()).optional(),
  /** Service -> whether it accepted clients on its database port. */
  databases: z.record(z.string(), z.boolean()),
});
export type Baseline = z.output<typeof baselineSchema>;

/** The baseline of a release that has run before, but was not measured. It requires nothing. */
export const UNMEASURED_BASELINE: Baseline = { serving: [], databases: {} };

const resultSchema = z.object({ baseline: baselineSchema });

/** Returns the baseline in the result of a `hold` or `drain` step. */
export const baselineOf = (result: unknown): Baseline | undefined =>
  resultSchema.safeParse(result).data?.baseline;

/** Returns the field that passes an operation's baseline to a later step, if there is a baseline. */
export function baselineFieldOf(results: StepResults): { baseline: Baseline } | undefined {
  const baseline = [...results.values()].map(baselineOf).find(Boolean);
  return baseline && { baseline };
}

export const upstreamKeyOf = ({ container, port }: Upstream): string => `${container}:${port}`;

/** Returns the sites for which an undo waits. */
export const sitesThatListened = (sites: readonly Upstream[], baseline: Baseline | undefined): Upstream[] =>
  sites.filter((site) => !baseline?.closed?.includes(upstreamKeyOf(site)));

export const isServerError = (status: number): boolean => status >= 500;

/** Returns the sites that send requests to the container. */
export function sitesOf(container: Container, sites: readonly Upstream[]): Upstream[] {
  return sites.filter((site) => site.container === canonicalContainerName(container));
}

/**
 * The ports that identify other stores, of which the first is for clients. RabbitMQ's health check can create
 * a file that the server then cannot read, and ClickHouse's passes for a temporary server.
 */
const OTHER_STORE_PORTS = [
  [5672, 25672], // RabbitMQ
  [8123, 9009], // ClickHouse
];

/** Returns the address at which a container should accept database clients, if there is one. */
export function databaseOf({ exposedPorts = [], networks }: Container): ProbeTarget | undefined {
  const [port] =
    OTHER_STORE_PORTS.find((ports) => ports.every((each) => exposedPorts.includes(each))) ??
    // MySQL also exposes its optional port 33060.
    exposedPorts.filter(isDatabasePort).sort((one, other) => one - other);
  const [host] = port === undefined ? [] : Object.values(networks);
  return host === undefined || port === undefined ? undefined : { host, port };
}

/** The operation waits meanwhile, so an upstream that takes longer is left out. */
const BASELINE_TIMEOUT_MS = 2_000;

/** Measures how a running app behaves. The `hold` step runs it before any request is held. */
export const baselineStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('baseline'),
    project: z.string(),
    sites: z.array(upstreamSchema),
    /** If set, `statuses` are measured with these headers. */
    headers: z.record(z.string(), z.string()).optional(),
  }),
  skipsUndo: true,
  run: async ({ engine }: { engine: Engine }, { project, sites, headers }, { signal }) => {
    const containers = await engine.containers({ project, signal });
    const target = { sites, network: CLUSTER_NETWORK };
    const baseline = await measureBaseline(containers, target, signal);
    const statuses = headers && (await requestUpstreams(containers, { ...target, headers }, signal));
    return { baseline: { ...baseline, ...(statuses && { statuses }) } };
  },
  undo: null,
});

/** Like Caddy, this address of the node does not reach a program that listens only on 127.0.0.1. */
const HOST_PROBE_ADDRESS = '127.0.0.2';

/** Returns the address at which the peer probes a site's container, if it has one. */
export function probeAddressOf(
  { hostNetwork, networks }: Container,
  { onHost }: Upstream,
  network: string,
): string | undefined {
  return hostNetwork && onHost ? HOST_PROBE_ADDRESS : networks[proxyNetworkOf(networks, network)];
}

interface UpstreamRequests {
  sites: readonly Upstream[];
  network: string;
  headers?: Readonly<Record<string, string>>;
}

const isRunningService = ({ state, oneOff }: Container): boolean => state === 'running' && !oneOff;

/** Returns the status of each HTTP upstream that responds, by `upstreamKeyOf`. */
export async function requestUpstreams(
  containers: readonly Container[],
  { sites, network, headers }: UpstreamRequests,
  signal: AbortSignal,
): Promise<Record<string, number>> {
  const responses = containers.filter(isRunningService).flatMap((container) => {
    return sitesOf(container, sites).map(async (site) => {
      const host = probeAddressOf(container, site, network);
      const isHttp = host && (site.http || site.protocol);
      const status = isHttp ? await requestStatus({ ...site, host }, signal, headers) : undefined;
      return status === undefined ? [] : [[upstreamKeyOf(site), status] as const];
    });
  });
  return Object.fromEntries((await Promise.all(responses)).flat());
}

export async function measureBaseline(
  containers: readonly Container[],
  target: UpstreamRequests,
  stepSignal: AbortSignal,
): Promise<Baseline> {
  const signal = AbortSignal.any([stepSignal, timeoutSignal(BASELINE_TIMEOUT_MS)]);
  const databases = containers.filter(isRunningService).map(async (container) => {
    const database = databaseOf(container);
    return database ? [[container.service, await acceptsClients(database, signal)] as const] : [];
  });
  const [statuses, entries] = await Promise.all([
    requestUpstreams(containers, target, signal),
    Promise.all(databases),
  ]);
  const serving = Object.entries(statuses).flatMap(([key, status]) => (isServerError(status) ? [] : [key]));
  const silent = target.sites.filter((site) => !(upstreamKeyOf(site) in statuses));
  const closed = await findClosedUpstreams(containers, { ...target, sites: silent }, signal);
  return { serving, databases: Object.fromEntries(entries.flat()), ...(closed.length > 0 && { closed }) };
}

/** Returns the upstreams of running containers that refuse connections. A timeout may only mean slow. */
async function findClosedUpstreams(
  containers: readonly Container[],
  { sites, network }: UpstreamRequests,
  signal: AbortSignal,
): Promise<string[]> {
  const closed: string[] = [];
  for (const container of containers.filter(isRunningService)) {
    const host = container.networks[proxyNetworkOf(container.networks, network)];
    for (const site of sitesOf(container, sites))
      if (host && !signal.aborted && !(await acceptsConnections({ host, port: site.port }, signal)))
        closed.push(upstreamKeyOf(site));
  }
  return signal.aborted ? [] : closed;
}
