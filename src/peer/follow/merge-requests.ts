import { identify, normaliseRepo } from '../../app/identity.ts';
import { askedTrials, isPending, type MergeRequest } from '../../app/merge-requests.ts';
import { findApp, loadRecord, loadRecords } from '../../cluster/records.ts';
import { type RecordedApp, recordedIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Git } from '../../git/git.ts';
import { changeFollow, loadFollow } from '../../handlers/apps/follow.ts';
import { parseInterval } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { CallContext, Handlers, Recognise } from '../../rpc/handler.ts';
import { makeTryOut, type TryOutCalls } from '../../workflows/preview.ts';
import type { Job, Kind } from '../schedule/schedule.ts';
import type { Follows } from './follows.ts';
import { callerFor, PASSING, TRIES } from './looks.ts';
import { type Report, siteOf, type TellServer } from './reports.ts';
import { createCommitStatuses, failureStatus } from './statuses.ts';

export interface MergeRequestDeps {
  node: string;
  kv: Kv;
  follows: Pick<Follows, 'get' | 'changes'>;
  git: Pick<Git, 'resolve'>;
  recognise: Recognise;
  /** Behind the rules of who may do what. */
  cluster: Pick<Handlers['Cluster'], 'Deploy' | 'Follow' | 'Migrate'>;
  tellServer: TellServer;
  logger: Logger;
  retry?: typeof RETRY;
}

/** In milliseconds, where something was in the way. */
const RETRY = { first: 10_000, longest: 5 * 60_000 };

/**
 * The master of an app makes a try-out of each open merge request that the git server has told of,
 * as `covey preview` does, by the rights of who has the app followed. Once one is there it follows
 * its branch by itself; its own master ends it.
 */
export function mergeRequests(deps: MergeRequestDeps): Kind {
  const { node, kv, follows, git, recognise, cluster, tellServer, logger, retry = RETRY } = deps;
  const statuses = createCommitStatuses({ kv, tellServer });
  /** What was seen to of each, until Consul tells of that. */
  const settled = new Map<string, string>();
  const failures = new Map<string, number>();

  const settle = (app: string, number: number, change: Partial<MergeRequest>, signal: AbortSignal) =>
    changeFollow(kv, app, signal, (now) => {
      const changed = (one: MergeRequest) => (one.number === number ? { ...one, ...change } : one);
      return now && { ...now, requests: now.requests.map(changed) };
    });

  async function see(app: string, number: number, signal: AbortSignal): ReturnType<Job['run']> {
    // As they are now: to wait for the app's lock may have taken long.
    const follow = await loadFollow(kv, app, signal);
    const request = follow?.requests.find((each) => each.number === number);
    const time = askedTrials(follow?.trials ?? '');
    if (!follow || !request || !time) return 'done';
    const records = await loadRecords(kv, signal);
    const { record } = findApp(records, app);
    const there = branchIn(records.readable, record.repo_url, request.branch);
    if (record.master !== node || !isDue(app, request, there)) return 'done';
    const { commit, branch } = request;
    const done = async (change: Partial<MergeRequest> = {}): Promise<'done'> => {
      await settle(app, number, { seen: commit, why: undefined, ...change }, signal);
      return 'done';
    };
    if (there && !lacksData(app, request, there)) return done();
    const newest = await git.resolve(record.repo_url, branch, { signal }).catch((thrown) => {
      signal.throwIfAborted();
      if (asCoveyError(thrown).code === 'not-found') return undefined;
      throw thrown;
    });
    if (newest === undefined) return done();

    const { name } = identify(record.repo_url, branch);
    const target = { owner: app, tokenOf: app, api: follow.report, record };
    const tell = (report: Omit<Report, 'commit'>) =>
      statuses.set(target, { app: name, commit: newest, ref: branch, ...report }, signal);
    const until = there?.record.trial?.until ?? Date.now() + parseInterval(time);
    try {
      const caller = callerFor(follow, 'try', recognise);
      // Written down first, so that it goes with its merge request whatever becomes of this node.
      await settle(app, number, { until }, signal);
      logger.info({ app, branch, request: number }, 'Deploying the preview of a merge request');
      await tell({ state: 'pending', text: 'Deploying the preview.' });
      const { repo_url: repo, master, slave, volumes } = record;
      const made = await makeTryOut(callsFor(cluster, { signal, caller }, logger), {
        of: { name: app, repo, master, slave: slave ?? '', volumes },
        branch,
        until,
        label: '',
        master: undefined,
        isNew: true,
        data: true,
        wait: true,
      });
      const its = await loadRecord(kv, made, signal);
      await tell({ state: 'success', text: 'Preview deployed.', url: its && siteOf(its.record) });
      failures.delete(keyOf(app, number));
      return done();
    } catch (thrown) {
      // A peer that stops has said nothing about the branch.
      signal.throwIfAborted();
      const { code, message, reason } = asCoveyError(thrown);
      const isThere = branchIn((await loadRecords(kv, signal)).readable, record.repo_url, branch);
      const left = { why: message, until: isThere ? until : undefined };
      const tries = (failures.get(keyOf(app, number)) ?? 0) + 1;
      if (PASSING.has(code) && tries < TRIES) {
        failures.set(keyOf(app, number), tries);
        await settle(app, number, left, signal);
        return 'later';
      }
      failures.delete(keyOf(app, number));
      await tell(failureStatus({ why: message, reason }, true));
      return done(left);
    }
  }

  return {
    failure: 'Cannot deploy the preview of a merge request',
    // A build may take long, and is not to hold up those of other apps.
    atOnce: 2,
    changes: follows.changes,
    jobs: (view) => {
      const all = recordedIn(view);
      return all.flatMap(({ name: app, record }): Job[] => {
        const follow = follows.get().get(app);
        if (record.master !== node || !follow?.trials) return [];
        return follow.requests.flatMap((request): Job[] => {
          const { number, changed: version } = request;
          const key = keyOf(app, number);
          const now = JSON.stringify(request);
          if (
            settled.get(key) === now ||
            !isDue(app, request, branchIn(all, record.repo_url, request.branch))
          )
            return [];
          const run: Job['run'] = async (signal) => {
            const outcome = await see(app, number, signal);
            if (outcome === 'done') settled.set(key, now);
            return outcome;
          };
          // Who closes it ends no deploy that has begun: what was made goes afterwards.
          return [{ key, about: { app }, isWhole: true, version, due: 0, retry, run }];
        });
      });
    },
  };
}

