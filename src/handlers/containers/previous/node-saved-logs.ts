import { join } from 'node:path';
import { type ClusterView, recordOf } from '../../../cluster/view.ts';
import { poll } from '../../../lib/retry.ts';
import type { Core } from '../../feature.ts';
import { readSavedLogHandler, savedLogsHandler } from './node-handlers.ts';
import type { RedactorDeps } from './release-redactor.ts';
import { createLogSaver } from './saver.ts';
import { openSavedLogStore } from './store.ts';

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
