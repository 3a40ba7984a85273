import { clusterCredentialDirs } from '../../../config/live-settings.ts';
import { createGit, type Git } from '../../../git/git.ts';
import { createPushedRepositories } from '../../../git/pushed-repositories.ts';
import type { Core, Feature } from '../../feature.ts';
import { pushedHandler, pushHandler } from './push.ts';
import { createPushedCommits } from './pushed-commits.ts';
import { PUSH_ACCESS_RULES } from './rules.ts';

export interface PushFeature extends Feature {
  /** A git client that also resolves and checks out pushed commits. */
  git: Git;
}

/** `covey push`: receives commits from a user's checkout, and copies them between nodes. */
export function pushFeature({ config, peers, cluster }: Core): PushFeature {
  const { node, kv, logger } = cluster;
  const commits = createPushedCommits({
    ...peers,
    node,
    kv,
    copies: createPushedRepositories(config.deploy),
    logger,
  });
  return {
    git: commits.wrapGit(
      createGit({ sshDirectory: config.git.ssh, clusterSshDirectory: clusterCredentialDirs(config).ssh }),
    ),
    rules: PUSH_ACCESS_RULES,
    handlers: {
      Cluster: { Push: pushHandler({ ...cluster, pushed: commits.here }) },
      Peer: { Pushed: pushedHandler({ pushed: commits.here }) },
    },
    jobs: () => [commits.jobKind],
  };
}
