import type { GossipEntry, NodeState } from '../gossip/node-state.ts';
import { readJson } from '../lib/json.ts';
import { type Fact, type FactKind, factKeyOf, factSchemas } from './facts.ts';

/** All facts that a node has published and that this version can parse, sorted by name. */
export type PublishedFacts = ReturnType<typeof parseFacts>;

function parseFacts({ entries }: NodeState) {
  const sorted = entries.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const all = <K extends FactKind>(kind: K): Fact<K>[] =>
    sorted.flatMap((entry) => parseFact(kind, entry) ?? []);
  return {
    peer: all('peer')[0],
    serving: all('serving')[0],
    ingress: all('ingress')[0],
    floating: all('floating')[0],
    load: all('load')[0],
    containers: all('container'),
    quarantines: all('quarantine'),
    volumes: all('volume'),
    lacking: all('lacking'),
    findings: all('finding'),
    faultyCertificates: all('certificate'),
    failingSites: all('site'),
    notifier: all('notifier')[0],
    receipts: all('receipt'),
    tenants: all('tenant'),
    sizes: all('size'),
    unchanged: all('unchanged'),
    compared: all('compared')[0],
    reach: all('reach'),
  };
}

/** States are immutable, so each is parsed only once. */
const cache = new WeakMap<NodeState, PublishedFacts>();

export function publishedFactsOf(state: NodeState): PublishedFacts {
  const facts = cache.get(state) ?? parseFacts(state);
  cache.set(state, facts);
  return facts;
}

/** Publishes all facts of one kind, by name, and deletes those that are no longer present. */
export interface FactPublisher {
  publish<K extends FactKind>(kind: K, facts: ReadonlyMap<string | undefined, Fact<K>>): void;
}

/** @param write sets one of this node's gossip entries, or deletes it for undefined */
export function createFactPublisher(write: (key: string, value: string | undefined) => void): FactPublisher {
  const publishedKeys = new Map<FactKind, Set<string>>();
  return {
    publish: (kind, facts) => {
      const before = publishedKeys.get(kind) ?? new Set();
      const current = new Set<string>();
      for (const [name, fact] of facts) {
        const key = factKeyOf(kind, name);
        current.add(key);
        write(key, JSON.stringify(factSchemas[kind].parse(fact)));
      }
      publishedKeys.set(kind, current);
      for (const key of before) if (!current.has(key)) write(key, undefined);
    },
  };
}

/** Parses an entry as a fact. Returns undefined if it has another kind or an unsupported format. */
function parseFact<K extends FactKind>(kind: K, { key, value }: GossipEntry): Fact<K> | undefined {
  if (value === undefined || (key !== kind && !key.startsWith(`${kind}/`))) return undefined;
  return readJson<unknown>(value, factSchemas[kind]) as Fact<K> | undefined;
}
