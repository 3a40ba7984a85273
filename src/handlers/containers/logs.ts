import type { ClusterContext } from '../../cluster/context.ts';
import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Container } from '../../docker/containers.ts';
import type { LogLine } from '../../docker/log-lines.ts';
import type { LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { findAppContainers, resolveContainerNode } from './app-containers.ts';
import {
  type ContainerLogDeps,
  followContainerLogs,
  MAX_TAIL_LINES,
  parseLogRange,
  toLogsEvent,
} from './follow-logs.ts';
import { mergeSorted } from './merge.ts';

/** How long a log that is not followed may send nothing. Docker already has all of it. */
const LOG_IDLE_TIMEOUT_MS = 60_000;

/**
 * Streams the logs of an app's containers from the requested node, or else from the master. With
 * `follow`, the stream switches to the new master when the app moves. If a node was requested, the
 * stream continues as long as that node runs services of the app.
 */
export function logsHandler(
  deps: Pick<ClusterContext, 'kv' | 'members' | 'peer'>,
): RpcHandlers['Cluster']['Logs'] {
  return async function* (request, { signal }) {
    parseLogRange(request);
    let nodeRequest = request;
    let previousNode: string | undefined;
    for (;;) {
      const existing = findApp(await loadRecords(deps.kv, signal), request.app);
      const node = resolveContainerNode(existing, request.node, await deps.members());
      if (node === previousNode) {
        throw new CoveyError('unavailable', `${node} stopped streaming the logs of ${request.app}.`, {
          hint: 'Run the command again. The app may have just moved.',
        });
      }
      yield* deps
        .peer(node)
        .ContainerLogs(nodeRequest, { signal, idle: nodeRequest.follow ? 'never' : LOG_IDLE_TIMEOUT_MS });
      if (!request.follow) return;
      previousNode = node;
      // All lines on the new node were written after the move, so all of them are requested.
      nodeRequest = { ...request, tail: MAX_TAIL_LINES, since: '' };
    }
  };
}

/** Streams the logs of an app's containers on this node. */
export function containerLogsHandler(deps: ContainerLogDeps): RpcHandlers['Peer']['ContainerLogs'] {
  return async function* (request, { signal }) {
    const range = parseLogRange(request);
    const found = await findAppContainers(deps, request, signal);
    if (request.follow) {
      yield* followContainerLogs(deps, request, range, signal);
      return;
    }
    const sources = found.map((container) => {
      const options = { ...range, follow: false, name: container.name, signal };
      return toLogsEvents(container, deps.engine.logLines(container.id, options));
    });
    yield* mergeSorted(sources, ({ time }) => time);
  };
}

async function* toLogsEvents(
  container: Container,
  lines: AsyncIterable<LogLine>,
): AsyncGenerator<LogsEvent & { time: string }, void> {
  for await (const line of lines) yield toLogsEvent(container, line);
}
