import { createMountAccess } from '../../../docker/mount-access.ts';
import { renameSteps } from '../../../engine/actions/table.ts';
import { createPushedRepositories } from '../../../git/pushed-repositories.ts';
import type { Core, Feature } from '../../feature.ts';
import type { OperationsFeature } from '../../operations/feature.ts';
import type { ReleasesFeature } from '../../releases/feature.ts';
import type { SecretsFeature } from '../../secrets/feature.ts';
import type { VolumesFeature } from '../../volumes/feature.ts';
import { renameHandler } from './rename-handler.ts';
import { RENAME_ACCESS_RULES } from './rules.ts';
import { createSecretRenaming } from './secrets.ts';

/** `covey rename`: gives an app and everything that belongs to it another name. */
export function renameFeature(
  { config, consul, docker, store, cluster, engine }: Core,
  { withProgressLog }: OperationsFeature,
  { vault }: SecretsFeature,
  { isShared }: VolumesFeature,
  { compose }: ReleasesFeature,
): Feature {
  return {
    rules: RENAME_ACCESS_RULES,
    handlers: { Cluster: { Rename: withProgressLog(renameHandler({ ...engine, vault })) } },
    steps: [
      renameSteps.bind({
        engine: docker,
        compose,
        store,
        registration: consul.registration,
        deployRoot: cluster.deployRoot,
        isShared,
        mountAccess: createMountAccess({ socket: config.docker.socket }),
        pushed: createPushedRepositories(config.deploy),
        secrets: createSecretRenaming(vault),
      }),
    ],
  };
}
