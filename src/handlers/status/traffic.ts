import { projectOf } from '../../app/identity.ts';
import { noApp } from '../../cluster/records.ts';
import type { Engine } from '../../docker/engine.ts';
import type { HeldCertificate } from '../../generated/covey/v1/HeldCertificate.ts';
import type { PastUse } from '../../generated/covey/v1/PastUse.ts';
import type { ServiceUse } from '../../generated/covey/v1/ServiceUse.ts';
import type { SiteTraffic, SiteTraffic__Output as Told } from '../../generated/covey/v1/SiteTraffic.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';

/**
 * What an app's sites were asked on this node, and what it used there: when the last number's time
 * began, and each.
 */
export type SitesHere = (app: string) => { since: number; sites: SiteTraffic[]; past: PastUse[] };

type Held = Required<HeldCertificate>;

/** Of this node alone. What its containers use is measured when somebody asks. */
export function trafficHere(deps: {
  node: string;
  engine: Pick<Engine, 'containers' | 'usage'>;
  sites: SitesHere;
  /** The certificates that its Caddy has for an app's sites. */
  held: (app: string) => Promise<Held[]>;
}): Handlers['Peer']['Traffic'] {
  const { node, engine, sites, held } = deps;
  return async ({ app }, { signal }) => {
    const containers = await engine.containers({ project: projectOf(app), signal });
    const running = containers.filter(({ state, oneOff }) => state === 'running' && !oneOff);
    const measured = await Promise.all(
      running.map(async ({ id, service }) => ({ service, used: await engine.usage(id, { signal }) })),
    );
    const at = Date.now();
    const services = [...Map.groupBy(measured, ({ service }) => service)].flatMap(([service, all]) => {
      const known = all.flatMap(({ used }) => used ?? []);
      const sum = (key: 'cpu' | 'memory') => Math.round(known.reduce((total, each) => total + each[key], 0));
      // Of one that Docker can't measure the sum would be too low.
      return known.length < all.length
        ? []
        : [{ node, service, cpuMs: sum('cpu'), memoryBytes: sum('memory'), at }];
    });
    return { ...sites(app), services, certificates: await held(app) };
  };
}

/** Asks all nodes that live: one that the app has left has counted what it was asked there. */
export function traffic(deps: Pick<Deps, 'memory' | 'peer' | 'bounds'>): Handlers['Cluster']['Traffic'] {
  return async ({ app }, { signal }) => {
    if (!deps.memory.view().apps.some(({ name }) => name === app)) throw noApp(app);
    const live = deps.memory.members().filter(({ state }) => state === 'alive');
    const problems: string[] = [];
    const told = await Promise.all(
      live.map(async ({ name }) => {
        const within = AbortSignal.any([signal, AbortSignal.timeout(deps.bounds.observe)]);
        try {
          return [await deps.peer(name).Traffic({ app }, { signal: within })];
        } catch (thrown) {
          problems.push(`${name}: ${asCoveyError(thrown).message}`);
          return [];
        }
      }),
    );
    const all = told.flat();
    const since = Math.max(0, ...all.map((each) => each.since));
    const shifted = <Line extends object>(each: { since: number }, lines: readonly Line[]) =>
      lines.map((line) => later(line, (since - each.since) / SPAN));
    const sites = all.flatMap((each) => shifted(each, each.sites));
    return {
      since,
      sites: [...Map.groupBy(sites, ({ host }) => host).values()]
        .map((same) => same.reduce(together))
        .toSorted((a, b) => sum(b.requests) - sum(a.requests)),
      services: all.flatMap(({ services }): ServiceUse[] => services).toSorted(byNode),
      problems: problems.toSorted(),
      certificates: latest(all.flatMap(({ certificates }) => certificates)),
      past: all.flatMap((each) => shifted(each, each.past)).toSorted((a, b) => (a.node < b.node ? -1 : 1)),
    };
  };
}

/** Milliseconds of a number. */
const SPAN = 10 * 60_000;

const sum = (numbers: readonly number[]) => numbers.reduce((total, each) => total + Math.max(0, each), 0);

/** Nodes that the app has left may have an older one. */
const latest = (all: readonly Held[]): Held[] =>
  [...Map.groupBy(all, ({ host }) => host).values()]
    .map((same) => same.reduce((one, other) => (other.until > one.until ? other : one)))
    .toSorted((a, b) => (a.host < b.host ? -1 : 1));

const byNode = (a: ServiceUse, b: ServiceUse) =>
  `${a.node} ${a.service}` < `${b.node} ${b.service}` ? -1 : 1;

/** The same lists of numbers, where another node has begun with later ones already. */
function later<Line extends object>(line: Line, by: number): Line {
  const moved = (value: unknown) =>
    Array.isArray(value) ? [...value.slice(by), ...Array<number>(by).fill(-1)] : value;
  return Object.fromEntries(Object.entries(line).map(([key, value]) => [key, moved(value)])) as Line;
}

function together(a: Told, b: Told): Told {
  const both = (key: 'requests' | 'errors' | 'slowMs', join: (one: number, other: number) => number) =>
    a[key].map((one, at) => {
      const other = b[key][at] ?? -1;
      return one < 0 || other < 0 ? Math.max(one, other) : join(one, other);
    });
  const add = (one: number, other: number) => one + other;
  return {
    host: a.host,
    requests: both('requests', add),
    errors: both('errors', add),
    slowMs: both('slowMs', Math.max),
  };
}
