import { createServer, type IncomingMessage } from 'node:http';
import { asCoveyError } from '../../../lib/errors.ts';
import { createLogFilter } from '../../../lib/log-filter.ts';
import type { Logger } from '../../../lib/logger.ts';
import { listenForProxy } from '../../../proxy/socket-server.ts';
import type { CheckSiteAccess } from './access-check.ts';
import { ACCESS_UNAVAILABLE, type AccessResponse, MALFORMED_REQUEST } from './responses.ts';
import { readSiteRequest } from './site-request.ts';

/** A subrequest has the client's headers, for which Caddy allows 1 MiB, and the URI. */
const MAX_HEADER_BYTES = 2 * 1024 * 1024;

const RESPONSE_HEADERS = {
  'content-type': 'text/plain; charset=utf-8',
  'x-content-type-options': 'nosniff',
  'cache-control': 'no-store',
};

/**
 * Serves the subrequests with which Caddy checks each request for a protected site.
 * @throws CoveyError `unavailable` if the socket cannot be created
 */
export function serveSiteAccess(
  check: CheckSiteAccess,
  socket: string,
  logger: Logger,
): Promise<{ close(): Promise<void> }> {
  const logFilter = createLogFilter();
  const decide = async ({ headers, url }: IncomingMessage): Promise<AccessResponse> => {
    const request = readSiteRequest(headers, url);
    try {
      return request === undefined ? MALFORMED_REQUEST : await check(request);
    } catch (thrown) {
      const { message } = asCoveyError(thrown);
      if (logFilter.isNew(message)) logger.warn(`Cannot check the access to a protected site: ${message}`);
      return ACCESS_UNAVAILABLE;
    }
  };
  // Caddy closes idle connections. If this server did, a request could be sent on a closing one.
  const options = { maxHeaderSize: MAX_HEADER_BYTES, keepAliveTimeout: 0 };
  const server = createServer(options, (request, response) => {
    decide(request)
      .then(({ status, headers, cookies = [], body }) =>
        response
          .writeHead(status, { ...RESPONSE_HEADERS, ...headers, 'set-cookie': [...cookies] })
          .end(body && `${body}\n`),
      )
      .catch((thrown) => response.destroy(asCoveyError(thrown)));
  });
  return listenForProxy(server, socket, 'protected sites');
}
