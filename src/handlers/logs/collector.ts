// Copies Docker's log files into the archive: the output of the apps, and the requests in the output of Caddy.

import { join } from 'node:path';
import { z } from 'zod';
import { projectOf } from '../../app/identity.ts';
import type { NamedRecord } from '../../app/record.ts';
import type { Container } from '../../docker/containers.ts';
import { HOUR_MS } from '../../lib/durations.ts';
import type { Logger } from '../../lib/logger.ts';
import { logStateLoss, openStateFile } from '../../lib/state-file.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';
import type { LogArchive, LogSource } from './archive.ts';
import { createRequestFinder, type LogEntry, parseDockerLog } from './entries.ts';
import { type FileFollower, followLogFile } from './file-follower.ts';
import { createRequestAppFinder } from './request-apps.ts';

/** A log is archived after a rotation, with this much new text, or else after the delay. A search archives it at once. */
const FLUSH_BYTES = 16 * 1024 * 1024;

/** Docker's files outlast a power cut, so the delay loses nothing. */
const FLUSH_DELAY_MS = HOUR_MS;

const REQUEST_SOURCE: LogSource = { service: '', container: '' };

export interface LogCollector {
  /** Archives the logs that are due, and the rest of those whose container is gone. Returns the added bytes. */
  collect(): Promise<number>;
  /** Opens the logs of new containers, which a deploy may remove before the next `collect`, and archives those of removed ones. */
  followNew(): Promise<void>;
  /** Archives everything that an app's containers have written. Returns those without a readable log file. */
  flushOutput(app: string): Promise<Container[]>;
  /** The same for the requests, which are in the log of Caddy's container. */
  flushRequests(): Promise<Container[]>;
  close(): Promise<void>;
}

interface CollectorDeps {
  archive: LogArchive;
  /** The file with the positions in the logs. */
  stateFile: string;
  /** Docker's directory with one directory for each container. */
  containersDirectory: string;
  caddyContainer: string;
  containers(): readonly Container[];
  apps(): readonly NamedRecord[];
  logger: Pick<Logger, 'error'>;
}

interface FollowedLog {
  follower: FileFollower;
  source: LogSource;
  groupByApp(entries: Iterable<LogEntry>): Map<NamedRecord | undefined, LogEntry[]>;
  flushedAt: number;
}

export async function openLogCollector(deps: CollectorDeps): Promise<LogCollector> {
  const { archive } = deps;
  const cursors = await openStateFile(deps.stateFile, {
    schema: z.record(z.string(), z.object({ file: z.string(), offset: z.int().nonnegative() })),
    empty: {},
    loss: logStateLoss(deps.logger, 'some log lines are archived twice.'),
  });
  const logs = new Map<string, FollowedLog>();
  const lock = createKeyedLock();
  let addedBytes = 0;

  const follow = ({ id }: Container, log: Pick<FollowedLog, 'source' | 'groupByApp'>) =>
    logs.getOrInsertComputed(id, () => ({
      ...log,
      follower: followLogFile(join(deps.containersDirectory, id, `${id}-json.log`), cursors.value()[id]),
      flushedAt: performance.now(),
    }));

  function createRequestGrouper(): FollowedLog['groupByApp'] {
    const findRequests = createRequestFinder();
    return (output) => Map.groupBy(findRequests(output), createRequestAppFinder(deps.apps()));
  }

  const caddyContainers = () => deps.containers().filter(({ name }) => name === deps.caddyContainer);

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
      for (const [app, entries] of log.groupByApp(parseDockerLog(text))) {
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
    const isDue = isGone || pending >= FLUSH_BYTES || performance.now() - log.flushedAt >= FLUSH_DELAY_MS;
    if (pending > 0 && isDue) await flush(key, log);
    if (!isGone) return;
    logs.delete(key);
    await log.follower[Symbol.asyncDispose]();
  }

  function followAll(): void {
    for (const caddy of caddyContainers())
      follow(caddy, { source: REQUEST_SOURCE, groupByApp: createRequestGrouper() });
    for (const [container, app] of appContainers()) {
      const source = { service: container.service, container: container.name };
      follow(container, { source, groupByApp: (entries) => new Map([[app, [...entries]]]) });
    }
  }

  async function collect(): Promise<void> {
    followAll();
    const existing = new Set(deps.containers().map(({ id }) => id));
    for (const [key, log] of logs) await collectLog(key, log, !existing.has(key));
    const needed = Object.entries(cursors.value()).filter(([key]) => existing.has(key));
    // The list is empty until Docker has responded.
    if (existing.size > 0 && needed.length < Object.keys(cursors.value()).length)
      await cursors.set(Object.fromEntries(needed));
  }

  /** Returns the containers without a readable log file. */
  async function flushAll(select: () => Container[]): Promise<Container[]> {
    const containers = select();
    await collect();
    const unreadable: Container[] = [];
    for (const container of containers) {
      const log = logs.get(container.id);
      const pending = log ? await log.follower.pendingBytes() : 0;
      if (log && pending) await flush(container.id, log);
      else if (pending === undefined && container.startedAt.getTime() > 0) unreadable.push(container);
    }
    return unreadable;
  }

  const containersOf = (name: string) =>
    appContainers().flatMap(([container, app]) => (app.name === name ? container : []));
  const exclusively = <T>(work: () => Promise<T>) => lock('', work);
  return {
    async collect() {
      await exclusively(collect);
      const bytes = addedBytes;
      addedBytes = 0;
      return bytes;
    },
    followNew: () =>
      exclusively(async () => {
        followAll();
        const existing = new Set(deps.containers().map(({ id }) => id));
        for (const [key, log] of logs)
          await (existing.has(key) ? log.follower.open() : collectLog(key, log, true));
      }),
    flushOutput: (name) => exclusively(() => flushAll(() => containersOf(name))),
    flushRequests: () => exclusively(() => flushAll(caddyContainers)),
    close: () =>
      exclusively(async () => {
        for (const { follower } of logs.values()) await follower[Symbol.asyncDispose]();
      }),
  };
}
