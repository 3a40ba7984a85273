import type { GossipEntry, NodeState } from '../gossip/node-state.ts';
import { readJson } from '../lib/json.ts';
import { memoizeByObject } from '../lib/memoize.ts';
import { type Fact, type FactKind, factKeyOf, factSchemas } from './facts.ts';

/** All facts that a node has published and that this version can parse, sorted by name. */
export type PublishedFacts = ReturnType<typeof parseFacts>;

function parseFacts({ entries }: NodeState) {
  const sorted = entries.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const byKind = Map.groupBy(sorted, kindOf);
  const all = <K extends FactKind>(kind: K) =>
    (byKind.get(kind) ?? []).flatMap((entry) => parseFact(entry) ?? []) as Fact<K>[];
  return {
    peer: all('peer')[0],
    serving: all('serving')[0],
    ingress: all('ingress')[0],
    fault: all('fault')[0],
    floating: all('floating')[0],
    load: all('load')[0],
    containers: all('container'),
    quarantines: all('quarantine'),
    volumes: all('volume'),
    lacking: all('lacking'),
    standby: all('standby'),
    pausedApps: all('paused'),
    writes: all('writes'),
    saved: all('saved'),
    findings: all('finding'),
    faultyCertificates: all('certificate'),
    waitingOrders: all('order'),
    failingSites: all('site'),
    notifier: all('notifier')[0],
    receipts: all('receipt'),
    tenants: all('tenant'),
    sizes: all('size'),
    uses: all('uses'),
    unchanged: all('unchanged'),
    compared: all('compared')[0],
    reach: all('reach'),
  };
}

/** States are immutable, so each is parsed only once. */
export const publishedFactsOf: (state: NodeState) => PublishedFacts = memoizeByObject(parseFacts);

/** Publishes all facts of one kind, by name, and deletes those that are no longer present. */
export interface FactPublisher {
  publish<K extends FactKind>(kind: K, facts: ReadonlyMap<string | undefined, Fact<K>>): void;
}

/** @param write sets one of this node's gossip entries, or deletes it for undefined */
export function createFactPublisher(write: (key: string, value: string | undefined) => void): FactPublisher {
  const published = new Map<FactKind, Map<string, string>>();
  return {
    publish: (kind, facts) => {
      const values = published.get(kind) ?? new Map<string, string>();
      published.set(kind, values);
      const removed = new Set(values.keys());
      for (const [name, fact] of facts) {
        const key = factKeyOf(kind, name);
        const value = JSON.stringify(factSchemas[kind].parse(fact));
        removed.delete(key);
        // Each write searches all of the node's entries.
        if (values.get(key) !== value) write(key, value);
        values.set(key, value);
      }
      for (const key of removed) {
        write(key, undefined);
        values.delete(key);
      }
    },
  };
}

const kindOf = ({ key }: GossipEntry) => key.split('/', 1)[0] as FactKind;

/**
 * Parses an entry of a supported kind. Returns undefined if it is deleted or has an unsupported
 * format. The states of a node share their unchanged entries, which are therefore parsed only once.
 */
const parseFact = memoizeByObject((entry: GossipEntry) =>
  entry.value === undefined ? undefined : readJson<unknown>(entry.value, factSchemas[kindOf(entry)]),
);