const keyOf = (app: string, number: number): string => JSON.stringify([app, number]);

const branchIn = (all: readonly RecordedApp[], repo: string, branch: string): RecordedApp | undefined =>
  all.find(
    ({ record }) => record.branch === branch && normaliseRepo(record.repo_url) === normaliseRepo(repo),
  );

/** Whether it is to be seen to, also since people have mended what had failed. */
function isDue(app: string, request: MergeRequest, there: RecordedApp | undefined): boolean {
  if (isPending(request)) return true;
  const isMended = request.until === undefined || there?.record.migrated?.source === app;
  return request.isOpen && request.why !== undefined && there !== undefined && isMended;
}

/** Whether this was begun, and something came between before the data was there. */
const lacksData = (app: string, request: MergeRequest, { record }: RecordedApp): boolean =>
  record.trial?.until === request.until &&
  request.seen === undefined &&
  record.volumes.length > 0 &&
  record.migrated?.source !== app;

/** The calls as whoever has the app followed would make them. */
function callsFor(
  { Deploy, Follow, Migrate }: MergeRequestDeps['cluster'],
  call: CallContext,
  logger: Logger,
): TryOutCalls {
  const ended = async (stream: ReturnType<typeof Deploy>): Promise<string> => {
    let app = '';
    for await (const { outcome, warning } of stream) {
      if (warning) logger.warn({ by: call.caller.name }, warning);
      app = outcome?.app ?? app;
    }
    return app;
  };
  const asBefore = { off: false, notBetween: '', zone: '', webhook: false, report: '', trials: '' };
  return {
    deploy: (request) => ended(Deploy(request, call)),
    follow: (app) => Follow({ app, ...asBefore, asDeclared: false, reportOtherHost: false }, call),
    migrate: (request) => ended(Migrate(request, call)),
  };
}
