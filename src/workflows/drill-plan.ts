import type { Target } from '../drill/connections/asker.ts';
import type { Failure, Summary } from '../drill/report.ts';
import { type Site, sitesOf } from '../drill/sites.ts';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../generated/covey/v1/Node.ts';
import { CoveyError } from '../lib/errors.ts';

/** Requests per second. */
export const DEFAULT_DRILL_RATE = 50;

/** One thing that is done to the app, and what became of the requests that began meanwhile. */
export interface Phase extends Summary {
  phase: 'redeploy' | 'there' | 'back';
  /** Where the app is after it. */
  master: string;
  /** Empty: none. */
  slave: string;
  state: 'planned' | 'done' | 'failed';
  /** Of the operation, the wait for the lock included. */
  operationMs: number;
  /** Of volumes, from node to node. */
  sentBytes: number;
}

/** A drill, before it and after it; with `--json` as it is. */
export interface Drill {
  app: string;
  sites: string[];
  /** Requests a second, over all sites and nodes. */
  rate: number;
  /** Under the load alone, before anything is done. */
  before: Summary;
  phases: Phase[];
  all: Summary;
  /** By the nodes that requests went through. */
  nodes: { node: string; requests: number; failed: number }[];
  failures: Failure[];
}

interface Wanted {
  /** Where it is moved; empty: to its slave, else to the node that runs the fewest apps. */
  to: string;
  redeployOnly: boolean;
}

type Known = Pick<App, 'name' | 'master' | 'slave'>;
type Member = Pick<Node, 'name' | 'state' | 'version' | 'masters'>;

const NOTHING: Summary = { requests: 0, failed: 0, retried: 0, p99Ms: 0, longestMs: 0 };

/**
 * What is done to the app, at the commit that runs: it is deployed again where it is, moved, and
 * moved back.
 * @throws CoveyError `invalid`, `not-found` and `refused` for where it cannot go
 */
export function planDrill(
  app: Known,
  { to, redeployOnly }: Wanted,
  nodes: readonly Member[],
): Pick<Drill, 'before' | 'phases' | 'all' | 'nodes'> {
  const { master, slave } = app;
  const phase = (name: Phase['phase'], place: Pick<Phase, 'master' | 'slave'>): Phase => ({
    phase: name,
    ...place,
    state: 'planned',
    operationMs: 0,
    sentBytes: 0,
    ...NOTHING,
  });
  const living = nodes.filter(({ state }) => state === 'alive');
  const phases = [phase('redeploy', { master, slave })];
  if (!redeployOnly) {
    const there = to === '' ? elsewhere(app, living) : named(to, app, nodes);
    // As in a move: the old master takes the place of a slave that becomes the master.
    phases.push(phase('there', { master: there, slave: slave === there ? master : slave }));
    phases.push(phase('back', { master, slave }));
  }
  return {
    before: NOTHING,
    phases,
    all: NOTHING,
    nodes: living.map(({ name }) => ({ node: name, requests: 0, failed: 0 })),
  };
}

function elsewhere({ name, master, slave }: Known, living: readonly Member[]): string {
  const others = living.filter((each) => each.name !== master && each.version !== '');
  const idlest = others.toSorted((a, b) => a.masters - b.masters || (a.name < b.name ? -1 : 1));
  const chosen = others.find((each) => each.name === slave) ?? idlest[0];
  if (chosen) return chosen.name;
  throw new CoveyError('refused', `Cannot move ${name}: no other node is available.`, {
    hint: 'Run `covey nodes` to check the nodes, or use `--redeploy-only` to skip the move.',
  });
}

function named(to: string, { name, master }: Known, nodes: readonly Member[]): string {
  const member = nodes.find((each) => each.name === to);
  if (!member)
    throw new CoveyError('not-found', `There is no node ${to}.`, {
      hint: 'Run `covey nodes` to list the nodes.',
    });
  if (member.state !== 'alive') {
    throw new CoveyError('refused', `${to} is not alive: its state in Consul is "${member.state}".`, {
      hint: 'Specify another node with `--to`, or omit `--to`.',
    });
  }
  if (to !== master) return to;
  throw new CoveyError('invalid', `${name} already runs on ${to}.`, {
    hint: 'Specify another node with `--to`, or omit `--to`.',
  });
}

/** @throws CoveyError `refused` for an app that no visitor reaches */
export function drillable(app: App, wanted: string | undefined): Site[] {
  const sites = sitesOf(app.urls, wanted);
  if (sites.length === 0) {
    throw new CoveyError('refused', `${app.name} has no site that the drill can send requests to.`, {
      hint: 'Run the drill on an app whose CADDYFILE has a hostname as its site address.',
    });
  }
  if (!app.maintenance) return sites;
  throw new CoveyError('refused', `${app.name} is in maintenance.`, {
    hint: `Run \`covey maintenance off ${app.name}\` first.`,
  });
}

/** Each site by each node that is alive. */
export function targetsOf(planned: Drill, sites: readonly Site[], nodes: readonly Node[]): Target[] {
  const through = nodes.filter(({ name }) => planned.nodes.some(({ node }) => node === name));
  return through.flatMap(({ name, address }) =>
    sites.map((site) => ({ node: name, address, port: site.scheme === 'https' ? 443 : 80, site })),
  );
}
