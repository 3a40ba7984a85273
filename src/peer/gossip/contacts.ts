import type { NodeContact } from '../../cluster/node-gossip.ts';
import type { Fact } from '../../observed/facts.ts';

const FAILURES_UNTIL_UNREACHABLE = 2;

/** Tracks which of the other nodes are reachable, from the outcomes of gossip exchanges. */
export function createNodeContacts(now: () => number) {
  const contacts = new Map<string, NodeContact>();
  /** For each failing node, the time of its first consecutive failure. */
  const failingSince = new Map<string, number>();

  return {
    note: (node: string, error: unknown): NodeContact => {
      const before = contacts.get(node);
      if (error === undefined) {
        failingSince.delete(node);
        const since = before?.reached ? before.since : now();
        const contact = { reached: true, since, failures: 0 };
        contacts.set(node, contact);
        return contact;
      }
      if (!failingSince.has(node)) failingSince.set(node, now());
      const failures = (before?.failures ?? 0) + 1;
      const isUnreachable = failures >= FAILURES_UNTIL_UNREACHABLE || before === undefined;
      const since = isUnreachable ? (failingSince.get(node) ?? now()) : (before?.since ?? now());
      const contact = { reached: !isUnreachable, since, failures, error };
      contacts.set(node, contact);
      return contact;
    },
    /** Returns all nodes with which an exchange has been attempted. */
    all: (): ReadonlyMap<string, NodeContact> => contacts,
    /** Returns the nodes whose last exchange failed. */
    failing: () => [...contacts].filter(([, { failures }]) => failures > 0).map(([node]) => node),
    keep: (nodes: ReadonlySet<string>): void => {
      for (const node of contacts.keys()) {
        if (nodes.has(node)) continue;
        contacts.delete(node);
        failingSince.delete(node);
      }
    },
  };
}

export function reachFacts({ all }: ReturnType<typeof createNodeContacts>): Map<string, Fact<'reach'>> {
  return new Map([...all()].map(([node, { reached, since }]) => [node, { node, reached, since }]));
}
