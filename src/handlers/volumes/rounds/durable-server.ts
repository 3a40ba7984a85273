import { createServer } from 'node:http';
import { asCoveyError } from '../../../lib/errors.ts';
import { createLogFilter } from '../../../lib/log-filter.ts';
import type { Logger } from '../../../lib/logger.ts';
import { DURABLE_STATUS, type DurableQuestion } from '../../../proxy/caddy/durable.ts';
import { listenForProxy } from '../../../proxy/socket-server.ts';

/** @param id the app's `holdId` */
type AnswerDurableQuestion = (id: string, question: DurableQuestion, signal: AbortSignal) => Promise<boolean>;

/**
 * Serves the subrequests that Caddy makes for each writing request of an app with durable writes.
 * @throws CoveyError `unavailable` if the socket cannot be created
 */
export function serveDurableWrites(
  answer: AnswerDurableQuestion,
  socket: string,
  logger: Logger,
): Promise<{ close(): Promise<void> }> {
  const logFilter = createLogFilter();
  // Caddy closes idle connections. If this server did, a request could be sent on a closing one.
  const server = createServer({ keepAliveTimeout: 0 }, ({ url = '' }, response) => {
    const [, question, id = ''] = url.split('/');
    if (question !== 'admit' && question !== 'confirm') return void response.writeHead(400).end();
    const disconnected = new AbortController();
    response.once('close', () => disconnected.abort());
    answer(id, question, disconnected.signal).then(
      (isAllowed) => response.writeHead(isAllowed ? DURABLE_STATUS : 503).end(),
      (thrown: unknown) => {
        const { message } = asCoveyError(thrown);
        if (!disconnected.signal.aborted && logFilter.isNew(message))
          logger.warn(`Cannot confirm a durable write: ${message}`);
        response.writeHead(503).end();
      },
    );
  });
  return listenForProxy(server, socket, 'durable writes');
}
