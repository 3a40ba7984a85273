import { delegatorOfFollow } from '../../app/follow.ts';
import { identify, normaliseRepo } from '../../app/identity.ts';
import {
  type MergeRequest,
  needsPreviewUpdate,
  parsePreviewLifetimeChange,
} from '../../app/merge-requests.ts';
import { gitSourceOf } from '../../app/settings/settings.ts';
import { appsOfMaster } from '../../cluster/app-queries.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecord, loadRecords } from '../../cluster/records.ts';
import { type RecordedApp, recordedAppsIn } from '../../cluster/view.ts';
import type { Git } from '../../git/git.ts';
import { parseInterval } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { CallContext, RpcHandlers } from '../../rpc/handler.ts';
import { deployPreview, type PreviewCalls } from '../../workflows/preview.ts';
import { type AuthenticateDelegator, automaticCallerFor } from '../access/index.ts';
import type { JobKind, ScheduledJob } from '../job.ts';
import { MAX_AUTOMATIC_DEPLOY_ATTEMPTS, TRANSIENT_DEPLOY_ERRORS } from './branch-poll-jobs.ts';
import { createCommitStatuses, failedDeployStatus } from './commit-statuses.ts';
import { changeFollow, loadFollow } from './follow.ts';
import type { FollowWatcher } from './follow-watcher.ts';
import { type CommitStatusReport, primarySiteUrlOf, type SendCommitStatus } from './status-sender.ts';

export interface MergeRequestJobDeps extends Pick<ClusterContext, 'node' | 'logger' | 'kv'> {
  follows: Pick<FollowWatcher, 'get' | 'changes'>;
  git: Pick<Git, 'resolve'>;
  authenticateDelegator: AuthenticateDelegator;
  /** The handlers behind the authorization guard. */
  cluster: Pick<RpcHandlers['Cluster'], 'Deploy' | 'Follow' | 'Migrate'>;
  sendStatus: SendCommitStatus;
  retry?: typeof RETRY_MS;
}

/** The retry delays after a transient failure. */
const RETRY_MS = { first: 10_000, longest: 5 * 60_000 };

/**
 * Deploys a preview of each open merge request that the git server has reported. The app's master
 * does this as `covey app preview` would, with the permissions of the user who enabled following. The
 * preview then follows its own branch, and its own master removes it.
 */
