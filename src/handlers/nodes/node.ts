import type { ServedRoutes } from '../../cluster/served.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import type { GossipReplyMessage, GossipRequestMessage } from '../../gossip/gossip.ts';
import { encodeGossipReply, parseGossipRequest } from '../../gossip/wire.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import type { RunNodeChecks } from '../../lib/check.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { Purger } from '../../volumes/purge.ts';
import type { readVolumePath } from '../../volumes/read-path.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import type { BackupContents } from '../backups/contents/contents.ts';
import type { VerifyBackupCopy } from '../backups/verification/verification-state.ts';
import type { CertificateHandlerDeps } from '../certificates/handlers.ts';
import type { Deps } from '../core.ts';
import type { CheckLocalImages } from '../images/outdated-handlers.ts';
import type { InspectProxyConfig } from '../routes/render.ts';
import type { SecretKeyDeps } from '../secrets/key-handler.ts';
import type { LocalSiteTraffic, nodeTrafficHandler } from '../usage/traffic.ts';
import type { Membership } from './membership.ts';

export interface NodeDeps {
  node: string;
  version: string;
  engine: Engine;
  served: ServedRoutes;
  view: () => ClusterView | undefined;
  show: InspectProxyConfig;
  examine: RunNodeChecks;
  store: Pick<VolumeStore, 'snapshots' | 'volumePath' | 'snapshotPath'>;
  lookAt: typeof readVolumePath;
  /** The directory that contains the release directories. */
  deployRoot: string;
  purger: Pick<Purger, 'plan'>;
  kv: Pick<Kv, 'get' | 'watch'>;
  /** Handles a gossip message from another node and returns the reply. */
  hear: (request: GossipRequestMessage) => GossipReplyMessage;
  membership: Pick<Membership, 'leave'>;
  caddy: CertificateHandlerDeps;
  secretKeys: SecretKeyDeps;
  backups: BackupContents;
  tryBackup: VerifyBackupCopy;
  sites: LocalSiteTraffic;
  held: Parameters<typeof nodeTrafficHandler>[0]['held'];
  outdated: CheckLocalImages;
}

export function awaitGenerationHandler({ served }: NodeDeps): RpcHandlers['Peer']['AwaitGeneration'] {
  return async (request, { signal }) => ({
    error: await served.await(request.app, request.generation, signal),
  });
}

export function observeHandler({
  node,
  memory,
}: Pick<Deps, 'node' | 'memory'>): RpcHandlers['Peer']['Observe'] {
  return async () => memory.nodes().find(({ name }) => name === node) ?? {};
}

export function helloHandler({ node, version }: NodeDeps): RpcHandlers['Peer']['Hello'] {
  return async () => ({ name: node, version, timeMs: Date.now(), architecture: NODE_ARCHITECTURE });
}

/** Handles a gossip message from another node. Errors: `invalid`. */
export function gossipHandler({ hear }: Pick<NodeDeps, 'hear'>): RpcHandlers['Peer']['Gossip'] {
  return async (request) => ({ ...encodeGossipReply(hear(parseGossipRequest(request))), timeMs: Date.now() });
}
