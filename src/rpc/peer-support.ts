import type { ProtectRequest } from '../generated/covey/v1/ProtectRequest.ts';
import type { UpRequest } from '../generated/covey/v1/UpRequest.ts';
import { CoveyError } from '../lib/errors.ts';
import { OLDEST_PEER_VERSION, UPGRADE_PATH_HINT } from '../lib/peer-versions.ts';
import type { PeerConnection } from './connection.ts';
import { clusterMethods } from './proto.ts';

/**
 * Checks that the peer is not older than the previous release. It would ignore parts of an `Up`, and make
 * a protected site public. A supported peer checks the other nodes itself.
 * @throws CoveyError `refused`, with the upgrade path
 */
export async function assertPeerSupported(
  { connection, signal }: { connection: PeerConnection; signal: AbortSignal },
  { settings }: Pick<UpRequest, 'settings'> = {},
): Promise<void> {
  // The fields came with 0.5.0 and 0.6.0. Unlike the versions, they are also sent to tenants and deploy tokens.
  const { checksAddresses, combinesRules } = await connection.call(clusterMethods.Nodes, {}, { signal });
  if (checksAddresses && settings && !combinesRules)
    throw new CoveyError('refused', 'These settings need a newer version of covey on the nodes.', {
      hint: 'Finish the upgrade of the cluster, and try again.',
    });
  if (checksAddresses) return;
  throw new CoveyError(
    'refused',
    `This CLI can deploy only to nodes of covey ${OLDEST_PEER_VERSION} or later, and the peer is older.`,
    { hint: UPGRADE_PATH_HINT },
  );
}

/**
 * Checks that the peer will not make a rule admit more clients than the request means. A peer of 0.5.0
 * ignores `requiresBoth` and `exception`, and lets a new rule replace the app's others.
 * @throws CoveyError `refused`
 */
export async function assertProtectSupported(
  { connection, signal }: { connection: PeerConnection; signal: AbortSignal },
  { app, site = '', port, access, requiresBoth, exception }: ProtectRequest,
): Promise<void> {
  const usesNewFields = Boolean(requiresBoth || exception);
  const isForPort = Boolean(port) || /^\d+(?:\/tcp)?$/.test(site);
  if (isForPort || (access === 'public' && !usesNewFields)) return;
  if ((await connection.call(clusterMethods.Nodes, {}, { signal })).combinesRules) return;
  const { apps } = await connection.call(clusterMethods.Apps, {}, { signal });
  const hasSiteRules = apps.find(({ name }) => name === app)?.protections.some((rule) => rule.port === 0);
  if (usesNewFields || hasSiteRules)
    throw new CoveyError(
      'refused',
      `This change to the protection of ${app} needs a newer version of covey on the nodes.`,
      {
        hint: 'Finish the upgrade of the cluster, and try again.',
      },
    );
}
