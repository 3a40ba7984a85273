import { ensurePrefixToken } from '../../consul/prefix-tokens.ts';
import type { Core, Feature } from '../feature.ts';
import { secretKeyHandler } from './key-handler.ts';
import { createNodeSecrets, type NodeSecrets } from './node-secrets.ts';
import { SECRET_ACCESS_RULES } from './rules.ts';
import {
  removeSecretHandler,
  rotateSecretsHandler,
  type SecretHandlerDeps,
  secretsHandler,
  setSecretHandler,
} from './secret-handlers.ts';
import { type AppVariables, createAppVariables } from './variable-versions.ts';

export type SecretsFeature = Feature & Pick<NodeSecrets, 'vault' | 'files'> & { variables: AppVariables };

/** Stores the secrets of apps encrypted in Consul, and provides them to containers in memory. */
export function secretsFeature({
  config,
  consul,
  docker,
  peers,
  watched,
  cluster: { kv, logger },
}: Core): SecretsFeature {
  const { vault, files, here, run } = createNodeSecrets({
    ...peers,
    config,
    encrypted: peers.tls !== undefined,
    kv,
    members: consul.members,
    view: watched.view.get,
    engine: docker,
    changes: watched.apps,
    logger,
  });
  const deps: SecretHandlerDeps = {
    kv,
    logger,
    vault,
    openPlace: (name, signal) => ensurePrefixToken(consul.client, name, signal),
  };
  return {
    vault,
    files,
    variables: createAppVariables({ kv, vault }),
    rules: SECRET_ACCESS_RULES,
    handlers: {
      Cluster: {
        Secrets: secretsHandler(deps),
        SetSecret: setSecretHandler(deps),
        RemoveSecret: removeSecretHandler(deps),
        RotateSecrets: rotateSecretsHandler(deps),
      },
      Peer: { SecretKey: secretKeyHandler(here) },
    },
    tasks: { secrets: run },
    checks: [files.check],
  };
}
