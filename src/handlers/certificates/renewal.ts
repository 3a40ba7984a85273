import { X509Certificate } from 'node:crypto';
import { dirname, join } from 'node:path';
import { CERTIFICATE_PREFIX } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { renewedCertificatePath } from '../../config/default-paths.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import { readIfExists, writeIfChanged } from '../../lib/files.ts';
import type { Logger } from '../../lib/logger.ts';
import { poll } from '../../lib/retry.ts';
import type { CertificateRenewer } from '../../rpc/ca.ts';
import { type LiveTls, renewalOf, type TlsPaths } from '../../rpc/tls.ts';

const POLL_INTERVAL_MS = 60_000;

export interface CertificateRenewalDeps extends Pick<ClusterContext, 'node' | 'members'> {
  paths: TlsPaths & { renewed: string };
  tls: Pick<LiveTls, 'refresh' | 'cert' | 'ca'>;
  kv: Pick<Kv, 'get' | 'cas' | 'list' | 'remove'>;
  logger: Pick<Logger, 'info' | 'warn'>;
}

export function tlsPathsOf({ tls, state }: Pick<Config, 'tls' | 'state'>): CertificateRenewalDeps['paths'] {
  const { ca, cert, key } = tls;
  return { ca, cert, key, renewed: renewedCertificatePath(state) };
}

/**
 * Keeps this peer's certificate from expiring, until the signal aborts. The peer publishes the
 * certificate in Consul and installs the renewal that it finds there. A renewal is written by a
 * peer that has `ca.key` next to its `ca.pem`, or by an operator with `covey cluster ca renew`. This goes
 * through Consul because Consul still works when the peers no longer trust each other.
 */
export async function runCertificateRenewal(
  deps: CertificateRenewalDeps,
  signal: AbortSignal,
): Promise<void> {
  await poll(
    () => syncNodeCertificates(deps, signal),
    {
      intervalMs: POLL_INTERVAL_MS,
      onError: ({ message }) => deps.logger.warn(`Cannot renew node certificates: ${message}`),
    },
    signal,
  );
}

/**
 * Publishes this node's certificate or installs its renewal. If this node has the CA key, it also
 * renews the certificates of all nodes.
 */
export async function syncNodeCertificates(deps: CertificateRenewalDeps, signal: AbortSignal): Promise<void> {
  const { node, paths, tls, kv, logger } = deps;
  await tls.refresh();
  if (tls.cert === '') return;
  const key = `${CERTIFICATE_PREFIX}${node}`;
  const published = await kv.get(key, { signal });
  const own = new X509Certificate(tls.cert);
  const renewed = published && renewalOf(own, published.value, new X509Certificate(tls.ca));
  if (published && renewed) {
    await writeIfChanged(paths.renewed, published.value, { sync: true });
    await tls.refresh();
    logger.info(`Installed this node's renewed certificate, valid until ${renewed.validTo}`);
  } else if (published?.value !== tls.cert) {
    await kv.cas(key, tls.cert, published?.modifyIndex ?? 0, signal);
  }
  await renewPublished(deps, signal);
}

/**
 * Renews the certificates that expire soon, if this node has the CA key, and deletes those of nodes
 * that have left. If several peers renew one, the first write wins.
 */
async function renewPublished(
  { paths, kv, members, logger }: CertificateRenewalDeps,
  signal: AbortSignal,
): Promise<void> {
  const renewer = await loadRenewer(dirname(paths.ca));
  const present = (await members()).filter(({ state }) => state !== 'left').map(({ name }) => name);
  for (const { key, value, modifyIndex } of await kv.list(CERTIFICATE_PREFIX, { signal })) {
    const name = key.slice(CERTIFICATE_PREFIX.length);
    if (!present.includes(name)) {
      // A node that joins again publishes its certificate again.
      await kv.remove(key, modifyIndex, signal);
      continue;
    }
    const renewed = await renewer?.renew(name, value);
    if (renewed !== undefined && (await kv.cas(key, renewed, modifyIndex, signal)) !== undefined)
      logger.info(`Renewed the certificate of ${name}`);
  }
}

/** Returns undefined if the directory does not contain the CA key. */
async function loadRenewer(directory: string): Promise<CertificateRenewer | undefined> {
  if ((await readIfExists(join(directory, 'ca.key'))) === undefined) return undefined;
  // Imported lazily, because the X.509 library takes as long to load as everything else together.
  const { openCertificateRenewer: openRenewer } = await import('../../rpc/ca.ts');
  return await openRenewer(directory);
}
