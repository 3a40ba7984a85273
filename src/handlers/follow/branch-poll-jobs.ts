import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { delegatorOfFollow, type Follow, type WaitingCommit, withSkippedCommit } from '../../app/follow.ts';
import type { PastOperation } from '../../app/history.ts';
import { formatHours, isWithinHours } from '../../app/hours.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { appsOfMaster } from '../../cluster/app-queries.ts';
import { loadRecord } from '../../cluster/records.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { isInMaintenance } from '../../engine/operations/maintenance.ts';
import type { Git } from '../../git/git.ts';
import { asCoveyError, type CoveyError, type ErrorCode, ignoreCode } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Caller, RpcHandlers } from '../../rpc/handler.ts';
import { DEPLOY_REQUEST_DEFAULTS } from '../../workflows/deploy-request.ts';
import { type AuthenticateDelegator, automaticCallerFor } from '../access/index.ts';
import type { JobKind, ScheduledJob } from '../job.ts';
import { type CommitStatusTarget, createCommitStatuses, failedDeployStatus } from './commit-statuses.ts';
import { changeFollow, loadFollow } from './follow.ts';
import type { FollowWatcher } from './follow-watcher.ts';
import { type CommitStatusReport, primarySiteUrlOf, type SendCommitStatus } from './status-sender.ts';
import { isStoppedByUser } from './stopped.ts';

/**
 * `every` is the polling interval, and `calm` the minimum time between two polls that were
 * requested, for example by a webhook. `retry` applies after a failed or blocked poll.
 */
const TIMES_MS = { every: 5 * 60_000, calm: 5_000, retry: { first: 10_000, longest: 5 * 60_000 } };

/** Most failures are transient, so this many consecutive failed polls are not reported to users. */
const MAX_UNREPORTED_FAILURES = 2;

/** The maximum number of attempts for a commit whose deploy fails with a transient error. */
export const MAX_AUTOMATIC_DEPLOY_ATTEMPTS = 7;
export const TRANSIENT_DEPLOY_ERRORS: ReadonlySet<ErrorCode> = new Set(['unavailable', 'timeout', 'refused']);

/** Matches the IDs of steps that may disrupt clients. A deploy that reached one is not retried. */
export const DISRUPTIVE_STEP_ID = /^(stop|script|start|beside)[@-]/;

interface PollState {
  /** The `Follow.asked` time of the last poll request that was handled. */
  asked: number;
  /** The start of the last poll, in Unix milliseconds. */
  startedAt: number;
  due: number;
}

/**
 * Polls git for the newest commit of each followed app of this master, and deploys it as an
 * operator would. The outcome is stored in Consul, so that a new master can continue from it.
 */
