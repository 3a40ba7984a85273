import type { Entry, NodeState } from '../gossip/node-state.ts';
import { readJson } from '../lib/json.ts';
import { type Fact, type Kind, keyOf, kinds } from './facts.ts';

/** All that a node told of itself and that is understood, by name. */
export type Told = ReturnType<typeof readAll>;

function readAll({ entries }: NodeState) {
  const sorted = entries.toSorted((a, b) => (a.key < b.key ? -1 : 1));
  const all = <K extends Kind>(kind: K): Fact<K>[] => sorted.flatMap((entry) => factIn(kind, entry) ?? []);
  return {
    peer: all('peer')[0],
    serving: all('serving')[0],
    load: all('load')[0],
    containers: all('container'),
    quarantines: all('quarantine'),
    volumes: all('volume'),
    lacking: all('lacking'),
    findings: all('finding'),
    faultyCertificates: all('certificate'),
    tenants: all('tenant'),
    reach: all('reach'),
  };
}

/** A state never changes, so what it says is read once. */
const read = new WeakMap<NodeState, Told>();

export function toldBy(state: NodeState): Told {
  const told = read.get(state) ?? readAll(state);
  read.set(state, told);
  return told;
}

/** Changes one entry of what this node tells; undefined deletes it. */
export type Write = (key: string, value: string | undefined) => void;

/** Tells all facts of one kind, by name; those that are there no more are deleted. */
export interface Teller {
  tell<K extends Kind>(kind: K, facts: ReadonlyMap<string | undefined, Fact<K>>): void;
}

export function createTeller(write: Write): Teller {
  const told = new Map<Kind, Set<string>>();
  return {
    tell: (kind, facts) => {
      const before = told.get(kind) ?? new Set();
      const now = new Set<string>();
      for (const [name, fact] of facts) {
        const key = keyOf(kind, name);
        now.add(key);
        write(key, JSON.stringify(kinds[kind].parse(fact)));
      }
      told.set(kind, now);
      for (const key of before) if (!now.has(key)) write(key, undefined);
    },
  };
}

/** A fact as another node tells it; undefined where this version does not understand it. */
function factIn<K extends Kind>(kind: K, { key, value }: Entry): Fact<K> | undefined {
  if (value === undefined || (key !== kind && !key.startsWith(`${kind}/`))) return undefined;
  return readJson<unknown>(value, kinds[kind]) as Fact<K> | undefined;
}
