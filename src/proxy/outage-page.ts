import { createServer as createHttpServer, type RequestListener } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { join } from 'node:path';
import { createSecureContext, type SecureContext } from 'node:tls';
import { asCoveyError } from '../lib/errors.ts';
import { readIfExists } from '../lib/files.ts';
import { createLogFilter } from '../lib/log-filter.ts';
import type { Logger } from '../lib/logger.ts';
import { MAINTENANCE_TEXT, outagePageSocket } from '../render/haproxy/outage.ts';
import { wildcardFor } from '../render/wildcards.ts';
import { certificateDirectoryOf, type SiteCertificate } from './certificates/names.ts';
import type { CaddyStorage } from './certificates/storage.ts';
import { parseLeafCertificate } from './certificates/x509.ts';
import { listenForProxy } from './socket-server.ts';

/** The limits of each server. They keep a busy site from delaying the peer's failover. */
const MAX_CONNECTIONS = 256;
const TIMEOUT_MS = 10_000;

const SERVER_OPTIONS = { maxHeaderSize: 64 * 1024, requestTimeout: TIMEOUT_MS, headersTimeout: TIMEOUT_MS };

/** The certificates of other nodes' sites, by node. They are never written to disk. */
export type OutageCertificates = Map<string, readonly SiteCertificate[]>;

/**
 * Serves the maintenance page to the clients of a node that HAProxy cannot reach. HTTPS works for
 * the hosts that have a valid certificate in this node's storage or cache. Caddy cannot do this: it
 * would either order certificates for these hosts, or not manage them after a failover.
 * @throws CoveyError `unavailable` if a socket cannot be created
 */
export async function serveOutagePage(deps: {
  /** The socket directory. */
  run: string;
  /** The directory that contains `index.html`. */
  pages: string;
  storage: Pick<CaddyStorage, 'certificatesNamed'>;
  cache: OutageCertificates;
  /** This server cannot check a client, so the requests for protected sites get only plain text. */
  isPublic: (host: string, path: string) => boolean;
  logger: Pick<Logger, 'warn'>;
}): Promise<{ close(): Promise<void> }> {
  const { run, pages, storage, cache, isPublic, logger } = deps;
  const logFilter = createLogFilter();
  const warn = (thrown: unknown): undefined => {
    const { message } = asCoveyError(thrown);
    if (logFilter.isNew(message)) logger.warn(`Cannot serve the maintenance page: ${message}`);
  };

  const respond: RequestListener = (request, response) => {
    // Closing a connection with an unread body would reset it before the client has the response.
    request.resume().on('end', async () => {
      const host = (request.headers.host ?? '').toLowerCase().replace(/\.?(?::\d+)?$/, '');
      const page = isPublic(host, (request.url ?? '/').replace(/\?.*/s, ''))
        ? await readIfExists(join(pages, 'index.html')).catch(warn)
        : undefined;
      response.writeHead(503, {
        'Content-Type': `text/${page === undefined ? 'plain' : 'html'}; charset=utf-8`,
        'Retry-After': '60',
        'Cache-Control': 'no-store',
        // The client's next request must reach the app if it is back.
        Connection: 'close',
      });
      response.end(page ?? MAINTENANCE_TEXT);
    });
  };

  async function findContext(host: string): Promise<SecureContext | undefined> {
    const names = [host, wildcardFor(host)];
    const directories = names.map(certificateDirectoryOf);
    const cached = [...cache.values()].flat().filter((each) => directories.includes(each.host));
    const [latest] = [...(await storage.certificatesNamed(names)), ...cached]
      .map((pair) => ({ ...pair, expiresAt: parseLeafCertificate(pair)?.validToDate.getTime() ?? 0 }))
      .filter(({ expiresAt }) => expiresAt > Date.now())
      .toSorted((a, b) => b.expiresAt - a.expiresAt);
    return latest && createSecureContext({ cert: latest.certificate, key: latest.key });
  }

  const servers = {
    http: createHttpServer(SERVER_OPTIONS, respond),
    https: createHttpsServer(
      {
        ...SERVER_OPTIONS,
        handshakeTimeout: TIMEOUT_MS,
        SNICallback: async (host, done) => {
          const context = await findContext(host).catch(warn);
          done(context ? null : new Error('This node has no certificate for the host.'), context);
        },
      },
      respond,
    ),
  };
  const listening = await Promise.all(
    (['http', 'https'] as const).map((scheme) => {
      servers[scheme].maxConnections = MAX_CONNECTIONS;
      return listenForProxy(servers[scheme], outagePageSocket(run, scheme), 'the maintenance page');
    }),
  );
  return {
    close: async () => {
      await Promise.all(listening.map(({ close }) => close()));
    },
  };
}
