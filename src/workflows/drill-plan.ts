import { isPublicRequest, siteRulesOf } from '../app/protection.ts';
import type { DrillTarget } from '../drill/connections/client.ts';
import type { DrillFailure, DrillSummary } from '../drill/report.ts';
import { type DrillSite, drillSiteUrl, selectDrillSites } from '../drill/sites.ts';
import type { App__Output as App } from '../generated/covey/v1/App.ts';
import type { Node__Output as Node } from '../generated/covey/v1/Node.ts';
import { CoveyError, nodeNotFoundError } from '../lib/errors.ts';

/** Requests per second. */
export const DEFAULT_DRILL_RATE = 50;

/** One operation of a drill, with the statistics of the requests that started during it. */
export interface DrillPhase extends DrillSummary {
  phase: 'redeploy' | 'there' | 'back';
  /** The app's master after this phase. */
  master: string;
  /** Empty if the app has no slave. */
  slave: string;
  state: 'planned' | 'done' | 'failed';
  /** The duration of the operation, including the wait for the lock. */
  operationMs: number;
  /** The volume data that was transferred between nodes. */
  sentBytes: number;
}

/** The plan and the result of a drill. `--json` prints this object. */
export interface Drill {
  app: string;
  sites: string[];
  /** Requests per second, across all sites and nodes. */
  rate: number;
  /** The baseline: the statistics under load before the first operation. */
  before: DrillSummary;
  phases: DrillPhase[];
  all: DrillSummary;
  /** The statistics for each node that requests were sent through. */
  nodes: { node: string; requests: number; failed: number }[];
  failures: DrillFailure[];
}

interface DrillSpec {
  /**
   * The node to move to. If empty, it is the app's slave, or else the node with the fewest apps.
   */
  to: string;
  redeployOnly: boolean;
}

type AppSummary = Pick<App, 'name' | 'master' | 'slave'>;
type NodeSummary = Pick<Node, 'name' | 'state' | 'version' | 'masters' | 'witness' | 'cordon'>;

const EMPTY_SUMMARY: DrillSummary = { requests: 0, failed: 0, retried: 0, p99Ms: 0, longestMs: 0 };

/**
 * Plans the phases of a drill, all at the running commit: redeploy in place, move, and move back.
 * @throws CoveyError `invalid`, `not-found` or `refused` if there is no valid target node
 */
export function planDrill(
  app: AppSummary,
  { to, redeployOnly }: DrillSpec,
  nodes: readonly NodeSummary[],
): Pick<Drill, 'before' | 'phases' | 'all' | 'nodes'> {
  const { master, slave } = app;
  const phase = (name: DrillPhase['phase'], placement: Pick<DrillPhase, 'master' | 'slave'>): DrillPhase => ({
    phase: name,
    ...placement,
    state: 'planned',
    operationMs: 0,
    sentBytes: 0,
    ...EMPTY_SUMMARY,
  });
  const liveNodes = nodes.filter(({ state, witness }) => state === 'alive' && !witness);
  const phases = [phase('redeploy', { master, slave })];
  if (!redeployOnly) {
    const target = to === '' ? chooseTarget(app, liveNodes) : validateTarget(to, app, nodes);
    // As in a move, the old master becomes the slave if the slave becomes the master.
    phases.push(phase('there', { master: target, slave: slave === target ? master : slave }));
    phases.push(phase('back', { master, slave }));
  }
  return {
    before: EMPTY_SUMMARY,
    phases,
    all: EMPTY_SUMMARY,
    nodes: liveNodes.map(({ name }) => ({ node: name, requests: 0, failed: 0 })),
  };
}

function chooseTarget({ name, master, slave }: AppSummary, liveNodes: readonly NodeSummary[]): string {
  const others = liveNodes.filter((each) => each.name !== master && each.version !== '' && !each.cordon);
  const byLoad = others.toSorted((a, b) => a.masters - b.masters || (a.name < b.name ? -1 : 1));
  const chosen = others.find((each) => each.name === slave) ?? byLoad[0];
  if (chosen) return chosen.name;
  throw new CoveyError('refused', `Cannot move ${name}: no other node is available.`, {
    hint: 'Run `covey node list` to check the nodes, or use `--redeploy-only` to skip the move.',
  });
}

function validateTarget(to: string, { name, master }: AppSummary, nodes: readonly NodeSummary[]): string {
  const member = nodes.find((each) => each.name === to);
  if (!member) throw nodeNotFoundError(to);
  const hint = 'Specify another node with `--to`, or omit `--to`.';
  if (member.state !== 'alive') {
    throw new CoveyError('refused', `${to} is not alive: its state in Consul is "${member.state}".`, {
      hint,
    });
  }
  if (to !== master) return to;
  throw new CoveyError('invalid', `${name} already runs on ${to}.`, { hint });
}

/**
 * Returns the sites that a drill sends requests to.
 * @throws CoveyError `refused` if the app has no such site, if one of them is protected, or if the
 * app is stopped or in maintenance
 */
export function drillSitesOf(app: App, path: string | undefined): DrillSite[] {
  const sites = selectDrillSites(app.urls, path);
  if (sites.length === 0) {
    throw new CoveyError('refused', `${app.name} has no site that the drill can send requests to.`, {
      hint: 'Run the drill on an app whose CADDYFILE has a hostname as its site address.',
    });
  }
  if (app.stopped) {
    throw new CoveyError('refused', `${app.name} or one of its services is stopped.`, {
      hint: `Run \`covey start ${app.name}\` first.`,
    });
  }
  for (const site of sites) assertPublicSite(app, site);
  if (!app.maintenance) return sites;
  throw new CoveyError('refused', `${app.name} is in maintenance.`, {
    hint: `Run \`covey app maintenance off ${app.name}\` first.`,
  });
}

/** A drill sends no credentials, so it would take covey's own rejection for the app's response. */
function assertPublicSite({ name, protections = [] }: App, site: DrillSite): void {
  const [path = ''] = site.path.split('?');
  if (isPublicRequest(siteRulesOf(protections), site.host, path)) return;
  const message = `Cannot run a drill on ${drillSiteUrl(site)}: the site is protected, so the requests would not reach ${name}.`;
  throw new CoveyError('refused', message, {
    hint: `Choose a public path with \`covey debug drill ${name} --path PATH\`, or make the site public with \`covey domain unprotect ${name}\`.`,
  });
}

/** Returns a target for each combination of a site and a live node. */
export function drillTargetsOf(
  planned: Drill,
  sites: readonly DrillSite[],
  nodes: readonly Node[],
): DrillTarget[] {
  const through = nodes.filter(({ name }) => planned.nodes.some(({ node }) => node === name));
  return through.flatMap(({ name, address }) =>
    sites.map((site) => ({ node: name, address, port: site.scheme === 'https' ? 443 : 80, site })),
  );
}
