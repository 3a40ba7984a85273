import type { AppsReply } from '../generated/covey/v1/AppsReply.ts';
import type { EventsReply } from '../generated/covey/v1/EventsReply.ts';
import type { HistoryReply } from '../generated/covey/v1/HistoryReply.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { NodesReply } from '../generated/covey/v1/NodesReply.ts';
import type { Occurrence } from '../generated/covey/v1/Occurrence.ts';
import type { OutdatedReply } from '../generated/covey/v1/OutdatedReply.ts';
import type { Problem } from '../generated/covey/v1/Problem.ts';
import type { ReleasesReply } from '../generated/covey/v1/ReleasesReply.ts';
import type { RenderReply } from '../generated/covey/v1/RenderReply.ts';
import type { StatusReply } from '../generated/covey/v1/StatusReply.ts';
import type { VolumesReply } from '../generated/covey/v1/VolumesReply.ts';
import { statusTexts } from '../lib/problem.ts';
import type { TenantView } from './tenant-view.ts';

// Filters for responses that cover more than a tenant's own apps. Each filter lists the fields that
// it retains, so that a new field stays hidden until it is added here.

/** Returns the items that belong to one of the tenant's apps. */
const ownItems = <T extends { app?: string }>(all: readonly T[] | undefined, view: TenantView): T[] =>
  (all ?? []).filter(({ app }) => view.owns(app));

export const filterAppsForTenant = ({ apps = [] }: AppsReply, view: TenantView): AppsReply => ({
  // The owner is omitted, because it is always the tenant.
  apps: apps.filter(({ name }) => view.owns(name)).map(({ owner: _, ...app }) => app),
});

export const filterNodesForTenant = (
  { nodes = [], checksProxyLabels, checksAddresses, combinesRules }: NodesReply,
  { apps }: TenantView,
): NodesReply => ({
  ...(checksProxyLabels && { checksProxyLabels }),
  ...(checksAddresses && { checksAddresses }),
  ...(combinesRules && { combinesRules }),
  nodes: nodes.map(({ name, state, silent, witness }) => ({
    name,
    state,
    silent,
    witness,
    masters: apps.filter(({ master }) => master === name).length,
    slaves: apps.filter(({ slave }) => slave === name).length,
  })),
});

export function filterStatusForTenant(reply: StatusReply, view: TenantView): StatusReply {
  const details = ownItems(reply.details, view);
  const { ifLost } = reply;
  return {
    nodes: reply.nodes?.map((node) => filterNodeStatus(node, view)),
    details,
    ...statusTexts(details),
    balanced: ownItems(reply.balanced, view),
    backedUpAt:
      reply.backedUpAt &&
      Object.fromEntries(Object.entries(reply.backedUpAt).filter(([app]) => view.owns(app))),
    failoverTests: reply.failoverTests && ownItems(reply.failoverTests, view),
    risks: reply.risks && ownItems(reply.risks, view),
    ...(ifLost && {
      ifLost: { node: ifLost.node, keepsMajority: ifLost.keepsMajority, apps: ownItems(ifLost.apps, view) },
    }),
    times: reply.times?.filter(({ problem }) => view.owns(problem?.app)),
  };
}

/** Returns the problems of the tenant's apps, and the same as text. */
function ownProblems(
  all: readonly Problem[] | undefined,
  view: TenantView,
): { details: Problem[]; problems: string[] } {
  const details = ownItems(all, view);
  return { details, problems: statusTexts(details).problems };
}

const filterNodeStatus = (node: NodeStatus, view: TenantView): NodeStatus => ({
  name: node.name,
  reachable: node.reachable,
  containers: ownItems(node.containers, view),
  quarantines: ownItems(node.quarantines, view),
  volumes: ownItems(node.volumes, view),
  lacking: ownItems(node.lacking, view),
});

export const filterReleasesForTenant = (
  reply: ReleasesReply,
  view: TenantView,
  { app }: { app: string },
): ReleasesReply => (app === '' ? { releases: ownItems(reply.releases, view), problem: '' } : reply);

export const filterVolumesForTenant = (
  { volumes, retention }: VolumesReply,
  view: TenantView,
): VolumesReply => ({
  volumes: ownItems(volumes, view),
  retention: ownItems(retention, view),
});

export const filterOutdatedForTenant = (
  { images, templates, details }: OutdatedReply,
  view: TenantView,
): OutdatedReply => ({
  images: ownItems(images, view),
  templates: ownItems(templates, view),
  ...ownProblems(details, view),
});

/** A tenant's request is widened to this limit, so that enough items remain after filtering. */
export const MAX_LIST_LIMIT = 1_000;
const DEFAULT_LIST_LIMIT = 20;

export const filterHistoryForTenant = (
  { operations, details }: HistoryReply,
  view: TenantView,
  { limit }: { limit: number },
): HistoryReply => ({
  operations: ownItems(operations, view).slice(-(limit || DEFAULT_LIST_LIMIT)),
  ...ownProblems(details, view),
});

export const filterEventsForTenant = (
  { events = [], enabled }: EventsReply,
  view: TenantView,
  { limit }: { limit: number },
): EventsReply => ({
  events: events
    .filter(({ apps = [] }) => apps.length > 0 && apps.every(view.owns))
    .slice(-(limit || DEFAULT_LIST_LIMIT)),
  enabled,
});

/** Retains only the Caddyfile, because the HAProxy configuration contains the nodes' addresses. */
export const filterRenderForTenant = (reply: RenderReply, view: TenantView): RenderReply => {
  const files = (reply.files ?? []).filter(({ name }) => name === 'Caddyfile');
  const refused = ownItems(reply.refused, view);
  const differs = reply.differs === true && files.length + refused.length > 0;
  return { node: reply.node, files, refused, differs };
};

/** The only node events that a tenant sees are those about a node's presence. */
const VISIBLE_NODE_EVENTS = ['node.joined', 'node.left', 'node.lost', 'node.back'];

export function filterClusterEventForTenant(
  occurrence: Occurrence,
  view: TenantView,
): Occurrence | undefined {
  const { kind = '', at, app, node, text } = occurrence;
  if (app) return view.owns(app) ? occurrence : undefined;
  if (kind.startsWith('watch.')) return occurrence;
  return VISIBLE_NODE_EVENTS.includes(kind) ? { kind, at, node, text, details: {} } : undefined;
}
