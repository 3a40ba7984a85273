import { nameInAddress } from '../../../app/identity.ts';
import { PUSHED_PREFIX } from '../../../app/keys.ts';
import {
  appOfPushedName,
  isPushedRepo,
  nextPushedCopyTask,
  type PushedBranch,
  parsePushed,
  pushedNameOfSource,
} from '../../../app/pushed.ts';
import { existingAppsOf, loadRecords } from '../../../cluster/records.ts';
import { appIn, type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { Kv } from '../../../consul/kv.ts';
import type { Git } from '../../../git/git.ts';
import { MAX_PUSHED_BYTES, type PushedRepositories } from '../../../git/pushed-repositories.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';
import { connectionTo, type PeerDirectory } from '../../../rpc/peer-client.ts';
import { peerMethods } from '../../../rpc/proto.ts';
import { createKeyedLock } from '../../../volumes/keyed-lock.ts';
import type { JobKind, ScheduledJob } from '../../job.ts';
import { changePushed, loadPushed, type PushedHere } from './push.ts';

/**
 * Manages this node's copies of the commits from `covey app push`, and fetches them from other nodes.
 */
export interface PushedCommits {
  here: PushedHere;
  /** Wraps a git client so that it can also resolve and check out pushed commits. */
  wrapGit(git: Git): Git;
  /** The jobs that fetch the copies that this node needs and remove those it no longer needs. */
  jobKind: JobKind;
}

/** The idle timeout of a fetch. It is long because the sender first packs the entire history. */
const IDLE_TIMEOUT_MS = 5 * 60_000;

const RETRY_DELAY_MS = { first: 1_000, longest: 10 * 60_000 };

const UPLOAD_AGAIN_HINT = "Run `covey up` again in the app's directory.";

export function createPushedCommits(
  deps: PeerDirectory & {
    node: string;
    kv: Kv;
    copies: PushedRepositories;
    logger: Pick<Logger, 'info' | 'warn'>;
  },
): PushedCommits {
  const { node, kv, copies, logger } = deps;
  /** Serializes the work on each app's copy. */
  const withLock = createKeyedLock();
  let pushedByApp: ReadonlyMap<string, PushedBranch> = new Map();

  async function* streamPack(
    other: string,
    request: { app: string; commit: string; known: string },
    signal: AbortSignal,
  ) {
    const peer = await connectionTo(deps, other);
    for await (const { pack } of peer.stream(peerMethods.Pushed, request, { signal, idle: IDLE_TIMEOUT_MS }))
      yield pack;
  }

  /**
   * Fetches the commit unless this node has it. Errors: `unavailable`, with the reason for each
   * node that should have it.
   */
  async function obtain(
    app: string,
    { commit, nodes, upload }: PushedBranch,
    signal: AbortSignal,
  ): Promise<void> {
    const fetchCommit = async () => {
      if (await copies.has(app, commit, signal)) return;
      const base = (await copies.latestCommit(app, signal)) ?? '';
      const reasons: string[] = [];
      for (const other of nodes) {
        if (other === node) continue;
        try {
          await copies.receivePack(
            app,
            streamPack(other, { app, commit, known: base }, signal),
            { commit, upload },
            signal,
          );
          return;
        } catch (thrown) {
          signal.throwIfAborted();
          reasons.push(`${other}: ${asCoveyError(thrown).message}`);
        }
      }
      const details = reasons.join('\n') || `Only ${node} had a copy.`;
      throw new CoveyError(
        'unavailable',
        `Cannot fetch the pushed commits of ${app} from any node. ${details}`,
        {
          hint: upload ? UPLOAD_AGAIN_HINT : 'Run `covey app push` again in a checkout that has the commits.',
        },
      );
    };
    await withLock(app, fetchCommit, signal);
  }

  async function registerCopy(app: string, { commit }: PushedBranch, signal: AbortSignal): Promise<void> {
    await changePushed(kv, app, signal, (current) =>
      current?.commit === commit ? { ...current, nodes: [...new Set([...current.nodes, node])] } : current,
    );
  }

  /** Returns the path of this node's copy, after fetching the commit if it is missing. */
  async function copyWith(
    commit: string,
    repo: string,
    branch: string,
    signal: AbortSignal,
  ): Promise<string> {
    const app = await resolvePushedName(repo, branch, signal);
    if (await copies.has(app, commit, signal)) return copies.pathOf(app);
    const pushed = await findPushed(repo, branch, signal);
    // With this code, the deploy tries the other nodes, which may have retained the upload.
    if (pushed.upload && pushed.commit !== commit)
      throw new CoveyError(
        'unavailable',
        `The upload ${commit} of ${appOfPushedName(app)} was replaced by a later upload from ${pushed.by}.`,
        { hint: UPLOAD_AGAIN_HINT },
      );
    await obtain(app, pushed, signal);
    // The nodes of a new app are chosen after its upload. Only a listed copy is removed again.
    if (pushed.upload) await registerCopy(app, pushed, signal);
    return copies.pathOf(app);
  }

  async function drop(app: string, view: ClusterView, signal: AbortSignal): Promise<'done' | 'later'> {
    return await withLock(
      app,
      async () => {
        const record = recordOf(view, appOfPushedName(app));
        const isDropDue = (current: PushedBranch) => {
          const next = nextPushedCopyTask(current, record, node, Date.now());
          return next?.what === 'drop' && next.due <= Date.now();
        };
        let isDropped = false;
        // Remove this node from the list first, so that no other node tries to fetch a deleted
        // copy.
        await changePushed(kv, app, signal, (current) => {
          isDropped = current !== undefined && isDropDue(current);
          return current && isDropped
            ? { ...current, nodes: current.nodes.filter((each) => each !== node) }
            : current;
        });
        if (!isDropped) return 'later';
        await copies.remove(app);
        logger.info({ app }, "Removed this node's copy of the app's pushed commits");
        return 'done';
      },
      signal,
    );
  }

  function jobsOf(app: string, pushed: PushedBranch, view: ClusterView): ScheduledJob[] {
    const found = appIn(view, appOfPushedName(app));
    // The record is unreadable, so it is unknown which nodes need a copy.
    if (found && !('record' in found)) return [];
    const next = nextPushedCopyTask(pushed, found?.record, node, Date.now());
    if (next === undefined) return [];
    const run: ScheduledJob['run'] = async (signal) => {
      if (next.what === 'drop') return await drop(app, view, signal);
      await obtain(app, pushed, signal);
      await registerCopy(app, pushed, signal);
      return 'done';
    };
    const job = {
      key: app,
      subject: { app: appOfPushedName(app) },
      waitsForLock: false,
      version: pushed.at,
      retry: RETRY_DELAY_MS,
    };
    // A removal updates the list before it deletes the copy. That update must not cancel the job.
    const runsToCompletion = next.what === 'drop';
    return [{ ...job, runsToCompletion, due: next.due, run }];
  }

  return {
    here: {
      maxBytes: MAX_PUSHED_BYTES,
      obtain,
      add: (app, pack, incoming, onStored, signal) =>
        withLock(
          app,
          async () => {
            await copies.receivePack(app, pack, incoming, signal);
            await onStored();
          },
          signal,
        ),
      objects: (app, signal) => withLock(app, () => copies.listObjects(app, signal), signal),
      sendPack: copies.sendPack,
    },
    wrapGit: (git) => ({
      ...git,
      resolve: async (repo, branch, options) => {
        if (!isPushedRepo(repo)) return await git.resolve(repo, branch, options);
        return (await findPushed(repo, branch, options?.signal)).commit;
      },
      checkout: async (repo, branch, requestedCommit, dir, options = {}) => {
        if (!isPushedRepo(repo)) return await git.checkout(repo, branch, requestedCommit, dir, options);
        const { signal = new AbortController().signal } = options;
        const commit = requestedCommit ?? (await findPushed(repo, branch, signal)).commit;
        const copy = () => copyWith(commit, repo, branch, signal);
        return await git.checkout(repo, branch, commit, dir, { ...options, copy });
      },
    }),
    jobKind: {
      name: 'pushed commit sync',
      failure: "Cannot sync this node's copy of the pushed commits",
      concurrency: 3,
      changes: async function* (signal) {
        for await (const { entries } of kv.watch(PUSHED_PREFIX, signal)) {
          pushedByApp = new Map(
            entries.flatMap(({ key, value }) => parseOrSkip(key.slice(PUSHED_PREFIX.length), value)),
          );
          yield;
        }
      },
      jobs: (view) => [...pushedByApp].flatMap(([app, pushed]) => jobsOf(app, pushed, view)),
    },
  };

  async function resolvePushedName(
    repo: string,
    branch: string,
    signal = new AbortController().signal,
  ): Promise<string> {
    // The address of an upload contains the app's current name.
    const apps = nameInAddress(repo) === undefined ? existingAppsOf(await loadRecords(kv, signal)) : [];
    return pushedNameOfSource(repo, branch, apps);
  }

  /** Errors: `not-found` if the branch has not been pushed. */
  async function findPushed(
    repo: string,
    branch: string,
    signal: AbortSignal | undefined,
  ): Promise<PushedBranch> {
    const found = await loadPushed(kv, await resolvePushedName(repo, branch, signal), signal);
    if (found) return found;
    const app = nameInAddress(repo);
    if (app !== undefined)
      throw new CoveyError('not-found', `The cluster has no upload of ${app}.`, { hint: UPLOAD_AGAIN_HINT });
    throw new CoveyError('not-found', `Branch ${branch} of ${repo} has not been pushed to this cluster.`, {
      hint: 'Run `covey app push` in a checkout of that branch.',
    });
  }

  /** Logs and skips an invalid entry. The next push reports what is wrong with it. */
  function parseOrSkip(app: string, value: string): [string, PushedBranch][] {
    try {
      return [[app, parsePushed(app, value)]];
    } catch (thrown) {
      logger.warn({ app }, asCoveyError(thrown).message);
      return [];
    }
  }
}
