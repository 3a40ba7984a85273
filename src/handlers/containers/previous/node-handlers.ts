import { projectOf } from '../../../app/identity.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { PreviousLogsEvent } from '../../../generated/covey/v1/PreviousLogsEvent.ts';
import { CoveyError } from '../../../lib/errors.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import { matchesContainerSelector } from '../app-containers.ts';
import { parseLogRange, toLogsEvent } from '../follow-logs.ts';
import { isStillCurrent } from './saved-log.ts';
import type { LogSaver } from './saver.ts';
import type { SavedLogStore } from './store.ts';

interface SavedLogDeps {
  node: string;
  store: Pick<SavedLogStore, 'list'>;
  saver: Pick<LogSaver, 'flushed'>;
  engine: Pick<Engine, 'containers'>;
}

/** Lists the saved logs on this node. The caller decides which of them its own caller may see. */
export function savedLogsHandler(deps: SavedLogDeps): RpcHandlers['Peer']['SavedLogs'] {
  const { node, store, saver, engine } = deps;
  return async ({ names }, { signal }) => {
    await saver.flushed();
    const lists = names.map(async (app) => {
      const stored = await store.list(app);
      if (stored.length === 0) return [];
      const existing = await engine.containers({ project: projectOf(app), signal });
      const existingIds = new Set(existing.map(({ id }) => id));
      return stored
        .filter((log) => !isStillCurrent(log, existingIds))
        .map(({ id, owner, operation, release, failed, savedAt, containers }) => ({
          app,
          id,
          owner,
          operation,
          part: { release, failed, node, savedAt },
          containers: containers.map(({ name, service }) => ({ name, service })),
        }));
    });
    return { logs: (await Promise.all(lists)).flat() };
  };
}

/** Streams the selected lines of one saved log on this node, in time order. */
export function readSavedLogHandler({ node, store }: SavedLogDeps): RpcHandlers['Peer']['ReadSavedLog'] {
  return async function* ({ id, filter }): AsyncGenerator<PreviousLogsEvent, void> {
    const log = filter && (await store.list(filter.app)).find((each) => each.id === id);
    if (!filter || !log) {
      throw new CoveyError('not-found', `The saved log has just been deleted from ${node}.`, {
        hint: 'Run the command again.',
      });
    }
    const { tail, since } = parseLogRange(filter);
    const containers = log.containers.filter((each) => matchesContainerSelector(filter, each));
    for (const { name, problem } of containers)
      if (problem !== undefined) yield { warning: `Lines of ${name} were not saved. ${problem}` };
    const events = containers.flatMap((container) => {
      const recent = container.lines.filter(
        ({ time }) => since === undefined || microsecondsOf(time) >= since,
      );
      return recent
        .slice(Math.max(0, recent.length - tail))
        .map(({ text, ...line }) =>
          toLogsEvent(container, { ...line, line: Buffer.from(text), partial: false }),
        );
    });
    events.sort((one, other) => Number(one.time > other.time) - Number(one.time < other.time));
    for (const line of events) yield { line };
  };
}

/** Converts Docker's time, which has nine fractional digits. */
const microsecondsOf = (time: string): number => Date.parse(time) * 1_000 + Number(time.slice(23, 26));
