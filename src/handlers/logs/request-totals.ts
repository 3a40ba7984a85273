// Counts requests by their client and by their path.
import type { RequestTotal__Output as RequestTotal } from '../../generated/covey/v1/RequestTotal.ts';

/** The number of clients and of paths in a reply. */
const TOP_COUNT = 50;

/** Beyond this number of names, the rarer half is dropped, so that random paths cannot exhaust the memory. */
const MAX_NAMES = 100_000;

type Totals = Map<string, RequestTotal>;

const mostFrequent = (totals: Totals, count: number): RequestTotal[] =>
  [...totals.values()].toSorted((a, b) => b.requests - a.requests).slice(0, count);

function addTo(totals: Totals, { name, requests, errors, durationMs }: RequestTotal): void {
  // A part of a long text would keep all of it in memory.
  const total = totals.get(name) ?? {
    name: Buffer.from(name).toString(),
    requests: 0,
    errors: 0,
    durationMs: 0,
  };
  totals.set(total.name, total);
  total.requests += requests;
  total.errors += errors;
  total.durationMs += durationMs;
  if (totals.size > MAX_NAMES)
    for (const rare of mostFrequent(totals, totals.size).slice(MAX_NAMES / 2)) totals.delete(rare.name);
}

export function createRequestTotals() {
  const [clients, paths]: [Totals, Totals] = [new Map(), new Map()];
  let total = 0;
  return {
    add(request: { client: string; host: string; path: string; status: number; durationMs: number }): void {
      const figures = { requests: 1, errors: Number(request.status >= 400), durationMs: request.durationMs };
      addTo(clients, { name: request.client, ...figures });
      addTo(paths, { name: `${request.host}${request.path}`, ...figures });
      total += 1;
    },
    read: () => ({ total, clients: mostFrequent(clients, TOP_COUNT), paths: mostFrequent(paths, TOP_COUNT) }),
  };
}

/** Combines the lists of several nodes. */
export function mergeTotals(all: readonly RequestTotal[]): RequestTotal[] {
  const totals: Totals = new Map();
  for (const each of all) addTo(totals, each);
  return mostFrequent(totals, TOP_COUNT);
}
