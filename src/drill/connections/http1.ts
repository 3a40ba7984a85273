import { Agent, type ClientRequest, type IncomingMessage, request } from 'node:http';
import { request as requestTls, Agent as TlsAgent } from 'node:https';
import { createSecureContext } from 'node:tls';
import { MAX_RESPONSE_HEADER_BYTES } from '../../lib/http-connection.ts';
import type { DrillResponse } from '../expected.ts';
import { type DrillClient, type DrillTarget, readResponseBody } from './client.ts';

/** Limits only idle connections. Many more are open while requests are held. */
const MAX_IDLE_CONNECTIONS = 8;

/**
 * The load generator often shares a machine with the app. A context for each connection, and the
 * default key exchange, would use much of its CPU time.
 */
const secureContext = createSecureContext({ ca: [], ecdhCurve: 'X25519:P-256:P-384:P-521' });

/** Creates an HTTP/1.1 client that reuses keep-alive connections. */
export function createKeepAliveClient(target: DrillTarget): DrillClient {
  const options = { keepAlive: true, maxFreeSockets: MAX_IDLE_CONNECTIONS };
  const agent = target.site.scheme === 'https' ? new TlsAgent(options) : new Agent(options);
  return {
    target,
    way: `${target.site.scheme}, kept connection`,
    send: async (signal) => {
      const sent = startRequest(target, agent, signal);
      try {
        return { ...(await readResponse(sent.response)), retried: false };
      } catch (thrown) {
        // A server may close an idle connection just as a request is sent on it.
        if (!sent.request.reusedSocket || sent.hasResponse() || signal.aborted) throw thrown;
        return { ...(await readResponse(startRequest(target, false, signal).response)), retried: true };
      }
    },
    close: () => agent.destroy(),
  };
}

/**
 * Creates an HTTP/1.1 client that opens a new connection, with a new handshake, for each request.
 */
export function createOneShotClient(target: DrillTarget): DrillClient {
  return {
    target,
    way: `${target.site.scheme}, new connection`,
    send: async (signal) => ({
      ...(await readResponse(startRequest(target, false, signal).response)),
      retried: false,
    }),
    close: () => undefined,
  };
}

function startRequest(
  { address, port, site, headers }: DrillTarget,
  agent: Agent | false,
  signal: AbortSignal,
): { request: ClientRequest; response: Promise<IncomingMessage>; hasResponse: () => boolean } {
  const { scheme, host, path } = site;
  const options = {
    host: address,
    port,
    path,
    agent,
    signal,
    headers: { ...headers, host },
    maxHeaderSize: MAX_RESPONSE_HEADER_BYTES,
  };
  // The certificate is not verified. Only the nodes have the cluster's CA, and the purpose here is
  // to test whether the site responds.
  const tls = { secureContext, servername: host, rejectUnauthorized: false };
  const outgoing = scheme === 'https' ? requestTls({ ...options, ...tls }) : request(options);
  let hasResponse = false;
  const response = new Promise<IncomingMessage>((resolve, reject) => {
    outgoing.on('error', reject).on('response', (message) => {
      hasResponse = true;
      resolve(message);
    });
  });
  outgoing.end();
  return { request: outgoing, response, hasResponse: () => hasResponse };
}

async function readResponse(response: Promise<IncomingMessage>): Promise<DrillResponse> {
  const message = await response;
  const body = await readResponseBody(message, message.headers['content-length']);
  return { status: message.statusCode ?? 0, body };
}
