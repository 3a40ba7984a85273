import { readdir } from 'node:fs/promises';
import { posix } from 'node:path';
import { type AppRecord, deployDirectory } from '../../../app/record.ts';
import type { ReleaseWrites } from '../../../app/release-writes.ts';
import type { ClusterContext } from '../../../cluster/context.ts';
import { type ClusterView, type RecordedApp, recordedAppsIn, recordOf } from '../../../cluster/view.ts';
import { WRITTEN_DIRECTORY } from '../../../docker/release-cleanup.ts';
import { findReleaseWrites, hasSavedData } from '../../../docker/release-writes.ts';
import { asCoveyError } from '../../../lib/errors.ts';
import { ifExists } from '../../../lib/files.ts';
import { createLogFilter } from '../../../lib/log-filter.ts';
import { appOfReleaseName } from '../../../lib/release-names.ts';
import type { Fact } from '../../../observed/facts.ts';
import type { FactPublisher } from '../../../observed/node-facts.ts';

/** A search is repeated after this multiple of its duration, which limits it to 1% of a core. */
const PAUSE_FACTOR = 100;
const MAX_PAUSE_MS = 5 * 60_000;
/** The mounts of a release do not change, but Docker creates a missing directory at the start. */
const PAUSE_WITHOUT_MOUNTS_MS = 60_000;

interface WatcherDeps extends FactPublisher, Pick<ClusterContext, 'node' | 'logger' | 'deployRoot'> {
  view: () => ClusterView | undefined;
  /** Returns the data files of an app whose current content is not in their volumes. */
  uncopiedFiles: (app: string) => readonly string[];
}

/**
 * Returns a function that searches the releases of this master's apps if they are due, and publishes
 * their writes together with the node's directories in `.written`.
 */
export function createWritesWatcher(
  { node, deployRoot, view, uncopiedFiles, publish, logger }: WatcherDeps,
  now: () => number = () => performance.now(),
): (signal: AbortSignal) => Promise<void> {
  let searches = new Map<string, { writes: ReleaseWrites | undefined; dueAt: number }>();
  /** Nothing writes to a saved directory, so it is searched once for each list of ignored paths. */
  let verdicts = new Map<string, boolean>();
  const errors = createLogFilter();

  /** A failed search retains the previous result. */
  async function search(app: string, dir: string, signal: AbortSignal) {
    const last = searches.get(dir);
    const startedAt = now();
    if (last && startedAt < last.dueAt) return last;
    const writes = await findReleaseWrites(dir, [], signal).catch((thrown) => {
      signal.throwIfAborted();
      const { message } = asCoveyError(thrown);
      if (errors.isNew(message, app)) logger.warn({ app }, `Cannot check the release directory: ${message}`);
      return last?.writes;
    });
    const pauseMs = writes
      ? Math.min(MAX_PAUSE_MS, (now() - startedAt) * PAUSE_FACTOR)
      : PAUSE_WITHOUT_MOUNTS_MS;
    return { writes, dueAt: now() + pauseMs };
  }

  async function publishWrites(apps: readonly RecordedApp[], signal: AbortSignal): Promise<void> {
    const next: typeof searches = new Map();
    const facts = new Map<string, Fact<'writes'>>();
    for (const { name: app, record } of apps) {
      const dir = deployDirectory(deployRoot, app, record);
      const result = await search(app, dir, signal);
      next.set(dir, result);
      const withUncopied = (paths: readonly string[] = []) => [...new Set([...paths, ...uncopiedFiles(app)])];
      const paths = withUncopied(result.writes?.paths);
      const replaced = withUncopied(result.writes?.replaced);
      if (paths.length > 0) facts.set(app, { app, deployId: record.deploy_id ?? '', paths, replaced });
    }
    searches = next;
    publish('writes', facts);
  }

  async function publishSaved(current: ClusterView, signal: AbortSignal): Promise<void> {
    const root = posix.join(deployRoot, WRITTEN_DIRECTORY);
    const entries = (await ifExists(readdir(root, { withFileTypes: true }))) ?? [];
    const next: typeof verdicts = new Map();
    const facts = new Map<string, Fact<'saved'>>();
    for (const { name } of entries.filter((entry) => entry.isDirectory())) {
      const app = appOfReleaseName(name);
      if (app === undefined) continue;
      const dir = posix.join(root, name);
      const ignored = releasePathsOf(recordOf(current, app));
      const key = JSON.stringify([name, ignored]);
      next.set(key, verdicts.get(key) ?? (await hasSavedData(dir, ignored, signal)));
      if (!next.get(key)) continue;
      const { directories = [], count = 0 } = facts.get(app) ?? {};
      facts.set(app, { app, directories: [...directories, dir], count: count + 1 });
    }
    verdicts = next;
    publish('saved', facts);
  }

  return async (signal) => {
    const current = view();
    if (current === undefined) return;
    const apps = recordedAppsIn(current).filter(({ record }) => record.master === node && !record.trial);
    await publishWrites(apps, signal);
    await publishSaved(current, signal);
  };
}

/** Returns the paths that the user has marked as disposable, relative to the release directory. */
function releasePathsOf(record: AppRecord | undefined): string[] {
  const { path: project = '', paths = [] } = record?.settings ?? {};
  return paths.flatMap(({ path, use }) => (use === 'release' ? [posix.join(project, path)] : []));
}
