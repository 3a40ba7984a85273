// Searches the archive of this node.
import type { NamedRecord } from '../../app/record.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import type { LoggedRequest } from '../../generated/covey/v1/LoggedRequest.ts';
import type { PreviousLogsEvent } from '../../generated/covey/v1/PreviousLogsEvent.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import type { LogArchive, LogSource, Segment } from './archive.ts';
import type { LogCollector } from './collector.ts';
import { createRequestFinder, flagOf, formatEntries, isPartial, type LogEntry } from './entries.ts';
import { grepEntries, grepFiles } from './grep.ts';
import { type LogQuery, parseLogQuery } from './query.ts';
import { createRequestAppFinder } from './request-apps.ts';
import { createRequestTotals } from './request-totals.ts';
import { byTime, MAX_SEARCH_LINES, newestOf, parseLimit } from './results.ts';

export interface NodeSearchDeps {
  node: string;
  archive: Pick<LogArchive, 'list'>;
  collector: Pick<LogCollector, 'flushOutput' | 'flushRequests'>;
  engine: Pick<Engine, 'logLines'>;
  /** Errors: `not-found`. */
  findApp(name: string, signal: AbortSignal): Promise<NamedRecord>;
}

const formatTime = (at: number): string => `${new Date(at).toISOString().slice(0, 19)}Z`;

const subjectOf = (container: string): string => (container ? `Lines of ${container}` : 'Requests');

function createSearch({ node, engine }: NodeSearchDeps, query: LogQuery, signal: AbortSignal) {
  const warnings = new Set<string>();
  const warn = (subject: string, cause: string) =>
    warnings.add(`${subject} may be missing on ${node}: ${cause}`);
  const overlaps = ({ first, last }: Segment) =>
    last >= Date.parse(query.since) && first <= Date.parse(query.until);

  /** Yields the selected entries of one source, roughly one batch for each segment, the newest batch first. */
  async function* batchesOf(segments: readonly Segment[]): AsyncGenerator<LogEntry[]> {
    const newestFirst = segments.filter(overlaps).toReversed();
    const files = newestFirst.flatMap(({ path, bytes }) => (bytes > 0 ? path : []));
    const search = grepFiles(files, query, signal);
    let [batch, passed]: [LogEntry[], number] = [[], 0];
    // A gap matters only if the search gets that far.
    const passSegmentsAfter = (at: number) => {
      for (let next = newestFirst[passed]; next && next.first > at; next = newestFirst[++passed])
        if (next.bytes === 0) warn(periodOf(next), 'there were more than it can store.');
    };
    try {
      let step = await search.next();
      for (; !step.done; step = await search.next())
        for (const entry of step.value) {
          const at = Date.parse(entry.time);
          if (at < (newestFirst[passed]?.first ?? 0)) {
            yield batch;
            batch = [];
            passSegmentsAfter(at);
          }
          batch.push(entry);
        }
      if (step.value) warn(subjectOf(segments[0]?.container ?? ''), step.value);
      yield batch;
      passSegmentsAfter(Number.NEGATIVE_INFINITY);
    } finally {
      await search.return('');
    }
  }

  /** Returns the selected entries among the last lines of a container whose log file the peer cannot read. */
  async function readThroughDocker(
    { id, name }: Container,
    subject: string,
    convert: (output: LogEntry[]) => LogEntry[] = (output) => output,
  ): Promise<LogEntry[]> {
    const options = { tail: MAX_SEARCH_LINES, since: query.since, follow: false, name, signal };
    try {
      const output = await Array.fromAsync(
        engine.logLines(id, options),
        ({ time, stream, line, partial }) => ({
          time,
          flag: flagOf(stream, partial),
          text: line.toString(),
        }),
      );
      warn(
        subject,
        `the log of ${name} is not a json-file in /var/lib/docker, so only its last lines were searched.`,
      );
      return (
        await Array.fromAsync(grepEntries({ text: formatEntries(convert(output)) }, query, signal))
      ).flat();
    } catch (thrown) {
      signal.throwIfAborted();
      warn(subject, asCoveyError(thrown).message);
      return [];
    }
  }
  return { warnings, batchesOf, readThroughDocker };
}

const periodOf = ({ container, first, last }: Segment): string =>
  `${subjectOf(container)} ${first > 0 ? `from ${formatTime(first)} ` : ''}until ${formatTime(last)}`;

function toEvent({ service, container }: LogSource, { time, flag, text }: LogEntry): PreviousLogsEvent {
  const stream = flag.toLowerCase() === 'e' ? 'STDERR' : 'STDOUT';
  return {
    line: { service, container, stream, time, line: Buffer.from(text), partial: isPartial(flag) },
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
    const { warnings, batchesOf, readThroughDocker } = createSearch(deps, query, signal);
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
      if (isSelected(source)) add(source, await readThroughDocker(container, subjectOf(container.name)));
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
    const unreadable = await deps.collector.flushRequests();
    const { warnings, batchesOf, readThroughDocker } = createSearch(deps, query, signal);
    const totals = createRequestTotals();
    let newest: ReturnType<typeof toRequest>[] = [];
    const add = (batch: readonly LogEntry[]) => {
      const requests = batch.map(toRequest);
      for (const each of requests) totals.add(each);
      if (newest.length < limit) newest = newestOf(requests.concat(newest), limit);
    };
    const isOwn = createRequestAppFinder([app]);
    for (const caddy of unreadable)
      add(
        await readThroughDocker(caddy, subjectOf(''), (output) =>
          createRequestFinder()(output).filter(isOwn),
        ),
      );
    const segments = (await deps.archive.list(app)).filter(({ container }) => container === '');
    for await (const batch of batchesOf(segments)) add(batch);
    return { requests: newest, ...totals.read(), warnings: [...warnings] };
  };
}
