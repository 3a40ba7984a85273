import { randomUUID } from 'node:crypto';
import { type Follow, passingOver, type Waiting } from '../../app/follow.ts';
import type { PastOperation } from '../../app/history.ts';
import { formatHours, isWithin } from '../../app/hours.ts';
import { projectOf } from '../../app/identity.ts';
import type { AppRecord } from '../../app/record.ts';
import { loadRecord } from '../../cluster/records.ts';
import { recordedIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Engine } from '../../docker/engine.ts';
import { loadHistory } from '../../engine/operations/log.ts';
import { isMaintained } from '../../engine/operations/maintenance.ts';
import type { Git } from '../../git/git.ts';
import { changeFollow, loadFollow } from '../../handlers/apps/follow.ts';
import { asCoveyError, type CoveyError, type ErrorCode } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Caller, Handlers, Recognise } from '../../rpc/handler.ts';
import type { Job, Kind } from '../schedule/schedule.ts';
import type { Follows } from './follows.ts';
import { type Report, siteOf, type TellServer } from './reports.ts';
import { createCommitStatuses, failureStatus, type StatusTarget } from './statuses.ts';
import { isStopped } from './stopped.ts';

export interface LooksDeps {
  node: string;
  kv: Kv;
  follows: Pick<Follows, 'get' | 'changes'>;
  git: Pick<Git, 'resolve'>;
  engine: Pick<Engine, 'containers'>;
  recognise: Recognise;
  /** Behind the rules of who may do what. */
  deploy: Handlers['Cluster']['Deploy'];
  tellServer: TellServer;
  logger: Logger;
  times?: typeof TIMES;
}

/**
 * In milliseconds: from one look at a branch to the next, the least between two where somebody has
 * said that there is something new, and until the next where something was in the way.
 */
const TIMES = { every: 5 * 60_000, calm: 5_000, retry: { first: 10_000, longest: 5 * 60_000 } };

/** Looks that fail one after the other until people are told: most of it is gone in a moment. */
const SILENT = 2;

/** How often a commit is tried where the reason may pass by itself. */
export const TRIES = 7;
export const PASSING: ReadonlySet<ErrorCode> = new Set(['unavailable', 'timeout', 'refused']);

/** Ids of the steps that may be felt by visitors, so that the same is not tried again and again. */
export const TOUCHES = /^(stop|script|start|beside)[@-]/;

interface Seen {
  /** The last call to look that was followed. */
  asked: number;
  /** Unix ms. */
  begun: number;
  due: number;
}

/**
 * The master of an app that follows its branch asks git for the newest commit, and deploys it as an
 * operator would. All that it knows of it afterwards is in Consul, for the next master.
 */
