import { balancedServicesOn } from '../../app/definition/balanced.ts';
import { projectOf } from '../../app/identity.ts';
import { APP_PREFIX } from '../../app/keys.ts';
import { parseMoment } from '../../app/moment.ts';
import type { AppRecord } from '../../app/record.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { readApp } from '../../cluster/view.ts';
import type { Container } from '../../docker/containers.ts';
import type { Engine } from '../../docker/engine.ts';
import type { LogLine } from '../../docker/log-lines.ts';
import type { LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import type { LogsRequest__Output } from '../../generated/covey/v1/LogsRequest.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { createWatched } from '../../lib/watched.ts';
import { type ContainerSelector, matchesContainerSelector } from './app-containers.ts';
import { createFunnel } from './merge.ts';

export interface ContainerLogDeps extends Pick<ClusterContext, 'node' | 'kv'> {
  engine: Pick<Engine, 'containers' | 'watchContainers' | 'logLines'>;
}

/**
 * Yields the existing log lines of the app's containers on this node within `range`, and then all
 * new lines. A container that appears later is followed from its first line.
 *
 * The stream closes when no container's log is open and either the app is gone or another node is
 * its master. If the request names this node, the stream stays open as long as the node runs
 * services of the app.
 */
export async function* followContainerLogs(
  { node, engine, kv }: ContainerLogDeps,
  selector: ContainerSelector & { node: string },
  range: LogRange,
  signal: AbortSignal,
): AsyncGenerator<LogsEvent, void> {
  const stop = new AbortController();
  const followSignal = AbortSignal.any([signal, stop.signal]);
  const funnel = createFunnel<LogsEvent>();
  const tasks = new Map<string, Promise<void>>();
  const present = createWatched<ReadonlyMap<string, Container>>(new Map());
  let isAppHere = true;
  let openLogs = 0;

  const endIfFinished = () => {
    if (!isAppHere && openLogs === 0) funnel.end();
  };

  async function followContainers(): Promise<void> {
    let initialRange: LogRange | undefined = range;
    const onError = (error: Error) => funnel.end(error);
    for await (const all of engine.watchContainers({
      project: projectOf(selector.app),
      signal: followSignal,
      onError,
    })) {
      present.set(
        new Map(all.filter((one) => matchesContainerSelector(selector, one)).map((one) => [one.id, one])),
      );
      for (const id of present.get().keys()) {
        if (!tasks.has(id))
          tasks.set(
            id,
            failStreamOnError(
              followContainer(id, initialRange ?? { tail: MAX_TAIL_LINES, since: undefined }),
            ),
          );
      }
      initialRange = undefined;
    }
  }

  async function followContainer(id: string, startRange: LogRange): Promise<void> {
    let { tail, since }: { tail: number; since: number | string | undefined } = startRange;
    for (;;) {
      const container = present.get().get(id);
      if (container === undefined || followSignal.aborted) break;
      const last = await followRun(container, tail, since);
      tail = MAX_TAIL_LINES;
      since = last ?? since;
      const started = container.startedAt.getTime();
      await present.until((now) => now.get(id)?.startedAt.getTime() !== started || undefined, followSignal);
    }
    tasks.delete(id);
  }

  /**
   * Follows a container until it stops, and returns the time of its last line. Skips the lines that
   * the previous run has already yielded.
   */
  async function followRun(
    container: Container,
    tail: number,
    since: number | string | undefined,
  ): Promise<string | undefined> {
    const { id, name } = container;
    let last: string | undefined;
    openLogs++;
    try {
      for await (const line of engine.logLines(id, {
        tail,
        since,
        follow: true,
        name,
        signal: followSignal,
      })) {
        if (typeof since === 'string' && line.time <= since) continue;
        last = line.time;
        await funnel.put(toLogsEvent(container, line), followSignal);
      }
    } catch (thrown) {
      // The container was removed before its log was opened, so it has no more lines.
      if (asCoveyError(thrown).code !== 'not-found') throw thrown;
    } finally {
      openLogs--;
      endIfFinished();
    }
    return last;
  }

  const runsHere = (record: AppRecord): boolean =>
    record.master === node || (selector.node === node && balancedServicesOn(node, record).length > 0);

  async function followRecord(): Promise<void> {
    const key = `${APP_PREFIX}${selector.app}`;
    for await (const { entries } of kv.watch(key, followSignal)) {
      const entry = entries.find((each) => each.key === key);
      const app = entry && readApp(selector.app, entry.value, entry.modifyIndex);
      // An unreadable record changes nothing on any node, so the stream stays open.
      isAppHere = app !== undefined && (!('record' in app) || runsHere(app.record));
      endIfFinished();
    }
  }

  const failStreamOnError = (work: Promise<void>) =>
    work.catch((thrown: unknown) => funnel.end(asCoveyError(thrown)));
  const onAbort = () => funnel.end(asCoveyError(signal.reason));
  signal.addEventListener('abort', onAbort, { once: true });
  if (signal.aborted) onAbort();
  const watches = [failStreamOnError(followContainers()), failStreamOnError(followRecord())];
  try {
    yield* funnel.items();
  } finally {
    signal.removeEventListener('abort', onAbort);
    stop.abort();
    await Promise.all([...watches, ...tasks.values()]);
  }
}

const DEFAULT_TAIL_LINES = 100;
export const MAX_TAIL_LINES = 10_000;

export interface LogRange {
  tail: number;
  /** Microseconds since the epoch. */
  since: number | undefined;
}

/**
 * Returns the range of lines that a request selects, with the defaults applied.
 * @throws CoveyError `invalid`
 */
export function parseLogRange({ tail, since }: Pick<LogsRequest__Output, 'tail' | 'since'>): LogRange {
  const lines = tail ?? (since === '' ? DEFAULT_TAIL_LINES : MAX_TAIL_LINES);
  if (lines < 0 || lines > MAX_TAIL_LINES) {
    throw new CoveyError('invalid', `\`--tail\` must be between 0 and ${MAX_TAIL_LINES}, but is ${lines}.`, {
      hint: 'For older lines, run `docker logs` on the node, or search the system that collects your logs.',
    });
  }
  return { tail: lines, since: since === '' ? undefined : parseMoment(since, Date.now(), 'first') };
}

export function toLogsEvent(
  { name, service }: Pick<Container, 'name' | 'service'>,
  { stream, time, line, partial }: LogLine,
): LogsEvent & { time: string } {
  return { container: name, service, stream: stream === 'stdout' ? 'STDOUT' : 'STDERR', time, line, partial };
}
