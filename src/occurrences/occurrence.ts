import { CoveyError } from '../lib/errors.ts';

/** What can happen, by its name, each as a sentence: docs/guides/webhooks.md has the same. */
export const kinds = {
  'node.joined': 'A node joined the cluster',
  'node.left': 'A node left the cluster permanently',
  'node.lost': 'Consul reports a node as failed, or no node has reached its peer for 5 seconds',
  'node.back': 'A lost node is reachable again',
  'node.version': "The version of a node's peer changed",
  'reach.lost': 'A node cannot reach the peer of another node, although neither is lost',
  'reach.back': 'A node can reach the peer of another node again',
  'app.deployed': 'An app was deployed or moved: its release, master or slave changed',
  'app.takeover': 'An app failed over: its master changed while the previous master was lost',
  'app.changed': "Another field of an app's record changed",
  'app.gone': "An app's record was removed",
  'maintenance.on': 'An app, or the sites of a swarm key, entered maintenance',
  'maintenance.off': 'An app, or the sites of a swarm key, left maintenance',
  'container.started': 'A container of an app started',
  'container.restarted': 'Docker restarted a container under its restart policy',
  'container.died': 'A running container stopped or was removed',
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
  'watch.begun': 'Only in `covey watch`: the stream started, and all later events are reported',
  'watch.missed': 'Only in `covey watch`: the client read too slowly, and the oldest events were dropped',
} as const;

export type Kind = keyof typeof kinds;

type Nothing = Record<never, string>;
/** Of a container: `state` as Docker says, or "removed". */
type OfContainer = {
  container: string;
  service: string;
  state: string;
};
type OfRecord = {
  generation: string;
  master: string;
  slave: string;
  commit: string;
  deployId: string;
};
type OfReplica = {
  volume: string;
  slave: string;
};
type OfProblem = {
  kind: string;
  reason: string;
  volume: string;
  subject: string;
};
type OfOperation = {
  operation: string;
  id: string;
  by: string;
};
type Ended = OfOperation & { elapsedMs: string };

/** What else is told of each kind. All are texts; one of which nothing is known is empty. */
interface Details {
  'node.joined': { address: string };
  'node.left': Nothing;
  'node.lost': { cause: 'consul' | 'peer' };
  'node.back': Nothing;
  'node.version': { version: string; before: string };
  'reach.lost': { to: string };
  'reach.back': { to: string };
  'app.deployed': OfRecord & { fromMaster: string; fromSlave: string };
  'app.takeover': OfRecord & { fromMaster: string; fromSlave: string };
  'app.changed': { generation: string };
  'app.gone': Nothing;
  'maintenance.on': Nothing;
  'maintenance.off': Nothing;
  'container.started': OfContainer;
  'container.restarted': OfContainer & { restarts: string };
  'container.died': OfContainer;
  'container.unhealthy': OfContainer;
  'container.healthy': OfContainer;
  'quarantine.begun': { part: string; error: string };
  'quarantine.ended': { part: string };
  'replication.failed': OfReplica;
  'replication.late': OfReplica;
  'replication.well': OfReplica;
  'data.diverged': { volume: string; snapshot: string };
  'operation.started': OfOperation;
  'operation.done': Ended;
  'operation.failed': Ended & { error: string };
  'operation.cancelled': Ended & { error: string };
  'operation.settled': { operation: string; id: string; outcome: string };
  'problem.begun': OfProblem;
  'problem.ended': OfProblem;
  'consul.lost': Nothing;
  'consul.back': Nothing;
  'watch.begun': Nothing;
  'watch.missed': { count: string };
}

export type Occurrence = {
  [K in Kind]: {
    kind: K;
    /** When it was seen, in unix ms; of operations when it was so. */
    at: number;
    app?: string;
    /** Node that it is about; of operations the one whose peer ran it. */
    node?: string;
    /** For people: one sentence, with the names in it. */
    text: string;
    details: Details[K];
  };
}[Kind];

export function occurred<K extends Kind>(
  kind: K,
  about: Pick<Occurrence, 'at' | 'app' | 'node'>,
  text: string,
  details: Details[K],
): Occurrence {
  return { kind, ...about, text, details } as Occurrence;
}

/** Which occurrences somebody wants; what is empty is no condition. */
export interface Wanted {
  app: string;
  node: string;
  kinds: ReadonlySet<Kind>;
}

const all = Object.keys(kinds) as Kind[];
const groupOf = (kind: string): string => kind.split('.')[0] ?? '';

/** The kinds that are meant by name or first part, as `container`. Errors: `invalid`. */
export function readKinds(names: readonly string[]): Set<Kind> {
  return new Set(
    names.flatMap((name) => {
      const found = all.filter((kind) => kind === name || groupOf(kind) === name);
      if (found.length > 0) return found;
      throw new CoveyError('invalid', `"${name}" is not a kind of cluster event.`, {
        hint: `Use one of these kinds, or a prefix such as \`container\`: ${all.join(', ')}.`,
      });
    }),
  );
}

/** What is said of the watch itself is never left out. */
export function isWanted(wanted: Wanted, { kind, app, node }: Occurrence): boolean {
  if (groupOf(kind) === 'watch') return true;
  return (
    (wanted.app === '' || wanted.app === app) &&
    (wanted.node === '' || wanted.node === node) &&
    (wanted.kinds.size === 0 || wanted.kinds.has(kind))
  );
}
