import { formatInternalRoot, type InternalRoot, parseInternalRoot } from '../../app/internal-root.ts';
import { INTERNAL_ROOT_KEY } from '../../app/keys.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Member } from '../../consul/members.ts';
import type { Roots } from '../../doctor/certificates.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { poll } from '../../lib/retry.ts';
import type { CaddyStorage } from '../../proxy/certificates/storage.ts';
import type { Root } from '../../proxy/certificates/x509.ts';
import { askOthers, LOOKS } from '../others.ts';
import { assertSeen, type Givers } from './givers.ts';

export interface RootDeps {
  node: string;
  kv: Pick<Kv, 'get' | 'cas'>;
  members: () => Promise<Member[]>;
  storage: Pick<CaddyStorage, 'isThere' | 'root' | 'isConsistent' | 'placeRoot' | 'dropOfOtherRoots'>;
  givers: Pick<Givers, 'root'>;
  live: () => Promise<string>;
  /** Has Caddy load its configuration anew, and with it what it signs by. */
  reload: () => void;
  /** Has Caddy issue anew what ends in another root; whether nothing more is to be done now. */
  reissue: (root: Root, signal: AbortSignal) => Promise<boolean>;
  logger: Logger;
  times?: typeof LOOKS;
}

/**
 * Keeps this node's internal root that of the cluster: Consul has its certificate, and its key
 * comes from a peer. The first node to look makes its own the cluster's. Until a key is had Caddy
 * goes on with what it has. Ends by the signal.
 */
export async function followRoot(deps: RootDeps, signal: AbortSignal): Promise<void> {
  const { logger, times = LOOKS } = deps;
  const tell = ({ message, hint = '' }: CoveyError) =>
    logger.warn(
      `Internal certificates may not chain to the cluster's root CA: ${joinSentences([message, hint])}`,
    );
  await poll(
    () => look(deps, signal),
    { intervalMs: times.again, retryMs: times.first, onError: tell },
    signal,
  );
}

/** Whether this node has the cluster's root, and its sites show nothing else. */
async function look(deps: RootDeps, signal: AbortSignal): Promise<boolean> {
  const { kv, storage, reload, reissue, logger } = deps;
  await assertSeen(storage);
  const own = await storage.root();
  const entry = await kv.get(INTERNAL_ROOT_KEY, { signal, consistent: true });
  if (entry === undefined) {
    if (own !== undefined) await claim(deps, own, signal);
    return false;
  }
  const agreed = parseInternalRoot(entry.value);
  const isOwn = own?.fingerprint === agreed.fingerprint;
  if (isOwn && (await storage.isConsistent())) return reissue(own, signal);
  const root = isOwn ? own : await fetchRoot(deps, agreed, signal);
  // Caddy would load it when an app comes here.
  await storage.dropOfOtherRoots(root, await deps.live());
  // The last that can fail: with the root in its place this would not be done again.
  await storage.placeRoot(root);
  reload();
  logger.info(
    { fingerprint: root.fingerprint },
    "Caddy now issues internal certificates with the cluster's root CA",
  );
  return reissue(root, signal);
}

/** Which root this node has, and which it should have. */
export async function rootsOf(
  { kv, storage }: { kv: Pick<Kv, 'get'>; storage: Pick<CaddyStorage, 'isThere' | 'root'> },
  signal: AbortSignal,
): Promise<Roots> {
  const [isSeen, own] = [await storage.isThere(), await storage.root()];
  const entry = await kv.get(INTERNAL_ROOT_KEY, { signal });
  const agreed = entry && parseInternalRoot(entry.value).fingerprint;
  return { isSeen, own: own?.fingerprint, agreed };
}

/** Whoever writes it first has the cluster's root; the others see it the next time. */
async function claim({ node, kv, logger }: RootDeps, own: Root, signal: AbortSignal): Promise<void> {
  const { fingerprint, certificate } = own;
  const value = formatInternalRoot({ fingerprint, certificate, node, since: new Date().toISOString() });
  if ((await kv.cas(INTERNAL_ROOT_KEY, value, 0, signal)) === undefined) return;
  logger.info({ fingerprint }, "Published this node's internal root CA as the cluster's root CA");
}

/** Asks who had it first, then all others that are alive. */
async function fetchRoot(
  { node, members, givers }: RootDeps,
  { fingerprint, node: first }: InternalRoot,
  signal: AbortSignal,
): Promise<Root> {
  const ask = (name: string) => givers.root(name, fingerprint, signal);
  const found = await askOthers({ node, members }, first, ask, signal);
  if ('given' in found) return found.given;
  throw new CoveyError('unavailable', `Cannot fetch the cluster's root CA from another node. ${found.why}`, {
    hint:
      `Start ${first} or another node that has the root CA. Until then, ` +
      'this node issues internal certificates with its own.',
  });
}
