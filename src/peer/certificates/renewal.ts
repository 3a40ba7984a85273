import { X509Certificate } from 'node:crypto';
import { dirname, join } from 'node:path';
import { CERTIFICATE_PREFIX } from '../../app/keys.ts';
import { type Config, renewedIn } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Member } from '../../consul/members.ts';
import { readIfThere, writeIfChanged } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { Renewer } from '../../rpc/ca.ts';
import { type LiveTls, renewalOf, type TlsPaths } from '../../rpc/tls.ts';

const AGAIN = 60_000;

export interface RenewalDeps {
  node: string;
  paths: TlsPaths & { renewed: string };
  tls: Pick<LiveTls, 'refresh' | 'cert' | 'ca'>;
  kv: Pick<Kv, 'get' | 'cas' | 'list' | 'remove'>;
  members: () => Promise<Member[]>;
  logger: Pick<Logger, 'info' | 'warn'>;
}

export function tlsPathsOf({ tls, state }: Pick<Config, 'tls' | 'state'>): RenewalDeps['paths'] {
  const { ca, cert, key } = tls;
  return { ca, cert, key, renewed: renewedIn(state) };
}

/**
 * Keeps this peer's certificate from ending: shows it in Consul, and takes from there the same one
 * with a later end, as whoever has the authority's key puts it there, a peer (`ca.key` beside its
 * `ca.pem`) or an operator (`covey ca renew`). Consul answers also when no peer trusts another one
 * any more. Ends by the signal.
 */
export async function followCertificate(deps: RenewalDeps, signal: AbortSignal): Promise<void> {
  await poll(
    () => lookAtCertificates(deps, signal),
    {
      intervalMs: AGAIN,
      onError: ({ message }) => deps.logger.warn(`Cannot renew node certificates: ${message}`),
    },
    signal,
  );
}

/** Looks at the files and Consul's for this node, and with the authority's key at those of all. */
export async function lookAtCertificates(deps: RenewalDeps, signal: AbortSignal): Promise<void> {
  const { node, paths, tls, kv, logger } = deps;
  await tls.refresh();
  if (tls.cert === '') return;
  const key = `${CERTIFICATE_PREFIX}${node}`;
  const there = await kv.get(key, { signal });
  const own = new X509Certificate(tls.cert);
  const renewed = there && renewalOf(own, there.value, new X509Certificate(tls.ca));
  if (there && renewed) {
    await writeIfChanged(paths.renewed, there.value, { sync: true });
    await tls.refresh();
    logger.info(`Installed this node's renewed certificate, valid until ${renewed.validTo}`);
  } else if (there?.value !== tls.cert) {
    await kv.cas(key, tls.cert, there?.modifyIndex ?? 0, signal);
  }
  await tendAll(deps, signal);
}

/**
 * Renews what ends soon, where this node has the authority's key, and forgets that of nodes that
 * have left. Of several peers the first one wins.
 */
async function tendAll({ paths, kv, members, logger }: RenewalDeps, signal: AbortSignal): Promise<void> {
  const renewer = await renewerIn(dirname(paths.ca));
  const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
  for (const { key, value, modifyIndex } of await kv.list(CERTIFICATE_PREFIX, { signal })) {
    const name = key.slice(CERTIFICATE_PREFIX.length);
    if (!present.includes(name)) {
      // One that joins again shows it again.
      await kv.remove(key, modifyIndex, signal);
      continue;
    }
    const renewed = await renewer?.renew(name, value);
    if (renewed !== undefined && (await kv.cas(key, renewed, modifyIndex, signal)) !== undefined)
      logger.info(`Renewed the certificate of ${name}`);
  }
}

/** Undefined where the authority's key is not there. */
async function renewerIn(folder: string): Promise<Renewer | undefined> {
  if ((await readIfThere(join(folder, 'ca.key'))) === undefined) return undefined;
  // Loaded when needed: X.509 takes as long to load as all the rest.
  const { openRenewer } = await import('../../rpc/ca.ts');
  return await openRenewer(folder);
}
