import { randomBytes } from 'node:crypto';
import { type Container, TEMPORARY_LABEL } from '../../../docker/containers.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { ExecSession } from '../../../docker/exec.ts';
import { asCoveyError, CoveyError } from '../../../lib/errors.ts';
import type { Logger } from '../../../lib/logger.ts';

/** The time between SIGTERM and SIGKILL. It is short, because requests may be held meanwhile. */
const STOP_GRACE_SECONDS = 2;

/** A container that exists only during one call. */
export interface TemporaryContainer {
  readonly name: string;
  /** The name of a second container that may be needed to create this one. */
  readonly templateName: string;
  /** The labels that both containers must have, so that they are found after a crash. */
  readonly labels: Readonly<Record<string, string>>;
  /** Aborts, with the reason, when the removal starts. */
  readonly signal: AbortSignal;
  /** Runs the work that creates and starts the container. A removal waits for it. Call it once. */
  start(work: () => Promise<ExecSession>): Promise<ExecSession>;
  /** Stops and removes the container. Never rejects: after a failure, it becomes a leftover. */
  remove(reason?: CoveyError): Promise<void>;
}

/** Tracks the temporary containers of this peer, and removes those that no call owns. */
export interface TemporaryContainers {
  /** Reserves a name that starts with `prefix`. The container is removed when `signal` aborts. */
  reserve(prefix: string, signal: AbortSignal): TemporaryContainer;
  /** Returns false only if no leftover can be running. */
  mayHaveLeftovers(): boolean;
  /** Returns whether the container was left by an earlier peer process or by a failed removal. */
  isLeftover(container: Pick<Container, 'name' | 'temporaryOn'>): boolean;
  /** Errors: as `Engine`. */
  removeLeftovers(): Promise<void>;
  /** Removes all containers, because the peer is stopping. */
  close(): Promise<void>;
}

export function createTemporaryContainers(deps: {
  node: string;
  engine: Pick<Engine, 'containers' | 'stopContainer' | 'removeContainer'>;
  logger: Pick<Logger, 'info' | 'warn'>;
}): TemporaryContainers {
  const { node, engine, logger } = deps;
  const owned = new Set<TemporaryContainer>();
  /** How often leftovers may have appeared, and how many of those times a sweep has covered. */
  const leftoverEvents = { seen: 1, swept: 0 };
  let lastSweep: Promise<unknown> = Promise.resolve();

  async function stopAndRemove(name: string): Promise<void> {
    await engine.stopContainer(name, { graceSeconds: STOP_GRACE_SECONDS });
    await engine.removeContainer(name, { force: true, anonymousVolumes: true });
  }

  const isLeftover: TemporaryContainers['isLeftover'] = ({ name, temporaryOn }) =>
    temporaryOn === node && ![...owned].some((each) => each.name === name || each.templateName === name);

  async function sweep(): Promise<void> {
    const { seen } = leftoverEvents;
    for (const { name } of (await engine.containers()).filter(isLeftover)) {
      logger.info({ container: name }, 'Removing a temporary container whose call has finished');
      await stopAndRemove(name);
    }
    leftoverEvents.swept = seen;
  }

  function reserve(prefix: string, callSignal: AbortSignal): TemporaryContainer {
    const name = `${prefix}-${randomBytes(6).toString('hex')}`;
    const removing = new AbortController();
    let starting: Promise<ExecSession> | undefined;
    let removal: Promise<void> | undefined;

    async function remove(): Promise<void> {
      try {
        if (starting === undefined) return;
        // The caller of `start` receives its error.
        const [started] = await Promise.allSettled([starting]);
        if (started.status === 'fulfilled') started.value.close();
        await stopAndRemove(name);
        if (started.status === 'rejected') await stopAndRemove(container.templateName);
      } catch (thrown) {
        leftoverEvents.seen++;
        const { message } = asCoveyError(thrown);
        logger.warn({ container: name }, `Cannot remove a temporary container, will retry: ${message}`);
      } finally {
        owned.delete(container);
      }
    }

    // This must not depend on the handler, which is suspended while its caller reads no output.
    const onAbort = () => void container.remove(asCoveyError(callSignal.reason));
    const container: TemporaryContainer = {
      name,
      templateName: `${name}-template`,
      labels: { [TEMPORARY_LABEL]: node },
      signal: removing.signal,
      start: async (work) => {
        removing.signal.throwIfAborted();
        starting = work();
        return starting;
      },
      remove: (reason = new CoveyError('cancelled', `Container ${name} was removed.`)) => {
        callSignal.removeEventListener('abort', onAbort);
        removing.abort(reason);
        removal ??= remove();
        return removal;
      },
    };
    owned.add(container);
    if (callSignal.aborted) onAbort();
    else callSignal.addEventListener('abort', onAbort);
    return container;
  }

  return {
    reserve,
    isLeftover,
    mayHaveLeftovers: () => leftoverEvents.swept < leftoverEvents.seen,
    removeLeftovers: () => {
      // Docker rejects concurrent removals. The caller of the previous sweep receives its error.
      const current = lastSweep.then(sweep, sweep);
      lastSweep = current;
      return current;
    },
    close: async () => {
      const reason = new CoveyError('unavailable', `The peer on ${node} is stopping.`);
      await Promise.all([...owned].map((container) => container.remove(reason)));
    },
  };
}
