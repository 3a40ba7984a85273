import type { ClusterView } from '../../cluster/view.ts';
import type { Config } from '../../config/schema.ts';
import type { Kv } from '../../consul/kv.ts';
import type { ConsulMembers } from '../../consul/members.ts';
import type { Engine } from '../../docker/engine.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Watched } from '../../lib/watched.ts';
import type { PeerDirectory } from '../../rpc/peer-client.ts';
import { createNodeSecretKeys, createSecretKeyClient } from './key-distribution.ts';
import type { SecretKeyDeps } from './key-handler.ts';
import { createSecretFiles, type NodeSecretFiles } from './secret-files.ts';
import { openKeyring } from './vault/keyring.ts';
import { createVault, type Vault } from './vault/vault.ts';

/** The components that store the secrets of apps and provide them on this node. */
export interface NodeSecrets {
  vault: Vault;
  files: NodeSecretFiles;
  here: SecretKeyDeps;
  run(signal: AbortSignal): Promise<void>;
}

export function createNodeSecrets(
  deps: PeerDirectory & {
    config: Pick<Config, 'node' | 'run' | 'state'>;
    encrypted: boolean;
    kv: Kv;
    members: Pick<ConsulMembers, 'list'>;
    view: () => ClusterView | undefined;
    engine: Pick<Engine, 'containers'>;
    /** Fires when the records or the containers change. */
    changes: Pick<Watched<void>, 'changes'>;
    logger: Logger;
  },
): NodeSecrets {
  const { config, encrypted, kv, members, view, engine, changes, logger } = deps;
  const { node, run, state } = config;
  const ring = openKeyring(state);
  const client = createSecretKeyClient(deps);
  const keys = createNodeSecretKeys({ node, members: () => members.list(), ring, client, kv, logger });
  const vault = createVault({ node, kv, keys });
  const hasContainers = async (project: string) => (await engine.containers({ project })).length > 0;
  const files = createSecretFiles({ node, run, state, vault, view, hasContainers, logger });

  async function sweep(signal: AbortSignal): Promise<void> {
    for await (const _ of changes.changes(signal))
      await files
        .sweep()
        .catch((thrown) => logger.warn(`Cannot remove unused secret files: ${asCoveyError(thrown).message}`));
  }

  return {
    vault,
    files,
    here: { encrypted, find: ring.find, take: keys.take },
    run: async (signal) => {
      await Promise.all([keys.run(signal), sweep(signal)]);
    },
  };
}
