import type { Delegator } from '../../access/delegation.ts';
import { delegatorOfFollow, type Follow } from '../../app/follow.ts';
import { formatHours } from '../../app/hours.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import { updateScheduleOf } from '../../app/update-schedule.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { abbreviateCommit } from '../../engine/planner/release-steps.ts';
import type { Following } from '../../generated/covey/v1/Following.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { type AuthenticateDelegator, automaticCallerFor } from '../access/index.ts';
import type { ProblemSource } from '../feature.ts';
import { tenantOriginalOf } from '../tenants/index.ts';

type Follows = ReadonlyMap<string, Follow>;

/** Converts an app's follow settings to their API message. Returns null if it follows no branch. */
export function toFollowingMessage(follow: Follow | undefined): Following | null {
  if (follow === undefined) return null;
  const { by, hours, waiting, trials = '', reportError } = follow;
  return {
    by,
    notBetween: hours ? formatHours(hours) : '',
    trials,
    ...waiting,
    ...(reportError && { reportError }),
  };
}

/** Returns a problem for each failed automatic deploy and each failed merge request preview. */
export function followProblems(apps: readonly ExistingRecord[], follows: Follows): Problem[] {
  const deploys = waitingCommits(apps, follows).flatMap(
    ({ app, branch, waiting: { commit, why, failed } }) => {
      if (!failed) return [];
      if (commit === '')
        return statusProblem('branch-unreadable', {
          app,
          subject: branch,
          message: `Cannot check branch ${branch} of ${app} for new commits: ${why}`,
          fix: "Check that the branch exists and that the app's master can read the repository.",
        });
      return statusProblem('commit-not-deployed', {
        app,
        subject: commit,
        message: `Commit ${abbreviateCommit(commit)} of branch ${branch} was not deployed to ${app}: ${why}`,
        fix: 'Correct the cause, then push a new commit or deploy the app manually.',
      });
    },
  );
  const previews = apps.flatMap(({ name: app }) =>
    (follows.get(app)?.requests ?? [])
      .filter(({ isOpen, why }) => isOpen && why)
      .map(({ number, branch, why }) =>
        statusProblem('preview-failed', {
          app,
          subject: String(number),
          message: `The preview of merge request ${number} (branch ${branch}) of ${app} failed: ${why}`,
          fix: 'Correct the cause, then push a new commit to the merge request.',
        }),
      ),
  );
  return [...deploys, ...previews];
}

/** Returns a notice for each new commit whose automatic deploy is delayed on purpose. */
function followNotices(apps: readonly ExistingRecord[], follows: Follows): Problem[] {
  return waitingCommits(apps, follows)
    .filter(({ waiting }) => !waiting.failed)
    .map(({ app, branch, waiting: { commit, why } }) =>
      statusProblem('commit-waiting', {
        app,
        subject: commit,
        message: `Commit ${abbreviateCommit(commit)} of branch ${branch} is not deployed to ${app} yet: ${why}`,
      }),
    );
}

function waitingCommits(apps: readonly ExistingRecord[], follows: Follows) {
  return apps.flatMap(({ name: app, record }) => {
    const waiting = follows.get(app)?.waiting;
    return waiting ? [{ app, branch: gitSourceOf(record).branch, waiting }] : [];
  });
}

export const followProblemSource =
  (follows: () => Follows, authenticate: AuthenticateDelegator): ProblemSource =>
  ({ apps }) => [
    deniedAutomationProblems(apps, follows(), authenticate),
    followProblems(apps, follows()),
    followNotices(apps, follows()),
  ];

/** Returns a problem for each preview that runs a tenant's code without the tenant's limits. */
export function unconfinedPreviewProblems(apps: readonly ExistingRecord[]): Problem[] {
  return apps.flatMap((preview) => {
    const original = tenantOriginalOf(preview, apps);
    if (original === undefined) return [];
    const { branch } = gitSourceOf(preview.record);
    return statusProblem('preview-unconfined', {
      app: preview.name,
      message: `The preview ${preview.name} runs code of the tenant ${original.record.owner} without the tenant's limits, because an older version of covey created it.`,
      fix: `To apply the limits, deploy it again with \`covey app preview ${shellQuote(original.name)} ${shellQuote(branch)}\`.`,
    });
  });
}

/**
 * Returns a problem for each app whose automatic deploys or scheduled updates run as a person who
 * may no longer deploy it. They are reported before a commit or an image is waiting.
 */
export function deniedAutomationProblems(
  apps: readonly ExistingRecord[],
  follows: ReadonlyMap<string, Follow>,
  authenticate: AuthenticateDelegator,
): Problem[] {
  return apps.flatMap((app) => {
    const { name, record } = app;
    const follow = follows.get(name);

    function problemsOf(subject: 'follow' | 'update', delegator: Delegator, title: string): Problem[] {
      try {
        automaticCallerFor(authenticate, delegator, record, subject);
        return [];
      } catch (thrown) {
        const { code, message, hint = '' } = asCoveyError(thrown);
        // The users are unknown only without Consul, which is a problem of its own.
        if (code === 'unavailable') return [];
        const command = takeOverCommand(app, subject === 'follow' && !follow?.declared);
        const takeOver = command ? `To run them with your own permissions, run \`${command}\`.` : '';
        return [
          statusProblem('automation-denied', {
            app: name,
            subject,
            message: `${title} of ${name} have stopped: ${message}`,
            fix: joinSentences([takeOver, hint].filter(Boolean)),
          }),
        ];
      }
    }

    const deploys = follow?.trials ? 'Automatic deploys and merge request previews' : 'Automatic deploys';
    return [
      ...(follow ? problemsOf('follow', delegatorOfFollow(follow), deploys) : []),
      ...(updateScheduleOf(record) && record.deployed_by
        ? problemsOf('update', record.deployed_by, 'Scheduled updates')
        : []),
    ];
  });
}

/** The automation in a compose file runs as the last deployer, or always as the app's tenant. */
function takeOverCommand({ name, record }: ExistingRecord, isEnabledByCommand: boolean): string | undefined {
  if (isEnabledByCommand) return `covey app follow on ${shellQuote(name)}`;
  if (record.owner) return undefined;
  return `${deployCommandOf(record)} --same-commit`;
}
