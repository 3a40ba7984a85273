// Searches the archive of this node.
import type { NamedRecord } from '../../app/record.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import type { LoggedRequest } from '../../generated/covey/v1/LoggedRequest.ts';
import type { PreviousLogsEvent } from '../../generated/covey/v1/PreviousLogsEvent.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { LogArchive, LogSource, Segment } from './archive.ts';
import type { LogCollector } from './collector.ts';
import { flagOf, formatEntries, type LogEntry } from './entries.ts';
import { type LogQuery, parseLogQuery, selectEntries } from './query.ts';
import { createRequestTotals } from './request-totals.ts';
import { byTime, MAX_SEARCH_LINES, newestOf, parseLimit } from './results.ts';

/** The text that one search has in memory at a time. Each batch costs a process. */
const BATCH_BYTES = 16 * 1024 * 1024;

export interface NodeSearchDeps {
  node: string;
  archive: Pick<LogArchive, 'list' | 'read'>;
  collector: Pick<LogCollector, 'flushOutput' | 'flushRequests'>;
  engine: Pick<Engine, 'logLines'>;
  /** Errors: `not-found`. */
  findApp(name: string, signal: AbortSignal): Promise<NamedRecord>;
}

const formatTime = (at: number): string => `${new Date(at).toISOString().slice(0, 19)}Z`;

function createSearch({ node, archive }: NodeSearchDeps, query: LogQuery, signal: AbortSignal) {
  const warnings = new Set<string>();
  const overlaps = ({ first, last }: Segment) =>
    last >= Date.parse(query.since) && first <= Date.parse(query.until);

  function warnAbout({ container, first, last }: Segment, cause: string): void {
    const period = `${first > 0 ? `from ${formatTime(first)} ` : ''}until ${formatTime(last)}`;
    warnings.add(
      `${container ? `Lines of ${container}` : 'Requests'} ${period} may be missing on ${node}: ${cause}`,
    );
  }

  /** Yields the selected entries of one source in batches, the newest batch first. */
  async function* batchesOf(segments: readonly Segment[]): AsyncGenerator<LogEntry[]> {
    let texts: Buffer[] = [];
    let bytes = 0;
    for (const segment of segments.filter(overlaps).toReversed()) {
      signal.throwIfAborted();
      if (segment.bytes === 0) warnAbout(segment, 'there were more than it can store.');
      else {
        const text = await archive
          .read(segment)
          .catch((thrown) => void warnAbout(segment, asCoveyError(thrown).message));
        if (text) texts.unshift(text);
        bytes += text?.length ?? 0;
      }
      // Without a pattern, the newest segment is often enough.
      if (bytes < (query.pattern ? BATCH_BYTES : 1)) continue;
      yield await selectEntries(Buffer.concat(texts), query, signal);
      [texts, bytes] = [[], 0];
    }
    yield await selectEntries(Buffer.concat(texts), query, signal);
  }
  return { warnings, batchesOf };
}

/** Returns what Docker still has of a container whose log file the peer cannot read. */
async function readThroughDocker(
  { engine }: NodeSearchDeps,
  { id, name }: Container,
  query: LogQuery,
  signal: AbortSignal,
) {
  const options = { tail: MAX_SEARCH_LINES, since: query.since, follow: false, name, signal };
  const entries = await Array.fromAsync(engine.logLines(id, options), ({ time, stream, line, partial }) => ({
    time,
    flag: flagOf(stream, partial),
    text: line.toString(),
  }));
  return await selectEntries(Buffer.from(formatEntries(entries)), query, signal);
}

function toEvent({ service, container }: LogSource, { time, flag, text }: LogEntry): PreviousLogsEvent {
  const stream = flag.toLowerCase() === 'e' ? 'STDERR' : 'STDOUT';
  return {
    line: { service, container, stream, time, line: Buffer.from(text), partial: flag !== flag.toLowerCase() },
  };
}

/** Streams the warnings, and then the last `tail` matching lines of each container in the order of their times. */
export function nodeSearchLogsHandler(deps: NodeSearchDeps): RpcHandlers['Peer']['SearchLogs'] {
  return async function* (request, { signal }) {
    const [query, limit] = [parseLogQuery(request), parseLimit(request.tail, MAX_SEARCH_LINES)];
    const app = await deps.findApp(request.app, signal);
    const isSelected = ({ service, container }: LogSource) =>
      container !== '' &&
      (request.services.length === 0 || request.services.includes(service)) &&
      ['', container].includes(request.container);
    const unreadable = await deps.collector.flushOutput(app.name);
    const { warnings, batchesOf } = createSearch(deps, query, signal);
    const found: (LogEntry & { source: LogSource })[] = [];
    const add = (source: LogSource, entries: readonly LogEntry[]) => {
      for (const entry of newestOf(entries, limit)) found.push({ ...entry, source });
    };
    const segments = (await deps.archive.list(app)).filter(isSelected);
    for (const own of Map.groupBy(segments, ({ container }) => container).values()) {
      let entries: LogEntry[] = [];
      for await (const batch of batchesOf(own)) {
        entries = batch.concat(entries);
        if (entries.length >= limit) break;
      }
      if (own[0]) add(own[0], entries);
    }
    for (const container of unreadable) {
      const source = { service: container.service, container: container.name };
      if (!isSelected(source)) continue;
      let reason = 'its log is not a json-file in /var/lib/docker, so only its last lines were searched.';
      try {
        add(source, await readThroughDocker(deps, container, query, signal));
      } catch (thrown) {
        signal.throwIfAborted();
        reason = asCoveyError(thrown).message;
      }
      warnings.add(`Lines of ${container.name} may be missing on ${deps.node}: ${reason}`);
    }
    for (const warning of warnings) yield { warning };
    for (const entry of found.toSorted(byTime)) yield toEvent(entry.source, entry);
  };
}

function toRequest({
  time,
  text,
}: LogEntry): Required<LoggedRequest> & { status: number; durationMs: number } {
  const [client = '', method = '', status, ms, host = '', path = ''] = text.split(' ');
  return { time, client, method, status: Number(status), durationMs: Number(ms), host, path };
}

/** Returns the last `tail` matching requests, and the totals of all of them. */
export function nodeRequestsHandler(deps: NodeSearchDeps): RpcHandlers['Peer']['Requests'] {
  return async (request, { signal }) => {
    const [query, limit] = [parseLogQuery(request), parseLimit(request.tail, 100)];
    const app = await deps.findApp(request.app, signal);
    await deps.collector.flushRequests();
    const { warnings, batchesOf } = createSearch(deps, query, signal);
    const totals = createRequestTotals();
    let newest: ReturnType<typeof toRequest>[] = [];
    for await (const batch of batchesOf(
      (await deps.archive.list(app)).filter(({ container }) => container === ''),
    )) {
      const requests = batch.map(toRequest);
      for (const each of requests) totals.add(each);
      if (newest.length < limit) newest = newestOf(requests.concat(newest), limit);
    }
    return { requests: newest, ...totals.read(), warnings: [...warnings] };
  };
}
