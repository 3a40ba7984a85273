import { projectOf } from '../../app/identity.ts';
import { deployFolder, hasUnderscores } from '../../app/record.ts';
import { appIn, recordOf, type View } from '../../cluster/view.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { bringUp } from '../../engine/actions/containers.ts';
import type { StartAgain } from '../../lease/keeper.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { createLogFilter } from '../../lib/log-filter.ts';
import type { Logger } from '../../lib/logger.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { sleep } from '../../lib/sleep.ts';
import type { Watched } from '../../lib/watched.ts';
import { createBackOff } from '../back-off.ts';
import { type Decision, decide, isWork, type ToDo, type Work } from './decide.ts';
import { askBeforeStart, type Here, isLocked, type LookDeps, lookAt, namesOf, situationOf } from './look.ts';
import type { Releases } from './releases.ts';

type BringUpDeps = Parameters<typeof bringUp>[0];

export interface LoopDeps extends LookDeps, BringUpDeps {
  engine: LookDeps['engine'] & BringUpDeps['engine'] & Pick<Engine, 'stopContainer'>;
  compose: LookDeps['compose'] & BringUpDeps['compose'];
  /** Takes from this node what it holds of the app and should not, under the app's lock. */
  leave(app: string, signal: AbortSignal): Promise<void>;
  /** Brings this node's services of the app to the recorded release, under the app's lock. */
  follow(app: string, signal: AbortSignal): Promise<void>;
  releases: Releases;
  view(): View | undefined;
  /** Whether the records have come from Consul since the peer started. */
  isCurrent(): boolean;
  /** Set when there are other records or containers. The loop sets it to look again. */
  changes: Pick<Watched<void>, 'set' | 'changes'>;
  /** Whether an operation has started the app here and not recorded it: see `Uncommitted`. */
  isUnrecorded(app: string): boolean;
  logger: Logger;
}

/** Keeps what runs on this node, and what it holds of apps, as the records want it. */
export interface Loop {
  run(signal: AbortSignal): Promise<void>;
  /** Resolves when others' apps are stopped and own ones started, if possible, or `run` ends. */
  begun: Promise<void>;
  /** Starts an app that covey itself has stopped. */
  start: StartAgain;
  /** The same where the lease had it stopped: an operation that has started it may undo that. */
  startWithLease: StartAgain;
}

/** How long each is let be when done, and at most when failed, in milliseconds. */
const KINDS: Record<Work, { rest: number; longest?: number; failed: string }> = {
  // People wait for it.
  start: { rest: 0, longest: 5_000, failed: 'Cannot start the app' },
  stop: { rest: 0, longest: 5_000, failed: 'Cannot stop the app' },
  // A container that somebody removes may be all that is in the way.
  clear: { rest: 60_000, longest: 60_000, failed: "Cannot remove the app's leftovers from this node" },
  follow: { rest: 10_000, failed: "Cannot update the app's services to the current release" },
  fetch: { rest: 60_000, failed: "Cannot fetch the app's release for failover" },
};

/** A timer may end so much, in milliseconds, before what has failed is due. */
const EARLY = 10;

/** Until what nobody tells of is looked at again, in milliseconds. */
const RETRY = 5_000;

/** Between two looks where nothing changes, in milliseconds. */
const AGAIN = 60_000;

/** At least between two looks, in milliseconds: records may change many times a second. */
const APART = 1_000;

