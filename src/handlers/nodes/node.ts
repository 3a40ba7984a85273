import type { Contents } from '../../backups/contents.ts';
import type { TryBackup } from '../../backups/proofs.ts';
import type { Served } from '../../cluster/served.ts';
import type { View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import type { Examine } from '../../doctor/check.ts';
import type { Reply, Request } from '../../gossip/gossip.ts';
import { parseRequest, wireReply } from '../../gossip/wire.ts';
import { NODE_ARCHITECTURE } from '../../lib/architecture.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { lookAt } from '../../volumes/look.ts';
import type { Purger } from '../../volumes/purge.ts';
import type { Store } from '../../volumes/store.ts';
import type { Deps } from '../deps.ts';
import type { SecretKeyDeps } from '../secrets/key.ts';
import type { OutdatedHere } from '../status/outdated.ts';
import type { ShowProxies } from '../status/render.ts';
import type { SitesHere, trafficHere } from '../status/traffic.ts';
import type { CertificateDeps } from './certificates.ts';
import type { Membership } from './membership.ts';

export interface NodeDeps {
  node: string;
  version: string;
  engine: Engine;
  served: Served;
  view: () => View | undefined;
  show: ShowProxies;
  examine: Examine;
  store: Pick<Store, 'snapshots' | 'volumePath' | 'snapshotPath'>;
  lookAt: typeof lookAt;
  /** The directory that contains the release directories. */
  deployRoot: string;
  purger: Pick<Purger, 'plan'>;
  kv: Pick<Kv, 'get' | 'watch'>;
  /** Handles a gossip message from another node and returns the reply. */
  hear: (request: Request) => Reply;
  membership: Pick<Membership, 'leave'>;
  caddy: CertificateDeps;
  secretKeys: SecretKeyDeps;
  backups: Contents;
  tryBackup: TryBackup;
  sites: SitesHere;
  held: Parameters<typeof trafficHere>[0]['held'];
  outdated: OutdatedHere;
}

export function awaitGeneration({ served }: NodeDeps): Handlers['Peer']['AwaitGeneration'] {
  return async (request, { signal }) => ({
    error: await served.await(request.app, request.generation, signal),
  });
}

export function observe({ node, memory }: Pick<Deps, 'node' | 'memory'>): Handlers['Peer']['Observe'] {
  return async () => memory.nodes().find(({ name }) => name === node) ?? {};
}

export function hello({ node, version }: NodeDeps): Handlers['Peer']['Hello'] {
  return async () => ({ name: node, version, timeMs: Date.now(), architecture: NODE_ARCHITECTURE });
}

/** Handles a gossip message from another node. Errors: `invalid`. */
export function gossip({ hear }: Pick<NodeDeps, 'hear'>): Handlers['Peer']['Gossip'] {
  return async (request) => ({ ...wireReply(hear(parseRequest(request))), timeMs: Date.now() });
}
