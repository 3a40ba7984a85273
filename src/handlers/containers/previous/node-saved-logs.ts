import { join } from 'node:path';
import { projectOf } from '../../../app/identity.ts';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import type { Engine } from '../../../docker/engine.ts';
import type { PreviousLogsEvent } from '../../../generated/covey/v1/PreviousLogsEvent.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { poll } from '../../../lib/retry.ts';
import type { RpcHandlers } from '../../../rpc/handler.ts';
import type { Core } from '../../feature.ts';
import { matchesContainerSelector } from '../app-containers.ts';
import { parseLogRange, toLogsEvent } from '../follow-logs.ts';
import type { RedactorDeps } from './release-redactor.ts';
import { isStillCurrent } from './saved-log.ts';
import { createLogSaver, type LogSaver } from './saver.ts';
import { openSavedLogStore, type SavedLogStore } from './store.ts';

const SWEEP_INTERVAL_MS = 60 * 60_000;

/** Saves the logs of removed containers on this node, serves them, and deletes them in time. */
export function createNodeSavedLogs(core: Core, redactorDeps: RedactorDeps) {
  const { config, docker: engine, watched, proxies } = core;
  const { node, deployRoot, logger } = core.cluster;
  const store = openSavedLogStore(join(config.state, 'saved-logs'));
  const saver = createLogSaver({
    ...redactorDeps,
    engine,
    store,
    deployRoot,
    logger,
    recordOf: (app) => recordOf(watched.view.get(), app),
    findContainer: (id) => watched.containers.get().find((container) => container.id === id),
  });

  async function sweepRegularly(signal: AbortSignal): Promise<void> {
    await proxies.waitForView(signal);
    const sweep = async () => {
      const names = appNamesIn(watched.view.get());
      await store.sweep((app) => names.includes(app), Date.now());
    };
    await poll(sweep, { intervalMs: SWEEP_INTERVAL_MS }, signal);
  }

  const deps = { node, store, saver, engine };
  return {
    saver,
    sweepRegularly,
    handlers: { SavedLogs: savedLogsHandler(deps), ReadSavedLog: readSavedLogHandler(deps) },
  };
}

/** Returns the current and the former names of all apps. */
function appNamesIn(view: ClusterView | undefined): string[] {
  return (view?.apps ?? []).flatMap(({ name }) => [
    name,
    ...(recordOf(view, name)?.former_names ?? []).map((former) => former.name),
  ]);
}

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