export function createLoop(deps: LoopDeps): Loop {
  const { node, logger, releases } = deps;
  const wake = deps.changes.set;
  /** See `isDue` of `Situation`. */
  const due = new Set<string>();
  const met = new Set<string>();
  /** Whether it has begun with the records that it remembered, and with those of Consul. */
  const begunWith = new Set<boolean>();
  const begun = Promise.withResolvers<void>();
  const backOff = createBackOff();
  /** Work and app -> whether it is done, once it has ended. */
  const doing = new Map<string, Promise<boolean>>();
  /** The last of each kind: one comes after the other, and no kind waits for another. */
  const last = new Map<Work, Promise<unknown>>();
  const logFilter = createLogFilter();
  /** Apps of other masters of which Consul has another record. */
  let disputed: readonly string[] = [];

  const wakeIn = (ms: number) => void setTimeout(wake, ms + EARLY).unref();
  let soon: NodeJS.Timeout | undefined;
  /** For what nobody tells of: one timer for all, else each look would bring another one. */
  function wakeSoon(): void {
    if (soon) return;
    soon = setTimeout(() => {
      soon = undefined;
      wake();
    }, RETRY).unref();
  }

  function say(app: string, text: string, level: 'warn' | 'error' = 'warn'): void {
    if (logFilter.isNew(text, app)) logger[level]({ app }, text);
  }

  const versionOf = (view: View, name: string) => appIn(view, name)?.index ?? 0;

  function situation(view: View, here: Here, name: string, isBoot: boolean) {
    const version = versionOf(view, name);
    const later = { has: (work: Work) => !backOff.isDue(`${work} ${name}`, version) };
    const course = { isBoot, isCurrent: deps.isCurrent(), isDue: due.has(name), later };
    return situationOf(deps, { view, here, name }, course);
  }

  /** Looks at one app alone, and asks what is to be known before anything is done about it. */
  async function judge(view: View, name: string, work: Work, signal: AbortSignal): Promise<Decision> {
    const here = await lookAt(deps, { view, signal, project: projectOf(name) });
    const seen = await situation(view, here, name, work === 'stop');
    const { verdict } = decide(seen);
    const record = recordOf(view, name);
    if (verdict === 'start' && record)
      return decide({ ...seen, asked: await askBeforeStart(deps, { name, record }, signal) });
    // What is fetched needs no lock, and gives way by itself.
    if (verdict !== 'stop' && verdict !== 'clear' && verdict !== 'follow') return decide(seen);
    const asked = { isLocked: await isLocked(deps, name, signal), isToBeUndone: false };
    return decide({ ...seen, asked });
  }

  /** Errors: `locked` and `cancelled` where it gives way to an operation; those of what is done. */
  async function act(view: View, name: string, decision: ToDo, signal: AbortSignal): Promise<void> {
    const project = projectOf(name);
    const record = recordOf(view, name);
    if (decision.verdict === 'clear') await deps.leave(name, signal);
    else if (decision.verdict === 'follow') await deps.follow(name, signal);
    else if (decision.verdict === 'fetch') await releases.fetch(name, signal);
    else if (decision.verdict === 'stop') {
      const all = decision.containers ?? (await deps.engine.containers({ project, signal }));
      await stop(name, all, decision.why, signal);
    } else if (record) {
      logger.info({ app: name }, 'Starting the app because this node is its master');
      const folder = deployFolder(deps.deployRoot, name, record);
      await bringUp(deps, { folder, project, underscores: hasUnderscores(project, record) }, { signal });
    }
  }

  /** What fails keeps no other container running. */
  async function stop(app: string, containers: readonly Container[], why: string, signal: AbortSignal) {
    const failures: unknown[] = [];
    for (const { id, name } of containers) {
      logger.warn({ app, container: name }, `Stopping the container because ${why}`);
      await deps.engine.stopContainer(id, { signal }).catch((thrown) => failures.push(thrown)); // thrown below
    }
    if (failures.length > 0) throw failures[0];
  }

  /** Never fails. Whether nothing of it is left to do. */
  async function carryOut(work: Work, name: string, signal: AbortSignal): Promise<boolean> {
    const view = deps.view();
    if (view === undefined || signal.aborted) return false;
    const key = `${work} ${name}`;
    const version = versionOf(view, name);
    const { rest, longest, failed } = KINDS[work];
    try {
      // What has waited for its turn may have changed.
      const decision = await judge(view, name, work, signal);
      if (!isWork(decision)) return heed(view, name, decision);
      if (decision.verdict !== work) {
        wakeSoon();
        return false;
      }
      await act(view, name, decision, signal);
      if (work === 'start' || work === 'follow') due.delete(name);
      backOff.succeeded(key, version, rest);
      logFilter.clear(name);
      wake();
      return true;
    } catch (thrown) {
      const { code, message, hint } = asCoveyError(thrown);
      // Somebody else has the lock, or has asked for it meanwhile; or this peer stops.
      if (code === 'locked' || code === 'cancelled') wakeSoon();
      else {
        wakeIn(backOff.failed(key, version, { longest }));
        if (work === 'fetch') releases.failed(name, message);
        say(
          name,
          `${failed}: ${joinSentences([singleLine(message), hint ?? ''])}`,
          work === 'start' || work === 'stop' ? 'error' : 'warn',
        );
      }
      return false;
    }
  }

  /** Takes note of what is not to be done now. Whether nothing is left to do. */
  function heed(view: View, name: string, decision: Exclude<Decision, ToDo>): boolean {
    if (decision.verdict === 'settled') {
      due.delete(name);
      if (decision.why !== undefined) say(name, decision.why);
      return true;
    }
    const isOwn = recordOf(view, name)?.master === node;
    if (decision.verdict === 'ask') say(name, decision.why, isOwn ? 'error' : 'warn');
    // An own one waits for its data; of what is another's a change of the records tells.
    const isSoon = decision.verdict === 'wait' ? decision.soon : decision.verdict === 'ask' && isOwn;
    if (isSoon) wakeSoon();
    return false;
  }

  /** @param after it waits for that; absent: for the one of its kind before */
  function take(work: Work, name: string, signal: AbortSignal, after?: Promise<unknown>): Promise<boolean> {
    const key = `${work} ${name}`;
    const under = doing.get(key);
    if (under) return under;
    const done = (after ?? last.get(work) ?? Promise.resolve())
      .then(() => carryOut(work, name, signal))
      .finally(() => doing.delete(key));
    doing.set(key, done);
    if (after === undefined) last.set(work, done);
    return done;
  }

  async function decisionOf(view: View, here: Here, name: string, isBoot: boolean): Promise<Decision> {
    try {
      return decide(await situation(view, here, name, isBoot));
    } catch (thrown) {
      say(name, `Cannot inspect the app: ${asCoveyError(thrown).message}`);
      return { verdict: 'wait', soon: true, why: 'the app cannot be inspected' };
    }
  }

  async function look(view: View, signal: AbortSignal): Promise<void> {
    releases.begin(view, signal);
    const here = await lookAt(deps, { view, signal });
    const isCurrent = deps.isCurrent();
    const names = namesOf(view, here).filter((name) => !deps.isUnrecorded(name));
    if (!begunWith.has(isCurrent)) {
      for (const name of names) if (!met.has(name)) due.add(name);
      for (const name of names) met.add(name);
      // Nothing starts before what is another node's is stopped.
      for (const name of names)
        if ((await decisionOf(view, here, name, true)).verdict === 'stop') await take('stop', name, signal);
      begunWith.add(isCurrent);
    }
    // No operation starts here what people have given back to this node (`covey records accept`).
    for (const name of disputed) if (recordOf(view, name)?.master === node) due.add(name);
    const inDispute = (view.disputes ?? []).map(({ app }) => app);
    disputed = inDispute.filter((app) => recordOf(view, app)?.master !== node);
    const starts: Promise<boolean>[] = [];
    for (const name of names) {
      const decision = await decisionOf(view, here, name, false);
      if (!isWork(decision)) heed(view, name, decision);
      else if (decision.verdict === 'start') starts.push(take('start', name, signal));
      else void take(decision.verdict, name, signal);
    }
    void Promise.all(starts).then(() => begun.resolve());
  }

  async function tryToLook(view: View, signal: AbortSignal): Promise<void> {
    try {
      await look(view, signal);
    } catch (thrown) {
      if (!signal.aborted)
        logger.warn(`Cannot inspect the apps on this node: ${asCoveyError(thrown).message}`);
      wakeSoon();
    }
  }

  const start: StartAgain = async (name, until) => {
    const view = deps.view();
    if (view === undefined || recordOf(view, name)?.master !== node) return true;
    const wasDue = due.has(name);
    due.add(name);
    const isDone = await take('start', name, until, Promise.resolve());
    // Who asks tries again, with a signal that ends with the lease. By itself the loop does not.
    if (!isDone && !wasDue) due.delete(name);
    return isDone;
  };

  return {
    begun: begun.promise,
    start,
    startWithLease: async (name, until) => !deps.isUnrecorded(name) && start(name, until),
    run: async (signal) => {
      signal.addEventListener('abort', () => begun.resolve(), { once: true });
      let again: NodeJS.Timeout | undefined;
      for await (const _ of deps.changes.changes(signal)) {
        clearTimeout(again);
        const view = deps.view();
        if (view !== undefined) await tryToLook(view, signal);
        await sleep(APART, signal);
        // From this look on: what was let be for a minute is due then.
        again = setTimeout(wake, AGAIN);
      }
      clearTimeout(again);
      await Promise.all(doing.values());
      begun.resolve();
    },
  };
}
