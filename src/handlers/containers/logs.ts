import { findApp, loadRecords } from '../../cluster/records.ts';
import type { Container } from '../../docker/containers.ts';
import type { LogLine } from '../../docker/log-lines.ts';
import type { LogsEvent } from '../../generated/covey/v1/LogsEvent.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Handlers } from '../../rpc/handler.ts';
import type { Deps } from '../deps.ts';
import { containersOf, nodeMeant } from './app-containers.ts';
import { eventOf, type FollowDeps, followLogs, LONGEST_TAIL, readBounds } from './follow-logs.ts';
import { inOrder } from './merge.ts';

/** How long a log that is not followed may send nothing. Docker already has all of it. */
const LOG_IDLE_TIMEOUT_MS = 60_000;

/**
 * What the containers of an app have written, from its master, or the node that is named. Followed:
 * of the master also from the one that it moves to, of a node that is named as long as it runs any
 * of the app.
 */
export function logs(deps: Pick<Deps, 'kv' | 'members' | 'peer'>): Handlers['Cluster']['Logs'] {
  return async function* (request, { signal }) {
    readBounds(request);
    let asked = request;
    let before: string | undefined;
    for (;;) {
      const existing = findApp(await loadRecords(deps.kv, signal), request.app);
      const node = nodeMeant(existing, request.node, await deps.members());
      if (node === before) {
        throw new CoveyError('unavailable', `${node} stopped streaming the logs of ${request.app}.`, {
          hint: 'Run the command again. The app may have just moved.',
        });
      }
      yield* deps
        .peer(node)
        .ContainerLogs(asked, { signal, idle: asked.follow ? 'never' : LOG_IDLE_TIMEOUT_MS });
      if (!request.follow) return;
      before = node;
      // All that the app has written there it has written since it moved.
      asked = { ...request, tail: LONGEST_TAIL, since: '' };
    }
  };
}

/** What the containers of an app on this node have written. */
export function containerLogs(deps: FollowDeps): Handlers['Peer']['ContainerLogs'] {
  return async function* (request, { signal }) {
    const bounds = readBounds(request);
    const found = await containersOf(deps, request, signal);
    if (request.follow) {
      yield* followLogs(deps, request, bounds, signal);
      return;
    }
    const sources = found.map((container) => {
      const options = { ...bounds, follow: false, name: container.name, signal };
      return labelled(container, deps.engine.logLines(container.id, options));
    });
    yield* inOrder(sources, ({ time }) => time);
  };
}

async function* labelled(
  container: Container,
  lines: AsyncIterable<LogLine>,
): AsyncGenerator<LogsEvent & { time: string }, void> {
  for await (const line of lines) yield eventOf(container, line);
}
