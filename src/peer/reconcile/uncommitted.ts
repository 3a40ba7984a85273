import { APP_PREFIX } from '../../app/keys.ts';
import { appIn, readApp, type View, type ViewedApp } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import { kindOf } from '../../engine/actions/table.ts';
import { readJournal } from '../../engine/journal.ts';
import type { Action } from '../../engine/plan.ts';
import { RENEWAL_DEADLINE, STOP_AFTER } from '../../lease/bounds.ts';
import type { StartAgain } from '../../lease/keeper.ts';
import type { StopApps } from '../../lease/stopping.ts';
import { type Clock, sinceBoot, startDeadline } from '../../lib/clock.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import { decide, masterOf } from './decide.ts';

const LOOK = 1_000;

/**
 * So long, in milliseconds, an app that is not recorded runs here while neither Consul's leader nor
 * its coordinator is reached. That one takes 5 to 15 s to find the connection dead, tries to undo
 * what is here, and mostly starts the old release elsewhere after this. A new leader of Consul is
 * there by then.
 */
const SILENT = STOP_AFTER;

/** Seconds that containers get to end. */
const GRACE = 2;

/**
 * Looks after what an operation has started here before its commit, by a timer of its own: where
 * this node is cut off, the app may have to stop before it is started elsewhere. Nothing is
 * removed: an undo does that, or, after a commit, the app is started again.
 */
export interface Uncommitted {
  /** A step is about to be run here, or undone, on behalf of the node `by`. */
  step(app: string, by: string, action: Action, undoes: boolean): void;
  /** Whether something of the app is looked after here. */
  has(app: string): boolean;
  /** Whether a script of its release has run or runs: volumes that it removed are made anew. */
  remakes(app: string): boolean;
  /** Never fails. Ends by the signal. `start`: as at the boot. */
  run(start: StartAgain, signal: AbortSignal): Promise<void>;
}

interface Started {
  by: string;
  index: number | undefined;
  /** When the leader has last said how far the operation is. */
  sureAt: number;
  isStopped: boolean;
  isTold: boolean;
  /** A script of the release was among it. */
  isScripted: boolean;
}

interface Seen {
  app: ViewedApp | undefined;
  isSure: boolean;
  isOver: boolean;
}

export function createUncommitted(deps: {
  node: string;
  kv: Pick<Kv, 'get'>;
  view: () => View | undefined;
  reaches: (node: string) => boolean;
  stop: StopApps;
  time?: Clock;
  logger: Pick<Logger, 'error' | 'debug'>;
}): Uncommitted {
  const { node, kv, view, reaches, stop, time = sinceBoot, logger } = deps;
  const started = new Map<string, Started>();
  const viewed = (app: string) => appIn(view(), app);

  async function look(app: string, { index }: Started, signal: AbortSignal): Promise<Seen> {
    const bounded = startDeadline(time, RENEWAL_DEADLINE, signal);
    try {
      // Before the record: that is then as new as the commit.
      const isOver = await hasEnded(kv, app, bounded.signal);
      const found = await kv.get(`${APP_PREFIX}${app}`, { consistent: true, signal: bounded.signal });
      return { app: found && readApp(app, found.value, found.modifyIndex), isSure: true, isOver };
    } catch (thrown) {
      logger.debug({ app }, `Cannot read the state of the app's operation: ${asCoveyError(thrown).message}`);
      const known = viewed(app);
      // A new record of this node's is that of the commit.
      return { app: known, isSure: false, isOver: masterOf(known) === node && known?.index !== index };
    } finally {
      bounded.done();
    }
  }

  async function tend(app: string, one: Started, start: StartAgain, signal: AbortSignal): Promise<void> {
    const asked = time.now();
    const seen = await look(app, one, signal);
    if (signal.aborted || started.get(app) !== one) return;
    if (seen.isSure) one.sureAt = asked;
    if (seen.isOver) {
      const isLeft = one.isStopped && masterOf(seen.app) === node;
      // The start goes by the records as this node follows them, which come a little later.
      const isDone = !isLeft || (masterOf(viewed(app)) === node && (await start(app, signal)));
      if (isDone && started.get(app) === one) started.delete(app);
      return;
    }
    const isSilent = time.now() - one.sureAt >= SILENT;
    const decision = decide({ node, app: seen.app, by: one.by, isReached: reaches(one.by), isSilent });
    if (decision.verdict === 'ask' && !one.isTold) logger.error({ app }, decision.why);
    one.isTold ||= decision.verdict === 'ask';
    if (decision.verdict !== 'stop') return;
    one.isStopped = true;
    const { ran } = await stop([app], { graceSeconds: GRACE });
    if (ran.length > 0) logger.error({ app }, `Stopped the app because ${decision.why}`);
  }

  return {
    step: (app, by, action, undoes) => {
      const { app: becomes } = kindOf(action);
      const before = started.get(app);
      if (before && (becomes === 'leaves' || (undoes && becomes === 'starts'))) {
        before.isScripted = false;
        // If this module stopped the app, nothing else restarts it: the entry stays until `tend`
        // has checked which node is the master.
        if (!before.isStopped) started.delete(app);
      }
      // Each operation stops the app first: what is known from before is of another one.
      if (before && action.kind === 'stop') before.isScripted = false;
      const known = viewed(app);
      // Where this node is one of several it runs some services beside the master.
      const isBeside = 'services' in action && action.services !== undefined && masterOf(known) !== node;
      if (undoes || becomes !== 'starts' || isBeside) return;
      const isScripted = action.kind === 'script' || (before?.isScripted ?? false);
      const isNew = { isStopped: before?.isStopped ?? false, isTold: false };
      started.set(app, { by, index: known?.index, sureAt: time.now(), ...isNew, isScripted });
    },
    has: (app) => started.has(app),
    remakes: (app) => started.get(app)?.isScripted ?? false,
    run: async (start, signal) => {
      const tending = new Map<Started, Promise<void>>();
      while (!signal.aborted) {
        // A start may take long, and another app may have to be stopped meanwhile.
        for (const [app, one] of started) {
          if (tending.has(one)) continue;
          const done = tend(app, one, start, signal).finally(() => tending.delete(one));
          tending.set(one, done);
        }
        await time.sleep(LOOK, signal);
      }
      await Promise.all(tending.values());
    },
  };
}

/** What can't be read nobody undoes, nor finishes. */
async function hasEnded(kv: Pick<Kv, 'get'>, app: string, signal: AbortSignal): Promise<boolean> {
  try {
    return (await readJournal(kv, app, signal))?.entry.committed ?? true;
  } catch (thrown) {
    if (asCoveyError(thrown).code === 'invalid') return true;
    throw thrown;
  }
}
