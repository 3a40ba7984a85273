import { SECRET_KEY } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import { connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { keyOf, newKey, type SecretKey } from '../../secrets/cipher.ts';
import { parseAgreed } from '../../secrets/kept.ts';
import type { Keyring } from '../../secrets/keyring.ts';
import type { Keys } from '../../secrets/vault.ts';
import { type Asking, askOthers, LOOKS, liveOthers } from '../others.ts';

/** For a small file of another node, and for one that takes it from here first; milliseconds. */
const DEADLINE = { give: 5_000, take: 10_000 };

/** How other nodes are asked about keys. Errors: as of a call. */
export interface KeyGivers {
  /** Errors also: `not-found` it has not that key, `invalid` what came is another one. */
  give(node: string, fingerprint: string, signal: AbortSignal): Promise<SecretKey>;
  /** Ends once that node has the key, which it takes from `from` if it lacks it. */
  take(node: string, about: { fingerprint: string; from: string }, signal: AbortSignal): Promise<void>;
}

export function createKeyGivers(others: PeerDirectory): KeyGivers {
  return {
    give: async (node, fingerprint, signal) => {
      const peer = await connectionTo(others, node);
      const options = { signal, deadline: DEADLINE.give };
      const key = keyOf((await peer.call(peerMethods.SecretKey, { fingerprint }, options)).key);
      if (key.fingerprint === fingerprint) return key;
      throw new CoveyError(
        'invalid',
        `${node} sent an encryption key that does not match the fingerprint ${fingerprint}.`,
      );
    },
    take: async (node, about, signal) => {
      const peer = await connectionTo(others, node);
      await peer.call(peerMethods.SecretKey, about, { signal, deadline: DEADLINE.take });
    },
  };
}

interface KeysDeps extends Asking {
  ring: Keyring;
  givers: KeyGivers;
  kv: Pick<Kv, 'get'>;
  logger: Pick<Logger, 'warn' | 'info'>;
  times?: typeof LOOKS;
}

/** The keys of secrets on this node, and how they come here and to the others. */
export interface NodeKeys extends Keys {
  /** Takes a key from that node, unless it is here. */
  take(fingerprint: string, from: string, signal: AbortSignal): Promise<void>;
  /** Sees to it that this node has the keys that are in use. Ends by the signal. */
  follow(signal: AbortSignal): Promise<void>;
}

export function createNodeKeys(deps: KeysDeps): NodeKeys {
  const { node, ring, givers, kv, logger, times = LOOKS } = deps;

  async function keep(key: SecretKey): Promise<SecretKey> {
    await ring.add(key);
    logger.info({ fingerprint: key.fingerprint }, "Stored an encryption key for the cluster's secrets");
    return key;
  }

  const of = async (fingerprint: string, signal: AbortSignal, first = ''): Promise<SecretKey> => {
    const own = await ring.find(fingerprint);
    if (own) return own;
    const ask = (name: string) => givers.give(name, fingerprint, signal);
    const found = await askOthers(deps, first, ask, signal);
    if ('given' in found) return keep(found.given);
    throw new CoveyError(
      'unavailable',
      `${node} does not have the encryption key for secrets (${fingerprint.slice(0, 8)}) and cannot fetch it from another node. ${found.why}`,
      {
        hint:
          'Start a node that has the key, ' +
          'or copy secret-keys.json from a backup to /var/lib/covey on this node. ' +
          'See docs/guides/secrets.md, "If the key is lost".',
      },
    );
  };

  async function look(signal: AbortSignal): Promise<boolean> {
    const entry = await kv.get(SECRET_KEY, { signal });
    if (entry === undefined) return true;
    const { fingerprint, next, node: first } = parseAgreed(entry.value);
    for (const each of next === undefined ? [fingerprint] : [fingerprint, next])
      await of(each, signal, first);
    return true;
  }

  return {
    of: (fingerprint, signal) => of(fingerprint, signal),
    make: () => keep(newKey()),
    take: async (fingerprint, from, signal) => {
      if ((await ring.find(fingerprint)) === undefined)
        await keep(await givers.give(from, fingerprint, signal));
    },
    spread: async (fingerprint, signal) => {
      const tries = (await liveOthers(deps)).map(async (name) => {
        try {
          await givers.take(name, { fingerprint, from: node }, signal);
          return [];
        } catch (thrown) {
          signal.throwIfAborted();
          return [`${name}: ${asCoveyError(thrown).message}`];
        }
      });
      return (await Promise.all(tries)).flat();
    },
    follow: (signal) => {
      const tell = ({ message, hint = '' }: CoveyError) =>
        logger.warn(`Apps with secrets cannot start on this node: ${joinSentences([message, hint])}`);
      return poll(
        () => look(signal),
        { intervalMs: times.again, retryMs: times.first, onError: tell },
        signal,
      );
    },
  };
}