export function branchPollJobs(deps: {
  node: string;
  kv: Kv;
  follows: Pick<FollowWatcher, 'get' | 'changes'>;
  git: Pick<Git, 'resolve'>;
  engine: Pick<Engine, 'containers'>;
  authenticateDelegator: AuthenticateDelegator;
  /** The handler behind the authorization guard. */
  deploy: RpcHandlers['Cluster']['Deploy'];
  sendStatus: SendCommitStatus;
  logger: Logger;
  times?: typeof TIMES_MS;
}): JobKind {
  const { node, kv, follows, git, engine, authenticateDelegator, deploy, logger } = deps;
  const { sendStatus, times = TIMES_MS } = deps;
  const statuses = createCommitStatuses({ kv, sendStatus });
  const pollStates = new Map<string, PollState>();
  const failures = new Map<string, { of: string; count: number }>();

  function dueAt(app: string, requestedAt: number): number {
    const now = Date.now();
    const state = pollStates.get(app) ?? {
      // Honor a request that was made shortly before this peer started.
      asked: now - times.every,
      startedAt: 0,
      due: now + Math.random() * times.every,
    };
    pollStates.set(app, state);
    if (requestedAt > state.asked) return Math.min(now, state.startedAt) + times.calm;
    // A clock that was set back must not postpone the poll.
    return Math.min(state.due, now + 2 * times.every);
  }

  /**
   * Counts a failure and returns the number in a row for the commit `of`, which is empty for a
   * poll.
   */
  function countFailure(app: string, of: string): number {
    const before = failures.get(app);
    const count = before?.of === of ? before.count + 1 : 1;
    failures.set(app, { of, count });
    return count;
  }

  /** A preview has no API token, and reports through the app that it copies. */
  function statusTarget(app: string, record: AppRecord, follow = follows.get().get(app)): CommitStatusTarget {
    const { of: tokenOf = app } = record.trial ?? {};
    const api = ((record.trial && follows.get().get(tokenOf)) ?? follow)?.report;
    return { owner: app, tokenOf, api, record };
  }

  /** Stores the waiting commit in the follow record, and applies `change` to the other fields. */
  async function storeWaiting(
    app: string,
    waiting: WaitingCommit | undefined,
    signal: AbortSignal,
    change = (follow: Follow) => follow,
  ): Promise<'done'> {
    await changeFollow(kv, app, signal, (now) => now && { ...change(now), waiting });
    return 'done';
  }

  async function pollBranch(
    app: string,
    polled: AppRecord,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    if (polled.settings?.source?.kind === 'upload') {
      const why = `the app was last uploaded from a directory. Run \`covey app follow off ${app}\`.`;
      return storeWaiting(app, { commit: '', why, failed: true }, signal);
    }
    const { repo, branch } = gitSourceOf(polled);
    const commit = await git.resolve(repo, branch, { signal }).catch(async (thrown) => {
      signal.throwIfAborted();
      const why = asCoveyError(thrown).message;
      if (countFailure(app, '') > MAX_UNREPORTED_FAILURES)
        await storeWaiting(app, { commit: '', why, failed: true }, signal);
      throw thrown;
    });
    // Reload the state, because the git request may have taken a long time.
    const follow = await loadFollow(kv, app, signal);
    const record = (await loadRecord(kv, app, signal))?.record;
    if (follow === undefined || record?.master !== node) return 'done';
    const isUpload = record.settings?.source?.kind === 'upload';
    if (isUpload || !isDeepStrictEqual(gitSourceOf(record), { repo, branch })) return 'soon';
    // Once the newest commit is running, from any deploy, earlier commits are no longer
    // skipped.
    const clearSkipped = (now: Follow) => ({
      ...now,
      passed: now.passed.filter((each) => !follow.passed.includes(each)),
    });
    if (commit === record.commit) return storeWaiting(app, undefined, signal, clearSkipped);
    if (follow.passed.includes(commit)) {
      const isReportedAsFailed = follow.waiting?.commit === commit && follow.waiting.failed;
      const why = 'the app was rolled back from this commit';
      return storeWaiting(app, isReportedAsFailed ? follow.waiting : { commit, why, failed: false }, signal);
    }
    const earlierError = permanentErrorOf(
      await deploysInHistory(app, (each) => each.commit === commit, signal),
    );
    if (earlierError !== undefined) {
      const waiting = { commit, why: earlierError.message, reason: earlierError.reason, failed: true };
      return storeWaiting(app, waiting, signal, (now) => withSkippedCommit(now, commit));
    }
    const wait = (why: string, isFailed = false) =>
      storeWaiting(app, { commit, why, failed: isFailed }, signal);
    const { hours } = follow;
    if (hours && isWithinHours(hours, Date.now()))
      return wait(`automatic deploys are blocked during ${formatHours(hours)}`);
    if (await isInMaintenance(kv, app, signal)) return wait('the app is in maintenance');
    if (isStoppedByUser(record, await engine.containers({ project: projectOf(app), signal })))
      return wait('the app is stopped');
    let caller: Caller;
    try {
      caller = automaticCallerFor(authenticateDelegator, delegatorOfFollow(follow), record, 'follow');
    } catch (thrown) {
      return wait(asCoveyError(thrown).message, true);
    }
    const requestId = randomUUID();
    logger.info({ app, commit, request: requestId }, 'Deploying a new commit automatically');
    const target = statusTarget(app, record, follow);
    const reportStatus = (of: string, status: Pick<CommitStatusReport, 'state' | 'text'>) =>
      statuses.set(
        target,
        { app, commit: of, ref: branch, url: primarySiteUrlOf(record), ...status },
        signal,
      );
    // The branch may have received another commit before the deploy fetched it.
    const commitTried = async () =>
      (await deploysInHistory(app, ({ id }) => id === requestId, signal))[0]?.commit ?? commit;
    await reportStatus(commit, { state: 'pending', text: 'Deploying.' });
    // `Deploy` takes the address that identifies the app, and finds the source in its settings.
    const address = { repo: record.repo_url, branch: record.branch };
    const failure = await deployNewest({ ...address, requestId }, caller, signal);
    if (failure === undefined) {
      await reportStatus(await commitTried(), { state: 'success', text: 'Deployed.' });
      return storeWaiting(app, undefined, signal, clearSkipped);
    }
    const { code, message, reason } = failure.error;
    if (code === 'locked') return 'soon';
    if (
      TRANSIENT_DEPLOY_ERRORS.has(code) &&
      !failure.disrupted &&
      countFailure(app, commit) < MAX_AUTOMATIC_DEPLOY_ATTEMPTS
    ) {
      await wait(message, true);
      return 'later';
    }
    const tried = await commitTried();
    const waiting = { commit: tried, why: message, reason, failed: true };
    await reportStatus(tried, failedDeployStatus(waiting, Boolean(record.trial)));
    return storeWaiting(app, waiting, signal, (now) => withSkippedCommit(now, tried));
  }

  /** Deploys the newest commit. Returns the failure, if any. */
  async function deployNewest(
    source: { repo: string; branch: string; requestId: string },
    caller: Caller,
    signal: AbortSignal,
  ): Promise<{ error: CoveyError; disrupted: boolean } | undefined> {
    const request = { ...DEPLOY_REQUEST_DEFAULTS, ...source };
    let disrupted = false;
    try {
      for await (const { step, warning } of deploy(request, { signal, caller })) {
        disrupted ||= DISRUPTIVE_STEP_ID.test(step?.id ?? '');
        if (warning) logger.warn({ request: source.requestId }, warning);
      }
      return undefined;
    } catch (thrown) {
      // An abort because the peer is stopping is not a failure of the commit.
      signal.throwIfAborted();
      return { error: asCoveyError(thrown), disrupted };
    }
  }

  /** Returns the matching deploys from the app's history. */
  async function deploysInHistory(
    app: string,
    matches: (operation: PastOperation) => boolean,
    signal: AbortSignal,
  ): Promise<PastOperation[]> {
    // The next operation replaces an unreadable history.
    const all = await loadHistory(kv, app, signal).catch(ignoreCode('invalid'));
    return (all ?? []).filter((each) => each.operation === 'deploy' && matches(each));
  }

  return {
    name: 'branch poll',
    hasOwnProblem: true,
    failure: 'Cannot check the branch for new commits to deploy',
    // A slow build must not delay all other apps.
    concurrency: 3,
    changes: follows.changes,
    jobs: (view) => {
      const all = follows.get();
      for (const app of pollStates.keys()) if (!all.has(app)) pollStates.delete(app);
      const followed = appsOfMaster(node, view).filter(({ name }) => all.has(name));
      return followed.flatMap(({ name: app, record }): ScheduledJob[] => {
        const requestedAt = all.get(app)?.asked;
        if (requestedAt === undefined) return [];
        const run: ScheduledJob['run'] = async (signal) => {
          const startedAt = Date.now();
          await statuses.resend(statusTarget(app, record), signal);
          const outcome = await pollBranch(app, record, signal);
          // The jitter spreads out the polls of apps that started at the same time.
          const due = startedAt + times.every * (0.9 + Math.random() / 5);
          if (outcome === 'done') {
            await statuses.finishAbandoned(statusTarget(app, record), signal);
            pollStates.set(app, { asked: requestedAt, startedAt, due });
            failures.delete(app);
          }
          return outcome;
        };
        // Turning off following must not abort a deploy that is in progress.
        const job = {
          key: app,
          subject: { app },
          runsToCompletion: true,
          version: requestedAt,
          retry: times.retry,
        };
        return [{ ...job, due: dueAt(app, requestedAt), run }];
      });
    },
  };
}

/**
 * Returns the error that rules out another attempt, given all deploys of a commit by any user.
 * Returns undefined if the commit may be retried. Transient errors are limited too, because a
 * commit that crashes the node fails with one.
 */
function permanentErrorOf(deploys: readonly PastOperation[]): PastOperation['error'] {
  const since = deploys.slice(deploys.findLastIndex(({ outcome }) => outcome === 'done') + 1);
  const failures = since.flatMap(({ outcome, error }) => (outcome === 'failed' && error ? [error] : []));
  const last = failures.at(-1);
  if (last === undefined) return undefined;
  return TRANSIENT_DEPLOY_ERRORS.has(last.code as ErrorCode) &&
    failures.length < MAX_AUTOMATIC_DEPLOY_ATTEMPTS
    ? undefined
    : last;
}
