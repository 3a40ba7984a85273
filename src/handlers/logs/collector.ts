// Copies Docker's log files and Caddy's request log into the archive.
import { basename, join } from 'node:path';
import { z } from 'zod';
import { projectOf } from '../../app/identity.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Container } from '../../docker/containers.ts';
import { HOUR_MS, MINUTE_MS } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import type { LogArchive, LogSource } from './archive.ts';
import { type LogEntry, parseDockerLog, parseRequestLog } from './entries.ts';
import { type FileFollower, followLogFile } from './file-follower.ts';

/** A log is archived once it has this much new text, or else after its delay. A search archives it at once. */
const FLUSH_BYTES = 2 * 1024 * 1024;

/** Docker's files outlast a power cut. The request log is in memory, so it has the shorter delay. */
const FLUSH_DELAY_MS = { output: HOUR_MS, requests: 5 * MINUTE_MS };

const REQUESTS_KEY = 'requests';
const REQUEST_SOURCE: LogSource = { service: '', container: '' };

export interface LogCollector {
  /** Archives the logs that are due, and the rest of those whose container is gone. Returns the added bytes. */
  collect(): Promise<number>;
  /** Archives everything that an app's containers have written. Returns those without a readable log file. */
  flushOutput(app: string): Promise<Container[]>;
  flushRequests(): Promise<void>;
  close(): Promise<void>;
}

interface CollectorDeps {
  archive: LogArchive;
  /** The file with the positions in the logs. */
  stateFile: string;
  /** Docker's directory with one directory for each container. */
  containersDirectory: string;
  requestLog: string;
  containers(): readonly Container[];
  apps(): readonly NamedRecord[];
  logger: Pick<Logger, 'error'>;
}

interface FollowedLog {
  follower: FileFollower;
  source: LogSource;
  /** Returns the entries of a chunk by their app. */
  parse(text: string): Map<NamedRecord | undefined, LogEntry[]>;
  flushedAt: number;
}

export async function openLogCollector(deps: CollectorDeps): Promise<LogCollector> {
  const { archive, requestLog } = deps;
  const cursors = await openStateFile(deps.stateFile, {
    schema: z.record(z.string(), z.object({ file: z.string(), offset: z.int().nonnegative() })),
    empty: {},
    loss: logStateLoss(deps.logger, 'some log lines are archived twice.'),
  });
  const logs = new Map<string, FollowedLog>();
  const lock = createKeyedLock();
  let addedBytes = 0;

  function follow(
    key: string,
    path: string,
    isRotated: (name: string) => boolean,
    log: Pick<FollowedLog, 'source' | 'parse'>,
  ) {
    return logs.getOrInsertComputed(key, () => ({
      ...log,
      follower: followLogFile(path, isRotated, cursors.value()[key]),
      flushedAt: performance.now(),
    }));
  }

  const followContainer = ({ id, name, service }: Container, app: NamedRecord) =>
    follow(
      id,
      join(deps.containersDirectory, id, `${id}-json.log`),
      (file) => /-json\.log\.\d+$/.test(file),
      {
        source: { service, container: name },
        parse: (text) => new Map([[app, parseDockerLog(text)]]),
      },
    );

  const followRequests = () =>
    follow(REQUESTS_KEY, requestLog, (file) => file !== basename(requestLog), {
      source: REQUEST_SOURCE,
      parse(text) {
        const apps = new Map(deps.apps().map((app) => [app.name, app]));
        return Map.groupBy(parseRequestLog(text), ({ app, time }) => {
          const found = apps.get(app);
          // An earlier app had the same name. A first deploy serves requests only after its commit.
          return Date.parse(time) < (found?.record.created_at ?? 0) ? undefined : found;
        });
      },
    });

  function appContainers(): [Container, NamedRecord][] {
    const apps = new Map(deps.apps().map((app) => [projectOf(app.name), app]));
    return deps.containers().flatMap((container) => {
      const app = container.temporaryOn === undefined ? apps.get(container.project) : undefined;
      return app ? [[container, app]] : [];
    });
  }

  async function flush(key: string, log: FollowedLog): Promise<void> {
    log.flushedAt = performance.now();
    for await (const { text, cursor, followsGap } of log.follower.read()) {
      for (const [app, entries] of log.parse(text)) {
        if (app === undefined || entries[0] === undefined) continue;
        if (followsGap) await archive.addGap(app, log.source, Date.parse(entries[0].time));
        addedBytes += await archive.add(app, log.source, entries);
      }
      // An empty log has nothing to repeat after a restart.
      if (text !== '') await cursors.set({ ...cursors.value(), [key]: cursor });
    }
  }

  async function collectLog(key: string, log: FollowedLog, isGone: boolean): Promise<void> {
    const pending = (await log.follower.pendingBytes()) ?? 0;
    const delayMs = FLUSH_DELAY_MS[key === REQUESTS_KEY ? 'requests' : 'output'];
    const isDue = isGone || pending >= FLUSH_BYTES || performance.now() - log.flushedAt >= delayMs;
    if (pending > 0 && isDue) await flush(key, log);
    if (!isGone) return;
    logs.delete(key);
    await log.follower[Symbol.asyncDispose]();
  }

  async function collect(): Promise<void> {
    followRequests();
    for (const [container, app] of appContainers()) followContainer(container, app);
    const existing = new Set([REQUESTS_KEY, ...deps.containers().map(({ id }) => id)]);
    for (const [key, log] of logs) await collectLog(key, log, !existing.has(key));
    const needed = Object.entries(cursors.value()).filter(([key]) => existing.has(key));
    // The list is empty until Docker has responded.
    if (existing.size > 1 && needed.length < Object.keys(cursors.value()).length)
      await cursors.set(Object.fromEntries(needed));
  }

  const exclusively = <T>(work: () => Promise<T>) => lock('', work);
  return {
    async collect() {
      await exclusively(collect);
      const bytes = addedBytes;
      addedBytes = 0;
      return bytes;
    },
    flushOutput: (name) =>
      exclusively(async () => {
        await collect();
        const unreadable: Container[] = [];
        for (const [container, app] of appContainers().filter(([, each]) => each.name === name)) {
          const log = followContainer(container, app);
          const pending = await log.follower.pendingBytes();
          if (pending) await flush(container.id, log);
          else if (pending === undefined && container.startedAt.getTime() > 0) unreadable.push(container);
        }
        return unreadable;
      }),
    flushRequests: () => exclusively(() => flush(REQUESTS_KEY, followRequests())),
    close: () =>
      exclusively(async () => {
        // A reboot empties the request log.
        const requests = logs.get(REQUESTS_KEY);
        if (requests) await flush(REQUESTS_KEY, requests);
        for (const { follower } of logs.values()) await follower[Symbol.asyncDispose]();
      }),
  };
}