export function looks(deps: LooksDeps): Kind {
  const { node, kv, follows, git, engine, recognise, deploy, logger } = deps;
  const { tellServer, times = TIMES } = deps;
  const statuses = createCommitStatuses({ kv, tellServer });
  const seen = new Map<string, Seen>();
  const failures = new Map<string, { of: string; count: number }>();

  function dueAt(app: string, asked: number): number {
    const now = Date.now();
    const known = seen.get(app) ?? {
      // What was said just before this peer came up counts.
      asked: now - times.every,
      begun: 0,
      due: now + Math.random() * times.every,
    };
    seen.set(app, known);
    if (asked > known.asked) return Math.min(now, known.begun) + times.calm;
    // A clock that was set back must not put it off.
    return Math.min(known.due, now + 2 * times.every);
  }

  /** How often that has failed in a row, `of` being what was tried. */
  function failed(app: string, of: string): number {
    const before = failures.get(app);
    const count = before?.of === of ? before.count + 1 : 1;
    failures.set(app, { of, count });
    return count;
  }

  /** A preview has no API token, and reports through the app that it copies. */
  function statusTarget(app: string, record: AppRecord, follow = follows.get().get(app)): StatusTarget {
    const { of: tokenOf = app } = record.trial ?? {};
    const api = ((record.trial && follows.get().get(tokenOf)) ?? follow)?.report;
    return { owner: app, tokenOf, api, record };
  }

  /** Writes down what waits, and else what `change` says. */
  async function settle(
    app: string,
    waiting: Waiting | undefined,
    signal: AbortSignal,
    change = (follow: Follow) => follow,
  ): Promise<'done'> {
    await changeFollow(kv, app, signal, (now) => now && { ...change(now), waiting });
    return 'done';
  }

  async function look(
    app: string,
    { repo, branch }: { repo: string; branch: string },
    signal: AbortSignal,
  ): ReturnType<Job['run']> {
    const commit = await git.resolve(repo, branch, { signal }).catch(async (thrown) => {
      signal.throwIfAborted();
      const why = asCoveyError(thrown).message;
      if (failed(app, '') > SILENT) await settle(app, { commit: '', why, failed: true }, signal);
      throw thrown;
    });
    // As they are now: to ask git may have taken long.
    const follow = await loadFollow(kv, app, signal);
    const record = (await loadRecord(kv, app, signal))?.record;
    if (follow === undefined || record?.master !== node) return 'done';
    // A commit that runs, whoever has deployed it, ends what was held against those before it.
    const renew = (now: Follow) => ({
      ...now,
      passed: now.passed.filter((each) => !follow.passed.includes(each)),
    });
    if (commit === record.commit) return settle(app, undefined, signal, renew);
    if (follow.passed.includes(commit)) {
      const isTold = follow.waiting?.commit === commit && follow.waiting.failed;
      const why = 'the app was rolled back from this commit';
      return settle(app, isTold ? follow.waiting : { commit, why, failed: false }, signal);
    }
    const before = verdict(await triesIn(app, (each) => each.commit === commit, signal));
    if (before !== undefined) {
      const waiting = { commit, why: before.message, reason: before.reason, failed: true };
      return settle(app, waiting, signal, (now) => passingOver(now, commit));
    }
    const wait = (why: string, isFailed = false) => settle(app, { commit, why, failed: isFailed }, signal);
    const { hours } = follow;
    if (hours && isWithin(hours, Date.now()))
      return wait(`automatic deploys are blocked during ${formatHours(hours)}`);
    if (await isMaintained(kv, app, signal)) return wait('the app is in maintenance');
    if (isStopped(record, await engine.containers({ project: projectOf(app), signal })))
      return wait('the app is stopped');
    let caller: Caller;
    try {
      caller = callerFor(follow, 'follow', recognise);
    } catch (thrown) {
      return wait(asCoveyError(thrown).message, true);
    }
    const requestId = randomUUID();
    logger.info({ app, commit, request: requestId }, 'Deploying a new commit automatically');
    const target = statusTarget(app, record, follow);
    const tell = (of: string, status: Pick<Report, 'state' | 'text'>) =>
      statuses.set(target, { app, commit: of, ref: branch, url: siteOf(record), ...status }, signal);
    // The branch may have got another commit before it was fetched.
    const commitTried = async () =>
      (await triesIn(app, ({ id }) => id === requestId, signal))[0]?.commit ?? commit;
    await tell(commit, { state: 'pending', text: 'Deploying.' });
    const failure = await bring({ repo, branch, requestId }, caller, signal);
    if (failure === undefined) {
      await tell(await commitTried(), { state: 'success', text: 'Deployed.' });
      return settle(app, undefined, signal, renew);
    }
    const { code, message, reason } = failure.error;
    if (code === 'locked') return 'soon';
    if (PASSING.has(code) && !failure.hasTouched && failed(app, commit) < TRIES) {
      await wait(message, true);
      return 'later';
    }
    const tried = await commitTried();
    const waiting = { commit: tried, why: message, reason, failed: true };
    await tell(tried, failureStatus(waiting, Boolean(record.trial)));
    return settle(app, waiting, signal, (now) => passingOver(now, tried));
  }

  /** Deploys the newest commit; what went wrong, if anything did. */
  async function bring(
    about: { repo: string; branch: string; requestId: string },
    caller: Caller,
    signal: AbortSignal,
  ): Promise<{ error: CoveyError; hasTouched: boolean } | undefined> {
    // Who runs the app stays.
    const places = { master: '', slave: '', sameCommit: false, fromReplica: false, newestImages: false };
    const request = { ...about, ...places, update: false, wait: false, planOnly: false, trial: null };
    let hasTouched = false;
    try {
      for await (const { step, warning } of deploy(request, { signal, caller })) {
        hasTouched ||= TOUCHES.test(step?.id ?? '');
        if (warning) logger.warn({ request: about.requestId }, warning);
      }
      return undefined;
    } catch (thrown) {
      // A peer that stops has said nothing about the commit.
      signal.throwIfAborted();
      return { error: asCoveyError(thrown), hasTouched };
    }
  }

  /** Deploys of the app, as its history has them. */
  async function triesIn(
    app: string,
    isMeant: (operation: PastOperation) => boolean,
    signal: AbortSignal,
  ): Promise<PastOperation[]> {
    const all = await loadHistory(kv, app, signal).catch((thrown: unknown) => {
      // The next operation begins it anew.
      if (asCoveyError(thrown).code === 'invalid') return [];
      throw thrown;
    });
    return (all ?? []).filter((each) => each.operation === 'deploy' && isMeant(each));
  }

  return {
    failure: 'Cannot check the branch for new commits to deploy',
    // A build may take long, and is not to hold up all other apps.
    atOnce: 3,
    changes: follows.changes,
    jobs: (view) => {
      const all = follows.get();
      for (const app of seen.keys()) if (!all.has(app)) seen.delete(app);
      return recordedIn(view).flatMap(({ name: app, record }): Job[] => {
        const asked = all.get(app)?.asked;
        if (record.master !== node || asked === undefined) return [];
        const run: Job['run'] = async (signal) => {
          const begun = Date.now();
          await statuses.resend(statusTarget(app, record), signal);
          const outcome = await look(app, { repo: record.repo_url, branch: record.branch }, signal);
          // Not all at the same moment, also where all began at the same one.
          const due = begun + times.every * (0.9 + Math.random() / 5);
          if (outcome === 'done') {
            await statuses.finishAbandoned(statusTarget(app, record), signal);
            seen.set(app, { asked, begun, due });
            failures.delete(app);
          }
          return outcome;
        };
        // Who stops to follow ends no deploy that has begun.
        const about = { key: app, about: { app }, isWhole: true, version: asked, retry: times.retry };
        return [{ ...about, due: dueAt(app, asked), run }];
      });
    },
  };
}

/**
 * Why a commit is not tried once more, by what has become of it, whoever has deployed it;
 * undefined: it is. One that takes the machine down with it fails by what else may pass.
 */
function verdict(tries: readonly PastOperation[]): PastOperation['error'] {
  const since = tries.slice(tries.findLastIndex(({ outcome }) => outcome === 'done') + 1);
  const failures = since.flatMap(({ outcome, error }) => (outcome === 'failed' && error ? [error] : []));
  const last = failures.at(-1);
  if (last === undefined) return undefined;
  return PASSING.has(last.code as ErrorCode) && failures.length < TRIES ? undefined : last;
}

/**
 * Who has something done by itself, by the rights that he has now.
 * @throws CoveyError `denied` where he has none any more
 */
export function callerFor(
  { by, role }: { by: string; role: string },
  what: 'follow' | 'update' | 'try',
  recognise: Recognise,
): Caller {
  const known = recognise({ certificate: { name: by, role: role === 'peer' ? 'peer' : 'operator' } });
  return { ...known, name: `${by} (${what})` };
}
