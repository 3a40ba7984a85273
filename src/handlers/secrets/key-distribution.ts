import { SECRET_KEY } from '../../app/keys.ts';
import {
  fetchFromAnyNode,
  listOtherLiveNodes,
  type OtherNodesDeps,
  PEER_POLL_TIMES_MS,
} from '../../cluster/other-nodes.ts';
import type { Kv } from '../../consul/kv.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import { connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { generateSecretKey, type SecretKey, secretKeyFromBytes } from './vault/cipher.ts';
import type { Keyring } from './vault/keyring.ts';
import { parseActiveSecretKey } from './vault/stored-secret.ts';
import type { SecretKeys } from './vault/vault.ts';

/** The deadlines for reading a key from a node, and for making a node fetch one from here. */
const DEADLINE_MS = { give: 5_000, take: 10_000 };

/** Exchanges encryption keys with other nodes. Errors: those of a gRPC call. */
export interface SecretKeyClient {
  /**
   * Fetches a key. Errors: also `not-found` if the node does not have it, and `invalid` if the node
   * sends another key.
   */
  fetch(node: string, fingerprint: string, signal: AbortSignal): Promise<SecretKey>;
  /** Resolves once the node has the key, which it fetches from the node `from` if necessary. */
  requestFetch(
    node: string,
    request: { fingerprint: string; from: string },
    signal: AbortSignal,
  ): Promise<void>;
}

export function createSecretKeyClient(peers: PeerDirectory): SecretKeyClient {
  return {
    fetch: async (node, fingerprint, signal) => {
      const peer = await connectionTo(peers, node);
      const options = { signal, deadline: DEADLINE_MS.give };
      const key = secretKeyFromBytes((await peer.call(peerMethods.SecretKey, { fingerprint }, options)).key);
      if (key.fingerprint === fingerprint) return key;
      throw new CoveyError(
        'invalid',
        `${node} sent an encryption key that does not match the fingerprint ${fingerprint}.`,
      );
    },
    requestFetch: async (node, request, signal) => {
      const peer = await connectionTo(peers, node);
      await peer.call(peerMethods.SecretKey, request, { signal, deadline: DEADLINE_MS.take });
    },
  };
}

/** Manages the encryption keys for secrets on this node, and distributes them between nodes. */
export interface NodeSecretKeys extends SecretKeys {
  /** Fetches a key from the node `from`, unless this node has it. */
  take(fingerprint: string, from: string, signal: AbortSignal): Promise<void>;
  /** Keeps fetching the keys that the cluster uses, until the signal aborts. */
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeSecretKeys(
  deps: OtherNodesDeps & {
    ring: Keyring;
    client: SecretKeyClient;
    kv: Pick<Kv, 'get'>;
    logger: Pick<Logger, 'warn' | 'info'>;
    times?: typeof PEER_POLL_TIMES_MS;
  },
): NodeSecretKeys {
  const { node, ring, client, kv, logger, times = PEER_POLL_TIMES_MS } = deps;

  async function store(key: SecretKey): Promise<SecretKey> {
    await ring.add(key);
    logger.info({ fingerprint: key.fingerprint }, "Stored an encryption key for the cluster's secrets");
    return key;
  }

  const getKey = async (fingerprint: string, signal: AbortSignal, first = ''): Promise<SecretKey> => {
    const own = await ring.find(fingerprint);
    if (own) return own;
    const fetchFrom = (name: string) => client.fetch(name, fingerprint, signal);
    const result = await fetchFromAnyNode(deps, first, fetchFrom, signal);
    if ('given' in result) return store(result.given);
    throw new CoveyError(
      'unavailable',
      `${node} does not have the encryption key for secrets (${fingerprint.slice(0, 8)}) and cannot fetch it from another node. ${result.why}`,
      {
        hint:
          'Start a node that has the key, ' +
          'or copy secret-keys.json from a backup to /var/lib/covey on this node. ' +
          'See docs/guides/encryption-key.md, "If the key is lost".',
      },
    );
  };

  async function fetchActiveKeys(signal: AbortSignal): Promise<void> {
    const entry = await kv.get(SECRET_KEY, { signal });
    if (entry === undefined) return;
    const { fingerprint, next, node: first } = parseActiveSecretKey(entry.value);
    for (const each of next === undefined ? [fingerprint] : [fingerprint, next])
      await getKey(each, signal, first);
  }

  return {
    of: getKey,
    make: () => store(generateSecretKey()),
    take: async (fingerprint, from, signal) => {
      if ((await ring.find(fingerprint)) === undefined)
        await store(await client.fetch(from, fingerprint, signal));
    },
    spread: async (fingerprint, signal) => {
      const attempts = (await listOtherLiveNodes(deps)).map(async (name) => {
        try {
          await client.requestFetch(name, { fingerprint, from: node }, signal);
          return [];
        } catch (thrown) {
          signal.throwIfAborted();
          return [`${name}: ${asCoveyError(thrown).message}`];
        }
      });
      return (await Promise.all(attempts)).flat();
    },
    run: (signal) => {
      const logFailure = ({ message, hint = '' }: CoveyError) =>
        logger.warn(`Apps with secrets cannot start on this node: ${joinSentences([message, hint])}`);
      return poll(
        () => fetchActiveKeys(signal),
        { intervalMs: times.again, retryMs: times.first, onError: logFailure },
        signal,
      );
    },
  };
}
