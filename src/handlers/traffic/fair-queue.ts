// Caps the concurrent requests of one app. A free place goes to the waiting client that demands least of the app.

interface QueuedRequest {
  client: string;
  /** True if the request says that it will last long without work for the app, as a WebSocket or an upload does. */
  isLasting: boolean;
  admit(): void;
  reject(): void;
}

export interface FairQueue {
  /** Admits or rejects the request, now or later. Returns the function to call when it has ended. */
  add(request: QueuedRequest, places: number): () => void;
}

export const QUEUE_LIMITS = {
  requests: 1_000,
  waitMs: 30_000,
  /** A request gives up its place after this time, so no kind of slow request can fill the cap for good. */
  placeMs: 5_000,
};

/**
 * Newer requests overtake one that has waited longer than this. If the oldest came first, each would be admitted just
 * before its client gives up. Its place would be free at once, although the app still works on it.
 */
const FRESH_MS = 1_000;

/** A client's use counts half after this time. */
const HALF_LIFE_MS = 30_000;
const MAX_REMEMBERED_CLIENTS = 20_000;

/** The estimate of a request's duration follows each new one by this share. */
const SMOOTHING = 0.1;

interface Client {
  /** The milliseconds for which it had places, as of `at`. */
  usedMs: number;
  at: number;
  running: number;
  waiting: Set<Entry>;
}

interface Entry {
  request: QueuedRequest;
  client: Client;
  arrivedAt: number;
  timer?: NodeJS.Timeout;
  /** Set while the request has a place. */
  startedAt?: number | undefined;
}

const staleMsOf = (entry: Entry | undefined, at: number): number =>
  Math.max(0, at - (entry?.arrivedAt ?? at) - FRESH_MS);

/** Returns the client's oldest fresh request, or else its newest one. */
function nextOf({ waiting }: Client, at: number): Entry | undefined {
  let next: Entry | undefined;
  for (next of waiting) if (staleMsOf(next, at) === 0) break;
  return next;
}

export function createFairQueue(now: () => number = () => performance.now()): FairQueue {
  const clients = new Map<string, Client>();
  const waitingClients = new Set<Client>();
  let [places, running, waiting] = [0, 0, 0];
  let usualMs = 100;

  const usedBy = ({ usedMs, at }: Client, time: number) => usedMs * 2 ** ((at - time) / HALF_LIFE_MS);

  /** Waiting requests count too. Otherwise, each bot would get as much as a visitor, and then be its equal. */
  const demandOf = (client: Client, time: number) =>
    usedBy(client, time) + (client.running + client.waiting.size) * usualMs;

  function clientNamed(name: string): Client {
    const client = clients.get(name) ?? { usedMs: 0, at: now(), running: 0, waiting: new Set<Entry>() };
    clients.delete(name);
    clients.set(name, client);
    if (clients.size > MAX_REMEMBERED_CLIENTS) clients.delete(clients.keys().next().value ?? '');
    return client;
  }

  /** Returns the waiting client with the lowest score. Among equals, it is the one that has waited longest. */
  function lowest(scoreOf: (client: Client) => number): Client | undefined {
    let [best, bestScore]: [Client | undefined, number] = [undefined, Number.POSITIVE_INFINITY];
    for (const client of waitingClients) {
      const score = scoreOf(client);
      if (score < bestScore) [best, bestScore] = [client, score];
    }
    return best;
  }

  function leaveQueue(entry: Entry): boolean {
    if (!entry.client.waiting.delete(entry)) return false;
    clearTimeout(entry.timer);
    waiting -= 1;
    if (entry.client.waiting.size === 0) waitingClients.delete(entry.client);
    return true;
  }

  function reject(entry: Entry | undefined): void {
    if (entry && leaveQueue(entry)) entry.request.reject();
  }

  function release(entry: Entry): void {
    const { client, startedAt, request } = entry;
    if (startedAt === undefined) return;
    entry.startedAt = undefined;
    clearTimeout(entry.timer);
    const at = now();
    if (!request.isLasting) usualMs += SMOOTHING * (at - startedAt - usualMs);
    Object.assign(client, { usedMs: usedBy(client, at) + at - startedAt, at, running: client.running - 1 });
    running -= 1;
    admitNext();
  }

  function admitNext(): void {
    while (running < places) {
      const at = now();
      const best = lowest((client) => demandOf(client, at) + staleMsOf(nextOf(client, at), at));
      const entry = best && nextOf(best, at);
      if (entry === undefined) return;
      leaveQueue(entry);
      running += 1;
      entry.client.running += 1;
      entry.startedAt = at;
      // Any client can call its request lasting, so that must not get more requests through.
      entry.timer = setTimeout(release, entry.request.isLasting ? usualMs : QUEUE_LIMITS.placeMs, entry);
      entry.request.admit();
    }
  }

  return {
    add(request, currentPlaces) {
      places = currentPlaces;
      const entry: Entry = { request, client: clientNamed(request.client), arrivedAt: now() };
      entry.timer = setTimeout(reject, QUEUE_LIMITS.waitMs, entry);
      entry.client.waiting.add(entry);
      waitingClients.add(entry.client);
      waiting += 1;
      admitNext();
      if (waiting > QUEUE_LIMITS.requests) {
        const at = now();
        const greediest = lowest((client) => -demandOf(client, at));
        reject(greediest?.waiting.values().next().value);
      }
      return () => {
        leaveQueue(entry);
        release(entry);
      };
    },
  };
}
