import { FOLLOW_PREFIX } from '../../app/keys.ts';
import type { AccessFeature } from '../access/index.ts';
import type { Core, Feature } from '../feature.ts';
import type { ReleasesFeature } from '../releases/index.ts';
import type { SecretsFeature } from '../secrets/index.ts';
import type { VolumesFeature } from '../volumes/index.ts';
import { branchPollJobs } from './branch-poll-jobs.ts';
import { declaredFollowJobs } from './declared-follow-jobs.ts';
import { followHandler } from './follow.ts';
import { createFollowWatcher, type FollowWatcher } from './follow-watcher.ts';
import { createGitWebhookHandler, type HandleGitWebhook } from './git-webhooks.ts';
import { mergeRequestJobs } from './merge-request-jobs.ts';
import { linkedCopyRemovalJobs } from './previews/linked-copy-removal-jobs.ts';
import { previewRemovalJobs } from './previews/preview-removal-jobs.ts';
import { followProblemSource, unconfinedPreviewProblems } from './problems.ts';
import { FOLLOW_ACCESS_RULES } from './rules.ts';
import { createCommitStatusSender } from './status-sender.ts';

export interface FollowFeature extends Feature {
  follows: FollowWatcher;
  handleWebhook: HandleGitWebhook;
  /** Returns whether any app accepts webhooks from its git server. */
  acceptsWebhooks: () => boolean;
}

/** Automatic deploys: follows branches, deploys and removes previews, and reports commit statuses. */
export function followFeature(
  { signal, consul, docker, store, peers, watched, cluster: { node, kv, logger }, assembled }: Core,
  { authenticateDelegator }: AccessFeature,
  { vault }: SecretsFeature,
  { git }: ReleasesFeature,
  { checkClock }: VolumesFeature,
): FollowFeature {
  const follows = createFollowWatcher({ kv: consul.kv, changed: watched.memory, logger });
  const followProblems = followProblemSource(follows.get, authenticateDelegator);
  return {
    follows,
    handleWebhook: createGitWebhookHandler({ kv, vault, follows, view: watched.view.get, logger, signal }),
    acceptsWebhooks: () => [...follows.get().values()].some(({ webhook }) => webhook !== undefined),
    rules: FOLLOW_ACCESS_RULES,
    handlers: { Cluster: { Follow: followHandler({ node, port: peers.port, kv, vault, logger }) } },
    jobs: () => {
      const { calls } = assembled();
      const sendStatus = createCommitStatusSender({ vault, logger });
      const deps = { node, kv, follows, git, authenticateDelegator, sendStatus, logger };
      return [
        declaredFollowJobs(deps),
        branchPollJobs({ ...deps, engine: docker, deploy: calls.Deploy }),
        mergeRequestJobs({ ...deps, cluster: calls }),
        previewRemovalJobs({ ...deps, destroy: calls.Destroy, store, checkClock }),
        linkedCopyRemovalJobs({ ...deps, destroy: calls.Destroy }),
      ];
    },
    tasks: { 'automatic deploys': follows.run },
    problems: (state) => [...followProblems(state), unconfinedPreviewProblems(state.apps)],
    appKeyPrefix: FOLLOW_PREFIX,
  };
}
