// Searches the archives of all nodes, because an app's logs stay on the node that has run it.
import { appNodesOf } from '../../app/definition/balanced.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import { loadReleases } from '../../cluster/releases.ts';
import { liveMemberNames } from '../../cluster/view.ts';
import { DAY_MS } from '../../lib/durations.ts';
import { asCoveyError, nodeNotFoundError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { LOG_RETENTION_DAYS } from './archive.ts';
import { type LogQuery, parseLogQuery } from './query.ts';
import { mergeTotals } from './request-totals.ts';
import { byTime, MAX_SEARCH_LINES, newestOf, parseLimit } from './results.ts';

const SEARCH_TIMEOUT_MS = 120_000;

/** The requests of one reply stay below gRPC's limit for a message. */
const MAX_REQUESTS = 2_000;

type SearchDeps = Pick<ClusterContext, 'kv' | 'members' | 'peer'>;

/** Returns the results of the live nodes, and a warning for each reason why they are incomplete. */
async function searchNodes<Result>(
  { kv, members }: SearchDeps,
  request: LogQuery & { app: string; node?: string },
  search: (node: string, query: LogQuery) => Promise<Result>,
  signal: AbortSignal,
): Promise<{ results: Result[]; warnings: string[] }> {
  const query = parseLogQuery(request);
  const { name, record } = findApp(await loadRecords(kv, signal), request.app);
  const all = await members();
  if (request.node && !all.some((each) => each.name === request.node)) throw nodeNotFoundError(request.node);
  const records = [record, ...(await loadReleases(kv, name, signal)).map((release) => release.record)];
  const known = records.flatMap((each) => [...appNodesOf(each), each.intended_nodes?.master ?? each.master]);
  const [live, wanted] = [liveMemberNames(all), request.node ? [request.node] : known];
  const warnings = [...new Set(wanted)]
    .filter((node) => !live.includes(node))
    .map((node) => `The entries on ${node} are missing, because it is down or unreachable.`);
  if (request.since && Date.parse(query.since) < Date.now() - LOG_RETENTION_DAYS * DAY_MS - 60_000)
    warnings.push(`Entries are deleted after ${LOG_RETENTION_DAYS} days.`);
  const searches = live
    .filter((node) => !request.node || node === request.node)
    .map(async (node) => {
      try {
        return [await search(node, query)];
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code === 'invalid' || signal.aborted) throw thrown;
        warnings.push(joinSentences([`The entries on ${node} are missing: ${message}`]));
        return [];
      }
    });
  return { results: (await Promise.all(searches)).flat(), warnings };
}

export function searchLogsHandler(deps: SearchDeps): RpcHandlers['Cluster']['SearchLogs'] {
  return async function* ({ app, services, container, node: only, tail, ...range }, { signal }) {
    const limit = parseLimit(tail, MAX_SEARCH_LINES);
    const search = (node: string, query: LogQuery) =>
      Array.fromAsync(
        deps
          .peer(node)
          .SearchLogs(
            { app, services, container, tail: limit, ...query },
            { signal, idle: SEARCH_TIMEOUT_MS },
          ),
      );
    const { results, warnings } = await searchNodes(deps, { ...range, app, node: only }, search, signal);
    const events = results.flat();
    const byContainer = Map.groupBy(
      events.flatMap(({ line }) => line ?? []),
      (line) => line.container,
    );
    for (const [name, lines] of byContainer)
      if (lines.length >= MAX_SEARCH_LINES && limit === MAX_SEARCH_LINES)
        warnings.push(
          `Only the last ${MAX_SEARCH_LINES} matching lines of ${name} are shown. Choose an earlier end.`,
        );
    for (const warning of [...warnings, ...events.flatMap((event) => event.warning || [])]) yield { warning };
    for (const line of [...byContainer.values()].flatMap((lines) => newestOf(lines, limit)).toSorted(byTime))
      yield { line };
  };
}

export function requestsHandler(deps: SearchDeps): RpcHandlers['Cluster']['Requests'] {
  return async ({ app, tail, ...range }, { signal }) => {
    const limit = parseLimit(tail, 100, MAX_REQUESTS);
    const search = (node: string, query: LogQuery) =>
      deps.peer(node).Requests({ app, tail: limit, ...query }, { signal, deadline: SEARCH_TIMEOUT_MS });
    const { results, warnings } = await searchNodes(deps, { ...range, app }, search, signal);
    return {
      requests: newestOf(
        results.flatMap(({ requests }) => requests),
        limit,
      ),
      total: results.reduce((sum, { total }) => sum + total, 0),
      clients: mergeTotals(results.flatMap(({ clients }) => clients)),
      paths: mergeTotals(results.flatMap(({ paths }) => paths)),
      warnings: [...warnings, ...results.flatMap((each) => each.warnings)],
    };
  };
}