export function mergeRequestJobs(deps: MergeRequestJobDeps): JobKind {
  const {
    node,
    kv,
    follows,
    git,
    authenticateDelegator,
    cluster,
    sendStatus,
    logger,
    retry = RETRY_MS,
  } = deps;
  const statuses = createCommitStatuses({ kv, sendStatus });
  /**
   * The last handled state of each merge request. This bridges the delay until Consul reports it.
   */
  const handled = new Map<string, string>();
  const failures = new Map<string, number>();

  const updateRequest = (app: string, number: number, change: Partial<MergeRequest>, signal: AbortSignal) =>
    changeFollow(kv, app, signal, (now) => {
      const changed = (request: MergeRequest) =>
        request.number === number ? { ...request, ...change } : request;
      return now && { ...now, requests: now.requests.map(changed) };
    });

  async function handleRequest(
    app: string,
    number: number,
    signal: AbortSignal,
  ): ReturnType<ScheduledJob['run']> {
    // Reload the state, because the job may have waited a long time for the app's lock.
    const follow = await loadFollow(kv, app, signal);
    const request = follow?.requests.find((each) => each.number === number);
    const lifetime = parsePreviewLifetimeChange(follow?.trials ?? '');
    if (!follow || !request || !lifetime) return 'done';
    const records = await loadRecords(kv, signal);
    const { record } = findApp(records, app);
    const existing = findAppOfBranch(records.readable, record.repo_url, request.branch);
    const isUpload = record.settings?.source?.kind === 'upload';
    if (record.master !== node || isUpload || !isDue(app, request, existing)) return 'done';
    const { commit, branch } = request;
    const done = async (change: Partial<MergeRequest> = {}): Promise<'done'> => {
      await updateRequest(app, number, { seen: commit, why: undefined, ...change }, signal);
      return 'done';
    };
    if (existing && !isMissingData(app, request, existing)) return done();
    const newest = await git.resolve(gitSourceOf(record).repo, branch, { signal }).catch((thrown) => {
      signal.throwIfAborted();
      if (asCoveyError(thrown).code === 'not-found') return undefined;
      throw thrown;
    });
    if (newest === undefined) return done();

    const { name } = identify(record.repo_url, branch);
    const target = { owner: app, tokenOf: app, api: follow.report, record };
    const reportStatus = (report: Omit<CommitStatusReport, 'commit'>) =>
      statuses.set(target, { app: name, commit: newest, ref: branch, ...report }, signal);
    const until = existing?.record.trial?.until ?? Date.now() + parseInterval(lifetime);
    try {
      const caller = automaticCallerFor(authenticateDelegator, delegatorOfFollow(follow), record, 'try');
      // Store the expiry first, so that the preview is removed on close even if this node dies.
      await updateRequest(app, number, { until }, signal);
      logger.info({ app, branch, request: number }, 'Deploying the preview of a merge request');
      await reportStatus({ state: 'pending', text: 'Deploying the preview.' });
      const { repo_url: repo, master, slave, volumes } = record;
      const previewName = await deployPreview(callsFor(cluster, { signal, caller }, logger), {
        source: { name: app, repo, master, slave: slave ?? '', volumes },
        branch,
        until,
        label: '',
        master: undefined,
        isNew: true,
        data: true,
        wait: true,
      });
      const preview = await loadRecord(kv, previewName, signal);
      await reportStatus({
        state: 'success',
        text: 'Preview deployed.',
        url: preview && primarySiteUrlOf(preview.record),
      });
      failures.delete(keyOf(app, number));
      return done();
    } catch (thrown) {
      // An abort because the peer is stopping is not a failure of the branch.
      signal.throwIfAborted();
      const { code, message, reason } = asCoveyError(thrown);
      const createdPreview = findAppOfBranch(
        (await loadRecords(kv, signal)).readable,
        record.repo_url,
        branch,
      );
      const outcome = { why: message, until: createdPreview ? until : undefined };
      const attempts = (failures.get(keyOf(app, number)) ?? 0) + 1;
      if (TRANSIENT_DEPLOY_ERRORS.has(code) && attempts < MAX_AUTOMATIC_DEPLOY_ATTEMPTS) {
        failures.set(keyOf(app, number), attempts);
        await updateRequest(app, number, outcome, signal);
        return 'later';
      }
      failures.delete(keyOf(app, number));
      await reportStatus(failedDeployStatus({ why: message, reason }, true));
      return done(outcome);
    }
  }

  return {
    name: 'merge request preview',
    hasOwnProblem: true,
    failure: 'Cannot deploy the preview of a merge request',
    // A slow build must not delay the previews of other apps.
    concurrency: 2,
    changes: follows.changes,
    jobs: (view) => {
      const all = recordedAppsIn(view);
      const followed = appsOfMaster(node, view).filter(({ name }) => follows.get().has(name));
      return followed.flatMap(({ name: app, record }): ScheduledJob[] => {
        const follow = follows.get().get(app);
        if (!follow?.trials) return [];
        return follow.requests.flatMap((request): ScheduledJob[] => {
          const { number, changed: version } = request;
          const key = keyOf(app, number);
          const now = JSON.stringify(request);
          if (
            handled.get(key) === now ||
            !isDue(app, request, findAppOfBranch(all, record.repo_url, request.branch))
          )
            return [];
          const run: ScheduledJob['run'] = async (signal) => {
            const outcome = await handleRequest(app, number, signal);
            if (outcome === 'done') handled.set(key, now);
            return outcome;
          };
          // Closing the merge request does not abort a running deploy. The preview is removed
          // later.
          return [{ key, subject: { app }, runsToCompletion: true, version, due: 0, retry, run }];
        });
      });
    },
  };
}

const keyOf = (app: string, number: number): string => JSON.stringify([app, number]);

const findAppOfBranch = (
  all: readonly RecordedApp[],
  repo: string,
  branch: string,
): RecordedApp | undefined =>
  all.find(
    ({ record }) => record.branch === branch && normaliseRepo(record.repo_url) === normaliseRepo(repo),
  );

/**
 * Returns true if the request needs a preview, or if a user has fixed a preview that had failed.
 */
function isDue(app: string, request: MergeRequest, existing: RecordedApp | undefined): boolean {
  if (needsPreviewUpdate(request)) return true;
  const isFixed = request.until === undefined || existing?.record.migrated?.source === app;
  return request.isOpen && request.why !== undefined && existing !== undefined && isFixed;
}

/** Returns true if this job created the preview, but was interrupted before it copied the data. */
const isMissingData = (app: string, request: MergeRequest, { record }: RecordedApp): boolean =>
  record.trial?.until === request.until &&
  request.seen === undefined &&
  record.volumes.length > 0 &&
  record.migrated?.source !== app;

/** Returns the calls for creating a preview, made as the user who enabled following. */
function callsFor(
  { Deploy, Follow, Migrate }: MergeRequestJobDeps['cluster'],
  call: CallContext,
  logger: Logger,
): PreviewCalls {
  const awaitOutcome = async (stream: ReturnType<typeof Deploy>): Promise<string> => {
    let app = '';
    for await (const { outcome, warning } of stream) {
      if (warning) logger.warn({ by: call.caller.name }, warning);
      app = outcome?.app ?? app;
    }
    return app;
  };
  const unchanged = { off: false, notBetween: '', zone: '', webhook: false, report: '', trials: '' };
  return {
    deploy: (request) => awaitOutcome(Deploy(request, call)),
    follow: (app) => Follow({ app, ...unchanged, asDeclared: false, reportOtherHost: false }, call),
    migrate: (request) => awaitOutcome(Migrate(request, call)),
  };
}
