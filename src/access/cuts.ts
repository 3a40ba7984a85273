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
import type { Sight } from './sight.ts';

// What a tenant gets of each answer that is about more than its own apps. Each names what stays, so
// that a new field is not shown before somebody has thought of it.

/** Those that are about an app of the tenant. */
const own = <T extends { app?: string }>(all: readonly T[] | undefined, sight: Sight): T[] =>
  (all ?? []).filter(({ app }) => sight.owns(app));

export const cutApps = ({ apps = [] }: AppsReply, sight: Sight): AppsReply => ({
  // Whose they are goes without saying.
  apps: apps.filter(({ name }) => sight.owns(name)).map(({ owner: _, ...app }) => app),
});

export const cutNodes = ({ nodes = [] }: NodesReply, { apps }: Sight): NodesReply => ({
  nodes: nodes.map(({ name, state, silent }) => ({
    name,
    state,
    silent,
    masters: apps.filter(({ master }) => master === name).length,
    slaves: apps.filter(({ slave }) => slave === name).length,
  })),
});

export function cutStatus(reply: StatusReply, sight: Sight): StatusReply {
  const details = own(reply.details, sight);
  return {
    nodes: reply.nodes?.map((node) => cutNode(node, sight)),
    details,
    ...statusTexts(details),
    balanced: own(reply.balanced, sight),
    times: reply.times?.filter(({ problem }) => sight.owns(problem?.app)),
  };
}

/** Returns the problems of the tenant's apps, and the same as text. */
function ownProblems(
  all: readonly Problem[] | undefined,
  sight: Sight,
): { details: Problem[]; problems: string[] } {
  const details = own(all, sight);
  return { details, problems: statusTexts(details).problems };
}

const cutNode = (node: NodeStatus, sight: Sight): NodeStatus => ({
  name: node.name,
  reachable: node.reachable,
  containers: own(node.containers, sight),
  quarantines: own(node.quarantines, sight),
  volumes: own(node.volumes, sight),
  lacking: own(node.lacking, sight),
});

export const cutReleases = (reply: ReleasesReply, sight: Sight, { app }: { app: string }): ReleasesReply =>
  app === '' ? { releases: own(reply.releases, sight), problem: '' } : reply;

export const cutVolumes = ({ volumes, retention }: VolumesReply, sight: Sight): VolumesReply => ({
  volumes: own(volumes, sight),
  retention: own(retention, sight),
});

export const cutOutdated = ({ images, details }: OutdatedReply, sight: Sight): OutdatedReply => ({
  images: own(images, sight),
  ...ownProblems(details, sight),
});

/** Who asks for the newest of all gets the newest of his own. */
export const MOST = 1_000;
const DEFAULT = 20;

export const cutHistory = (
  { operations, details }: HistoryReply,
  sight: Sight,
  { limit }: { limit: number },
): HistoryReply => ({
  operations: own(operations, sight).slice(-(limit || DEFAULT)),
  ...ownProblems(details, sight),
});

export const cutEvents = (
  { events = [], enabled }: EventsReply,
  sight: Sight,
  { limit }: { limit: number },
): EventsReply => ({
  events: events
    .filter(({ apps = [] }) => apps.length > 0 && apps.every(sight.owns))
    .slice(-(limit || DEFAULT)),
  enabled,
});

/** Of its site alone: what the nodes' HAProxy has names their addresses. */
export const cutRender = (reply: RenderReply, sight: Sight): RenderReply => {
  const files = (reply.files ?? []).filter(({ name }) => name === 'Caddyfile');
  const refused = own(reply.refused, sight);
  const differs = reply.differs === true && files.length + refused.length > 0;
  return { node: reply.node, files, refused, differs };
};

/** Of nodes no more than whether they are there. */
const OF_NODES = ['node.joined', 'node.left', 'node.lost', 'node.back'];

export function cutOccurrence(occurrence: Occurrence, sight: Sight): Occurrence | undefined {
  const { kind = '', at, app, node, text } = occurrence;
  if (app) return sight.owns(app) ? occurrence : undefined;
  if (kind.startsWith('watch.')) return occurrence;
  return OF_NODES.includes(kind) ? { kind, at, node, text, details: {} } : undefined;
}
