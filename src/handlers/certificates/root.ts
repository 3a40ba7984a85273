import { formatInternalRoot, type InternalRoot, parseInternalRoot } from '../../app/internal-root.ts';
import { INTERNAL_ROOT_KEY } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { fetchFromAnyNode, PEER_POLL_TIMES_MS } from '../../cluster/other-nodes.ts';
import type { Kv } from '../../consul/kv.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import type { RootKeyPair } from '../../proxy/certificates/x509.ts';
import { assertCaddyStorageMounted, type CertificateClient } from './fetch.ts';

export interface InternalRootDeps extends Pick<ClusterContext, 'node' | 'logger' | 'members'> {
  kv: Pick<Kv, 'get' | 'cas'>;
  storage: Pick<
    CaddyStorage,
    'isAccessible' | 'root' | 'isConsistent' | 'installRoot' | 'removeFromOtherRoots'
  >;
  client: Pick<CertificateClient, 'root'>;
  live: () => Promise<string>;
  /** Makes Caddy reload its configuration, which also reloads its root CA. */
  reload: () => void;
  /**
   * Makes Caddy reissue the certificates that chain to another root CA. Returns whether there is
   * nothing left to do for now.
   */
  reissue: (root: RootKeyPair, signal: AbortSignal) => Promise<boolean>;
  times?: typeof PEER_POLL_TIMES_MS;
}

/**
 * Keeps this node's internal root CA equal to the cluster's, until the signal aborts. Consul stores
 * the root's certificate, and its key is fetched from a peer. The first node to check publishes its
 * own root as the cluster's. Caddy keeps using its current root until the key has been fetched.
 */
export async function runInternalRootSync(deps: InternalRootDeps, signal: AbortSignal): Promise<void> {
  const { logger, times = PEER_POLL_TIMES_MS } = deps;
  const logFailure = ({ message, hint = '' }: CoveyError) =>
    logger.warn(
      `Internal certificates may not chain to the cluster's root CA: ${joinSentences([message, hint])}`,
    );
  await poll(
    () => syncRoot(deps, signal),
    { intervalMs: times.again, retryMs: times.first, onError: logFailure },
    signal,
  );
}

/**
 * Returns whether this node has the cluster's root CA and no certificate is left to reissue for
 * now.
 */
async function syncRoot(deps: InternalRootDeps, signal: AbortSignal): Promise<boolean> {
  const { kv, storage, reload, reissue, logger } = deps;
  await assertCaddyStorageMounted(storage);
  const own = await storage.root();
  const entry = await kv.get(INTERNAL_ROOT_KEY, { signal, consistent: true });
  if (entry === undefined) {
    if (own !== undefined) await publishRoot(deps, own, signal);
    return false;
  }
  const clusterRoot = parseInternalRoot(entry.value);
  const isOwn = own?.fingerprint === clusterRoot.fingerprint;
  if (isOwn && (await storage.isConsistent())) return reissue(own, signal);
  const root = isOwn ? own : await fetchRoot(deps, clusterRoot, signal);
  // Caddy would load these stale certificates when their app moves to this node.
  await storage.removeFromOtherRoots(root, await deps.live());
  // This must be the last step that can fail: once the root is installed, this code does not run
  // again.
  await storage.installRoot(root);
  reload();
  logger.info(
    { fingerprint: root.fingerprint },
    "Caddy now issues internal certificates with the cluster's root CA",
  );
  return reissue(root, signal);
}

/** Returns the fingerprints of this node's root CA and of the cluster's. */
export async function readRootFingerprints(
  { kv, storage }: { kv: Pick<Kv, 'get'>; storage: Pick<CaddyStorage, 'isAccessible' | 'root'> },
  signal: AbortSignal,
): Promise<RootFingerprints> {
  const [isSeen, own] = [await storage.isAccessible(), await storage.root()];
  const entry = await kv.get(INTERNAL_ROOT_KEY, { signal });
  const agreed = entry && parseInternalRoot(entry.value).fingerprint;
  return { isSeen, own: own?.fingerprint, agreed };
}

/**
 * The first root that is written becomes the cluster's. The other nodes find it on their next poll.
 */
async function publishRoot(
  { node, kv, logger }: InternalRootDeps,
  own: RootKeyPair,
  signal: AbortSignal,
): Promise<void> {
  const { fingerprint, certificate } = own;
  const value = formatInternalRoot({ fingerprint, certificate, node, since: new Date().toISOString() });
  if ((await kv.cas(INTERNAL_ROOT_KEY, value, 0, signal)) === undefined) return;
  logger.info({ fingerprint }, "Published this node's internal root CA as the cluster's root CA");
}

/** Queries the node that published the root first, and then all other live nodes. */
async function fetchRoot(
  { node, members, client }: InternalRootDeps,
  { fingerprint, node: publisher }: InternalRoot,
  signal: AbortSignal,
): Promise<RootKeyPair> {
  const fetchFrom = (name: string) => client.root(name, fingerprint, signal);
  const result = await fetchFromAnyNode({ node, members }, publisher, fetchFrom, signal);
  if ('given' in result) return result.given;
  throw new CoveyError('unavailable', `Cannot fetch the cluster's root CA from another node. ${result.why}`, {
    hint:
      `Start ${publisher} or another node that has the root CA. Until then, ` +
      'this node issues internal certificates with its own.',
  });
}

/** The fingerprints of the node's internal root CA and of the cluster's. */
export interface RootFingerprints {
  /** False if the peer cannot access Caddy's storage. */
  isSeen: boolean;
  /** The node's root. Undefined until Caddy has created one. */
  own: string | undefined;
  /** The cluster's root. Undefined until a node has published it. */
  agreed: string | undefined;
}
