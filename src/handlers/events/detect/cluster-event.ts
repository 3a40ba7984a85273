import { CoveyError } from '../../../lib/errors.ts';

/**
 * The kinds of cluster events and their descriptions. "Event kinds" in docs/reference/events.md has the same list.
 */
export const CLUSTER_EVENT_KINDS = {
  'node.joined': 'A node joined the cluster',
  'node.left': 'A node left the cluster permanently',
  'node.lost': 'Consul reports a node as failed, or no node has reached its peer for 5 seconds',
  'node.back': 'A lost node is reachable again',
  'node.version': "The version of a node's peer changed",
  'reach.lost': 'A node cannot reach the peer of another node, although neither is lost',
  'reach.back': 'A node can reach the peer of another node again',
  'app.deployed': 'An app was deployed or moved: its release, master or replica changed',
  'app.takeover': 'An app failed over: its master changed while the previous master was lost',
  'app.stopped': 'An app or some of its services were stopped on request',
  'app.started': 'A stopped app or some of its stopped services were started',
  'app.changed': "Another field of an app's record changed",
  'app.gone': "An app's record was removed",
  'maintenance.on': 'An app, or the sites of a swarm key, entered maintenance',
  'maintenance.off': 'An app, or the sites of a swarm key, left maintenance',
  'container.started': 'A container of an app started',
  'container.restarted': 'Docker restarted a container under its restart policy',
  'container.died': 'A running container stopped or was removed, and not by `covey stop`',
  'container.unhealthy': 'A container became unhealthy',
  'container.healthy': 'A container became healthy',
  'quarantine.begun':
    "Part of an app's configuration was rejected, and the last working version stays active",
  'quarantine.ended': "An app's configuration is no longer rejected",
  'replication.failed': 'Replication of a volume failed and will be retried',
  'replication.late': 'The replica of a volume is overdue',
  'replication.well': 'Replication of a volume recovered after it had failed or was late',
  'data.diverged': 'A former master has data that the current master does not have',
  'operation.started': 'An operation started to change an app',
  'operation.done': 'An operation succeeded',
  'operation.failed': 'An operation failed, and its changes were or will be undone',
  'operation.cancelled': 'An operation was cancelled, and its changes were or will be undone',
  'operation.settled': 'An interrupted operation was undone or completed',
  'problem.begun': '`covey status` has reported a problem for a minute',
  'problem.ended': 'A problem was resolved',
  'consul.lost':
    "A node's Consul agent is unreachable, so its peer gets no updates of records, members or operations",
  'consul.back': "A node's Consul agent is reachable again",
  'notification.test': 'A user ran `covey debug test-notification`',
  'watch.begun': 'Only in `covey cluster watch`: the stream started, and all later events are reported',
  'watch.missed':
    'Only in `covey cluster watch`: the client read too slowly, and the oldest events were dropped',
} as const;

export type ClusterEventKind = keyof typeof CLUSTER_EVENT_KINDS;

type NoDetails = Record<never, string>;
/** `state` is the container's Docker state, or "removed". */
type ContainerDetails = {
  container: string;
  service: string;
  state: string;
};
type RecordDetails = {
  generation: string;
  master: string;
  slave: string;
  commit: string;
  deployId: string;
};
type ReplicaDetails = {
  volume: string;
  slave: string;
};
type ProblemDetails = {
  kind: string;
  reason: string;
  volume: string;
  subject: string;
};
type OperationDetails = {
  operation: string;
  id: string;
  by: string;
};
type FinishedOperationDetails = OperationDetails & { elapsedMs: string };

/** The details of each kind of event. All values are strings, and an unknown value is empty. */
interface Details {
  'node.joined': { address: string };
  'node.left': NoDetails;
  'node.lost': { cause: 'consul' | 'peer' };
  'node.back': NoDetails;
  'node.version': { version: string; before: string };
  'reach.lost': { to: string };
  'reach.back': { to: string };
  'app.deployed': RecordDetails & { fromMaster: string; fromSlave: string };
  'app.takeover': RecordDetails & { fromMaster: string; fromSlave: string };
  'app.stopped': { generation: string; services: string };
  'app.started': { generation: string; services: string };
  'app.changed': { generation: string };
  'app.gone': NoDetails;
  'maintenance.on': NoDetails;
  'maintenance.off': NoDetails;
  'container.started': ContainerDetails;
  'container.restarted': ContainerDetails & { restarts: string };
  'container.died': ContainerDetails;
  'container.unhealthy': ContainerDetails;
  'container.healthy': ContainerDetails;
  'quarantine.begun': { part: string; error: string };
  'quarantine.ended': { part: string };
  'replication.failed': ReplicaDetails;
  'replication.late': ReplicaDetails;
  'replication.well': ReplicaDetails;
  'data.diverged': { volume: string; snapshot: string };
  'operation.started': OperationDetails;
  'operation.done': FinishedOperationDetails;
  'operation.failed': FinishedOperationDetails & { error: string };
  'operation.cancelled': FinishedOperationDetails & { error: string };
  'operation.settled': { operation: string; id: string; outcome: string };
  'problem.begun': ProblemDetails;
  'problem.ended': ProblemDetails;
  'consul.lost': NoDetails;
  'consul.back': NoDetails;
  'notification.test': NoDetails;
  'watch.begun': NoDetails;
  'watch.missed': { count: string };
}

export type ClusterEvent = {
  [K in ClusterEventKind]: {
    kind: K;
    /**
     * When the event was observed, in Unix milliseconds. For an operation, when it actually
     * happened.
     */
    at: number;
    app?: string;
    /** The node that the event concerns. For an operation, the node whose peer ran it. */
    node?: string;
    /** One sentence for users that names the affected objects. */
    text: string;
    details: Details[K];
  };
}[ClusterEventKind];

export function createClusterEvent<K extends ClusterEventKind>(
  kind: K,
  origin: Pick<ClusterEvent, 'at' | 'app' | 'node'>,
  text: string,
  details: Details[K],
): ClusterEvent {
  return { kind, ...origin, text, details } as ClusterEvent;
}

/** A filter for cluster events. An empty field matches everything. */
export interface ClusterEventFilter {
  app: string;
  node: string;
  kinds: ReadonlySet<ClusterEventKind>;
}

const allKinds = Object.keys(CLUSTER_EVENT_KINDS) as ClusterEventKind[];
const groupOf = (kind: string): string => kind.split('.')[0] ?? '';

/** Resolves names and prefixes, such as `container`, to kinds of events. Errors: `invalid`. */
export function parseEventKinds(names: readonly string[]): Set<ClusterEventKind> {
  return new Set(
    names.flatMap((name) => {
      const found = allKinds.filter((kind) => kind === name || groupOf(kind) === name);
      if (found.length > 0) return found;
      throw new CoveyError('invalid', `"${name}" is not a kind of cluster event.`, {
        hint: `Use one of these kinds, or a prefix such as \`container\`: ${allKinds.join(', ')}.`,
      });
    }),
  );
}

/** Whether the event matches the filter. The `watch.…` events always match. */
export function matchesEventFilter(filter: ClusterEventFilter, { kind, app, node }: ClusterEvent): boolean {
  if (groupOf(kind) === 'watch') return true;
  return (
    (filter.app === '' || filter.app === app) &&
    (filter.node === '' || filter.node === node) &&
    (filter.kinds.size === 0 || filter.kinds.has(kind))
  );
}
