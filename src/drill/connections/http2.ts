import { on, once } from 'node:events';
import { type ClientHttp2Session, type ClientHttp2Stream, connect, constants } from 'node:http2';
import { connect as connectTls, type TLSSocket } from 'node:tls';
import { HTTP2_HEADER_LIMITS } from '../../lib/http-connection.ts';
import type { DrillResponse } from '../expected.ts';
import { type DrillClient, type DrillTarget, readResponseBody } from './client.ts';

const { NGHTTP2_CANCEL, NGHTTP2_REFUSED_STREAM } = constants;

/**
 * A refused request is sent up to this many times, as in Chromium, because a new session may reach
 * another server that is also shutting down.
 */
const MAX_ATTEMPTS = 3;

/** Error codes which guarantee that the server has not started to process the request. */
const UNPROCESSED_CODES = new Set(['ERR_HTTP2_GOAWAY_SESSION', 'ERR_HTTP2_INVALID_SESSION']);

/** Creates an HTTP/2 client that sends all requests on one session until the server closes it. */
export function createHttp2Client(target: DrillTarget): DrillClient {
  const sockets = new Set<TLSSocket>();
  let current: ClientHttp2Session | undefined;
  const usableSession = (): ClientHttp2Session => {
    if (current && !current.closed && !current.destroyed) return current;
    const socket = openSocket(target);
    sockets.add(socket);
    socket.on('close', () => sockets.delete(socket));
    const session = connect(`https://${target.site.host}`, {
      createConnection: () => socket,
      ...HTTP2_HEADER_LIMITS,
    });
    current = session;
    // Streams in progress continue after GOAWAY, but the next request needs a new session.
    session.on('goaway', () => retire(session));
    session.on('close', () => retire(session));
    // The error also reaches each request of the session, which reports it.
    session.on('error', () => retire(session));
    return session;
  };
  const retire = (session: ClientHttp2Session) => {
    if (current === session) current = undefined;
  };
  return {
    target,
    way: `${target.site.scheme}, HTTP/2`,
    send: async (signal) => {
      for (let attempt = 1; ; attempt += 1) {
        const session = usableSession();
        try {
          return { ...(await sendRequest(session, target, signal)), retried: attempt > 1 };
        } catch (thrown) {
          if (!isUnprocessed(thrown) || attempt === MAX_ATTEMPTS || signal.aborted) throw thrown;
          retire(session);
        }
      }
    },
    close: () => {
      // A graceful close would wait for the socket, and the node may be unreachable.
      for (const socket of sockets) socket.destroy();
    },
  };
}

/**
 * Returns whether the target negotiates HTTP/2. Errors: a connection error, or the signal's reason.
 */
export async function supportsHttp2(
  { address, port, site }: DrillTarget,
  signal: AbortSignal,
): Promise<boolean> {
  const options = { servername: site.host, rejectUnauthorized: false, ALPNProtocols: ['h2', 'http/1.1'] };
  const socket = connectTls({ host: address, port, ...options });
  try {
    await once(socket, 'secureConnect', { signal });
    return socket.alpnProtocol === 'h2';
  } finally {
    socket.on('error', () => undefined); // The probe is finished, so later errors do not matter.
    socket.destroy();
  }
}

function openSocket({ address, port, site }: DrillTarget): TLSSocket {
  // See http1.ts for why the certificate is not verified.
  const options = { servername: site.host, rejectUnauthorized: false, ALPNProtocols: ['h2'] };
  return connectTls({ host: address, port, ...options });
}

async function sendRequest(
  session: ClientHttp2Session,
  { site }: DrillTarget,
  signal: AbortSignal,
): Promise<DrillResponse> {
  const { host, path } = site;
  const stream = session.request({ ':authority': host, ':path': path }, { signal });
  // The stream's own iterator is not used. If the complete response arrives at once, that iterator
  // mistakes the closed but unread stream for a truncated one.
  const chunks = on(stream, 'data', { close: ['end', 'close'] });
  try {
    const headers = await headersOf(stream);
    const body = await readResponseBody(firstArguments(chunks), headers['content-length']);
    // A stream that was reset ends like a complete one, so check for that explicitly.
    if (stream.rstCode !== 0 || !stream.readableEnded) throw streamResetError(stream);
    return { status: Number(headers[':status']), body };
  } catch (thrown) {
    stream.close(NGHTTP2_CANCEL);
    throw thrown;
  }
}

async function* firstArguments(events: AsyncIterable<unknown[]>): AsyncGenerator<Buffer> {
  for await (const [first] of events) yield first as Buffer;
}

function headersOf(stream: ClientHttp2Stream): Promise<Record<string, string | undefined>> {
  return new Promise((resolve, reject) => {
    stream.on('error', reject);
    stream.on('response', (headers) => resolve(headers as Record<string, string | undefined>));
    stream.on('close', () => reject(streamResetError(stream)));
  });
}

const streamResetError = ({ rstCode }: ClientHttp2Stream): Error & { rstCode?: number } =>
  Object.assign(new Error(`the stream was closed (code ${rstCode ?? 0})`), { rstCode });

function isUnprocessed(thrown: unknown): boolean {
  if (!(thrown instanceof Error)) return false;
  const { code, rstCode } = thrown as Error & { code?: string; rstCode?: number };
  if (rstCode === NGHTTP2_REFUSED_STREAM) return true;
  return (code !== undefined && UNPROCESSED_CODES.has(code)) || /NGHTTP2_REFUSED_STREAM/.test(thrown.message);
}
