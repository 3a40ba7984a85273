import { isInPeerImage } from '../../config/cli-environment.ts';
import { clusterCredentialDirs } from '../../config/live-settings.ts';
import { createRepositoryTarStream } from '../../docker/archive.ts';
import { type Compose, createCompose } from '../../docker/compose/compose.ts';
import { listArchivedReleases } from '../../docker/release-cleanup.ts';
import { composeWithRemovalHook } from '../../docker/removal-hook.ts';
import { checkoutSteps } from '../../engine/actions/table.ts';
import { createGit, type Git } from '../../git/git.ts';
import { createPushedRepositories } from '../../git/pushed-repositories.ts';
import { listReleaseDirs } from '../../lib/release-dirs.ts';
import type { Core, Feature } from '../feature.ts';
import type { LinksFeature } from '../links/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { TenantsFeature } from '../tenants/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { pushedHandler, pushHandler } from './push/push.ts';
import { createPushedCommits } from './push/pushed-commits.ts';
import { commitsHandler, releaseChangesHandler } from './release-changes.ts';
import { startReleaseTransfers } from './release-transfers.ts';
import { releasesHandler } from './releases.ts';
import { RELEASE_ACCESS_RULES } from './rules.ts';
import { type ReleaseDeps, releaseHandler } from './send-release.ts';
import { createReleaseWrites } from './writes/release-writes.ts';

export interface ReleasesFeature extends Feature {
  /** Runs `docker compose` for a release, with its secrets and its tenant's network. */
  compose: Compose;
  /** A git client that also resolves and checks out pushed commits. */
  git: Git;
}

/**
 * Fetches releases from git, from a user's push or from other nodes, lists the releases that an app
 * retains, and reports the data that apps write into them.
 */
export function releasesFeature(
  core: Core,
  { files }: SecretsFeature,
  { tenants, prepareOffline }: TenantsFeature,
  { pace }: VolumesFeature,
  { prepareLinks }: LinksFeature,
): ReleasesFeature {
  const { config, docker, peers, cluster, assembled } = core;
  const { node, kv, deployRoot, logger } = cluster;
  const commits = createPushedCommits({
    ...peers,
    node,
    kv,
    copies: createPushedRepositories(config.deploy),
    logger,
  });
  const git = commits.wrapGit(
    createGit({ sshDirectory: config.git.ssh, clusterSshDirectory: clusterCredentialDirs(config).ssh }),
  );
  const plainCompose = createCompose({
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
    socket: config.docker.socket,
    ...(isInPeerImage() && { program: 'docker-compose' }),
    secrets: files,
    variables: files.variables,
    driver: config.driver.name,
    joinNetwork: tenants.join,
    prepareOffline,
    prepareLinks,
    createNetworks: (networks, options) => docker.createPlainNetworks(networks, options),
  });
  const compose = composeWithRemovalHook(plainCompose, async (target) => {
    for (const feature of assembled().features) await feature.beforeContainerRemoval?.(target);
  });
  const releases: ReleaseDeps = {
    deployments: (app) => listReleaseDirs(deployRoot, app),
    putAway: (app) => listArchivedReleases(deployRoot, app),
    pack: createRepositoryTarStream,
  };
  const transfers = startReleaseTransfers({ ...peers, releases, pace, logger });
  return {
    ...createReleaseWrites(core),
    compose,
    git,
    rules: RELEASE_ACCESS_RULES,
    handlers: {
      Cluster: {
        Releases: releasesHandler(cluster),
        ReleaseChanges: releaseChangesHandler(cluster),
        Push: pushHandler({ ...cluster, pushed: commits.here }),
      },
      Peer: {
        Release: releaseHandler(releases),
        Commits: commitsHandler(releases),
        Pushed: pushedHandler({ pushed: commits.here }),
      },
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
    jobs: () => [commits.jobKind],
  };
}
