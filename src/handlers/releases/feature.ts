import { isInPeerImage } from '../../config/cli-environment.ts';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { createTarStream } from '../../docker/archive.ts';
import { type Compose, createCompose } from '../../docker/compose/compose.ts';
import { listArchivedReleases } from '../../docker/release-cleanup.ts';
import { composeWithRemovalHook } from '../../docker/removal-hook.ts';
import { checkoutSteps } from '../../engine/actions/table.ts';
import { listReleaseDirs } from '../../lib/release-dirs.ts';
import type { Core, Feature } from '../feature.ts';
import type { SecretsFeature } from '../secrets/feature.ts';
import type { TenantsFeature } from '../tenants/feature.ts';
import type { VolumesFeature } from '../volumes/feature.ts';
import type { PushFeature } from './push/feature.ts';
import { commitsHandler, releaseChangesHandler } from './release-changes.ts';
import { startReleaseTransfers } from './release-transfers.ts';
import { releasesHandler } from './releases.ts';
import { RELEASE_ACCESS_RULES } from './rules.ts';
import { type ReleaseDeps, releaseHandler } from './send-release.ts';

export interface ReleasesFeature extends Feature {
  /** Runs `docker compose` for a release, with its secrets and its tenant's network. */
  compose: Compose;
}

/** Fetches releases from git or from other nodes, and lists the releases that an app retains. */
export function releasesFeature(
  { config, docker, peers, cluster, assembled }: Core,
  { files }: SecretsFeature,
  { tenants }: TenantsFeature,
  { pace }: VolumesFeature,
  { git }: PushFeature,
): ReleasesFeature {
  const { deployRoot, logger } = cluster;
  const plainCompose = createCompose({
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
    socket: config.docker.socket,
    ...(isInPeerImage() && { program: 'docker-compose' }),
    secrets: files,
    variables: files.variables,
    driver: config.driver.name,
    joinNetwork: tenants.join,
    createNetworks: (networks, signal) => docker.createLowMtuNetworks(networks, { signal }),
  });
  const compose = composeWithRemovalHook(plainCompose, async (target) => {
    for (const feature of assembled().features) await feature.beforeContainerRemoval?.(target);
  });
  const releases: ReleaseDeps = {
    deployments: (app) => listReleaseDirs(deployRoot, app),
    putAway: (app) => listArchivedReleases(deployRoot, app),
    pack: createTarStream,
  };
  const transfers = startReleaseTransfers({ ...peers, releases, pace, logger });
  return {
    compose,
    rules: RELEASE_ACCESS_RULES,
    handlers: {
      Cluster: { Releases: releasesHandler(cluster), ReleaseChanges: releaseChangesHandler(cluster) },
      Peer: { Release: releaseHandler(releases), Commits: commitsHandler(releases) },
    },
    steps: [
      checkoutSteps.bind({
        git,
        copyReleaseFromNode: transfers.take,
        compose,
        engine: docker,
        deployRoot,
        driver: config.driver.name,
      }),
    ],
    streams: transfers,
  };
}
