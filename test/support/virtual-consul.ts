import type { Kv, KvEntry } from '../../src/consul/kv.ts';
import type { Lock } from '../../src/consul/lock.ts';
import type { Random } from '../../src/gossip/gossip.ts';
import { CoveyError } from '../../src/lib/errors.ts';
import { createKeyStore } from './fake-kv.ts';
import type { VirtualTime } from './virtual-time.ts';

/** The minimum time from a session's last renewal until it expires. */
const SESSION_TTL_MS = 15_000;

const REQUEST_TIMEOUT_MS = 6_000;

type Access = Pick<Kv, 'get' | 'transaction'>;

/**
 * Keys with Consul's check-and-set semantics, behind a network that is slow, cuts off nodes and
 * loses responses.
 */
export interface VirtualConsul {
  /**
   * Returns the client of one node. `isCut` returns whether that node is currently cut off from
   * Consul.
   */
  from(isCut: () => boolean): Access;
  entries(): KvEntry[];
  /**
   * Acquires the lock, or returns undefined if it is held or the node is cut off. The lock is lost
   * some time after the node is cut off.
   */
  lock(isCut: () => boolean): (Lock & { holding: AbortSignal }) | undefined;
  isLocked(): boolean;
  /**
   * Takes a backup and returns a function that restores it. A restore resets the keys and revokes
   * the lock.
   */
  backUp(): () => void;
}

export function createVirtualConsul(
  time: VirtualTime,
  random: Random,
  options: { slow?: number; lossy?: number } = {},
): VirtualConsul {
  const { slow = 0.02, lossy = 0.02 } = options;
  let holder: { id: string; renewedAt: number; ended: AbortController } | undefined;

  const { entries, next, apply } = createKeyStore((session) => holder?.id === session);

  /** Returns the one-way latency of a message, in milliseconds. */
  const latency = () => (random() < slow ? random() * 2_500 : 1 + random() * 40);

  /**
   * Sends a request. If the node is cut off while the request is in flight, the request may or may
   * not arrive, and the caller gets no response.
   */
  async function send<T>(isCut: () => boolean, signal: AbortSignal | undefined, handle: () => T): Promise<T> {
    const { promise, resolve, reject } = Promise.withResolvers<T>();
    const fail = () => reject(new CoveyError('unavailable', 'no answer'));
    if (signal?.aborted) fail();
    signal?.addEventListener('abort', fail, { once: true });
    time.at(time.now() + REQUEST_TIMEOUT_MS, fail);
    if (!isCut()) {
      time.at(time.now() + latency(), () => {
        if (isCut() && random() < 0.5) return;
        const response = handle();
        if (random() < lossy) return;
        time.at(time.now() + latency(), () => {
          if (!isCut()) resolve(response);
        });
      });
    }
    return promise.finally(() => signal?.removeEventListener('abort', fail));
  }

  return {
    from: (isCut) => ({
      get: (key, { signal } = {}) => send(isCut, signal, () => entries.get(key)),
      transaction: (ops, signal) => send(isCut, signal, () => apply(ops)),
    }),
    entries: () => [...entries.values()],
    isLocked: () => holder !== undefined,
    backUp: () => {
      const backup = [...entries];
      return () => {
        entries.clear();
        for (const [key, entry] of backup) entries.set(key, entry);
        holder?.ended.abort(new CoveyError('locked', 'Consul knows no such session'));
        holder = undefined;
      };
    },
    lock: (isCut) => {
      if (holder !== undefined || isCut()) return undefined;
      const fence = next();
      const session = { id: `session ${fence}`, renewedAt: time.now(), ended: new AbortController() };
      holder = session;
      // The holder aborts by its own clock. Consul releases the lock some time later.
      const renew = () => {
        if (!isCut()) session.renewedAt = time.now();
        const age = time.now() - session.renewedAt;
        if (age >= SESSION_TTL_MS) session.ended.abort(new CoveyError('locked', 'the lock is lost'));
        if (age >= SESSION_TTL_MS + 5_000 && holder === session) holder = undefined;
        if (holder === session) time.at(time.now() + 1_000, renew);
      };
      renew();
      const release = async () => {
        if (holder === session) holder = undefined;
      };
      const { id, ended } = session;
      const guard = { op: 'check-session', key: 'lock', session: id } as const;
      return { key: 'lock', fence, guard, signal: ended.signal, holding: ended.signal, release };
    },
  };
}
