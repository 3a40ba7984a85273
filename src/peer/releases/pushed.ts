import { identify } from '../../app/identity.ts';
import { PUSHED_PREFIX } from '../../app/keys.ts';
import { dueOf, isPushed, type Pushed, parsePushed } from '../../app/pushed.ts';
import { appIn, recordOf, type View } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { type Copies, MOST } from '../../git/copies.ts';
import type { Git } from '../../git/git.ts';
import { changePushed, loadPushed } from '../../handlers/apps/push.ts';
import type { PushedHere } from '../../handlers/deps.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { connectionTo, type PeerDirectory } from '../../rpc/peer-client.ts';
import { peerMethods } from '../../rpc/proto.ts';
import { keyedLock } from '../../volumes/keyed-lock.ts';
import type { Job, Kind } from '../schedule/schedule.ts';

interface PushedDeps extends PeerDirectory {
  node: string;
  kv: Kv;
  copies: Copies;
  logger: Pick<Logger, 'info' | 'warn'>;
}

/** What was pushed to the cluster, as this node has it, and gets it from the others. */
export interface PushedCommits {
  here: PushedHere;
  /** The same, which also reads what was pushed to the cluster. */
  read(git: Git): Git;
  /** Gets what this node is to have, and gives up what it need not have any more. */
  kind: Kind;
}

/** For a node that gives: it packs all of the history first. In milliseconds. */
const IDLE = 5 * 60_000;

const RETRY = { first: 1_000, longest: 10 * 60_000 };

export function createPushed(deps: PushedDeps): PushedCommits {
  const { node, kv, copies, logger } = deps;
  /** One thing at a time is done with an app's copy. */
  const alone = keyedLock();
  let all: ReadonlyMap<string, Pushed> = new Map();

  async function* packFrom(
    other: string,
    what: { app: string; commit: string; known: string },
    signal: AbortSignal,
  ) {
    const peer = await connectionTo(deps, other);
    for await (const { pack } of peer.stream(peerMethods.Pushed, what, { signal, idle: IDLE })) yield pack;
  }

  /** Errors: `unavailable` with each node that should have it, and why it does not give it. */
  async function obtain(app: string, { commit, nodes }: Pushed, signal: AbortSignal): Promise<void> {
    const take = async () => {
      if (await copies.has(app, commit, signal)) return;
      const known = (await copies.newest(app, signal)) ?? '';
      const reasons: string[] = [];
      for (const other of nodes) {
        if (other === node) continue;
        try {
          await copies.take(app, packFrom(other, { app, commit, known }, signal), { commit }, signal);
          return;
        } catch (thrown) {
          signal.throwIfAborted();
          reasons.push(`${other}: ${asCoveyError(thrown).message}`);
        }
      }
      const why = reasons.join('\n') || `Only ${node} had a copy.`;
      throw new CoveyError('unavailable', `Cannot fetch the pushed commits of ${app} from any node. ${why}`, {
        hint: 'Run `covey push` again in a checkout that has the commits.',
      });
    };
    await alone(app, take, signal);
  }

  async function drop(app: string, view: View, signal: AbortSignal): Promise<'done' | 'later'> {
    return await alone(
      app,
      async () => {
        const record = recordOf(view, app);
        const isOver = (now: Pushed) => {
          const next = dueOf(now, record, node, Date.now());
          return next?.what === 'drop' && next.due <= Date.now();
        };
        let isDropped = false;
        // Nobody asks this node for it any more before it is gone.
        await changePushed(kv, app, signal, (now) => {
          isDropped = now !== undefined && isOver(now);
          return now && isDropped ? { ...now, nodes: now.nodes.filter((each) => each !== node) } : now;
        });
        if (!isDropped) return 'later';
        await copies.remove(app);
        logger.info({ app }, "Removed this node's copy of the app's pushed commits");
        return 'done';
      },
      signal,
    );
  }

  function jobOf(app: string, pushed: Pushed, view: View): Job[] {
    const found = appIn(view, app);
    if (found && !('record' in found)) return []; // nobody can tell who is to have it
    const next = dueOf(pushed, found?.record, node, Date.now());
    if (next === undefined) return [];
    const run: Job['run'] = async (signal) => {
      if (next.what === 'drop') return await drop(app, view, signal);
      await obtain(app, pushed, signal);
      await changePushed(kv, app, signal, (now) =>
        now?.commit === pushed.commit ? { ...now, nodes: [...new Set([...now.nodes, node])] } : now,
      );
      return 'done';
    };
    const about = { key: app, about: { app }, givesWay: false, version: pushed.at, retry: RETRY };
    // That it has no copy is written down before the copy goes.
    const isWhole = next.what === 'drop';
    return [{ ...about, isWhole, due: next.due, run }];
  }

  return {
    here: {
      most: MOST,
      obtain,
      add: (app, pack, coming, settle, signal) =>
        alone(
          app,
          async () => {
            await copies.take(app, pack, coming, signal);
            await settle();
          },
          signal,
        ),
      give: copies.give,
    },
    read: (git) => ({
      ...git,
      resolve: async (repo, branch, options) => {
        if (!isPushed(repo)) return await git.resolve(repo, branch, options);
        return (await findPushed(repo, branch, options?.signal)).commit;
      },
      checkout: async (repo, branch, wanted, dir, options = {}) => {
        if (!isPushed(repo)) return await git.checkout(repo, branch, wanted, dir, options);
        const { signal = new AbortController().signal } = options;
        const commit = wanted ?? (await findPushed(repo, branch, signal)).commit;
        const copy = async () => {
          const { name: app } = identify(repo, branch);
          if (!(await copies.has(app, commit, signal)))
            await obtain(app, await findPushed(repo, branch, signal), signal);
          return copies.of(app);
        };
        return await git.checkout(repo, branch, commit, dir, { ...options, copy });
      },
    }),
    kind: {
      failure: "Cannot sync this node's copy of the pushed commits",
      atOnce: 3,
      changes: async function* (signal) {
        for await (const { entries } of kv.watch(PUSHED_PREFIX, signal)) {
          all = new Map(
            entries.flatMap(({ key, value }) => readable(key.slice(PUSHED_PREFIX.length), value)),
          );
          yield;
        }
      },
      jobs: (view) => [...all].flatMap(([app, pushed]) => jobOf(app, pushed, view)),
    },
  };

  /** Errors: `not-found`. */
  async function findPushed(repo: string, branch: string, signal: AbortSignal | undefined): Promise<Pushed> {
    const found = await loadPushed(kv, identify(repo, branch).name, signal);
    if (found) return found;
    throw new CoveyError('not-found', `Branch ${branch} of ${repo} has not been pushed to this cluster.`, {
      hint: 'Run `covey push` in a checkout of that branch.',
    });
  }

  /** What can't be read is left alone; the next push says what is wrong with it. */
  function readable(app: string, value: string): [string, Pushed][] {
    try {
      return [[app, parsePushed(app, value)]];
    } catch (thrown) {
      logger.warn({ app }, asCoveyError(thrown).message);
      return [];
    }
  }
}
