import { constants, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { type Metadata, type Server, type StatusObject, status } from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import { growWindowWithThroughput } from './flow-control.ts';
import type { Admission, AuthenticateCaller, Caller } from './handler.ts';
import type { WarnAboutClient } from './listener.ts';
import { toGrpcStatus } from './status.ts';
import { certificateIdentity } from './tls.ts';
import {
  createUnauthenticatedTracker,
  UNAUTHENTICATED_LIMITS,
  type UnauthenticatedLimits,
} from './unauthenticated.ts';

/** Limits for connections that have presented neither a certificate nor a valid token. */
export interface GateLimits extends UnauthenticatedLimits {
  /** A connection is closed after this many rejected calls, even if it has a certificate. */
  maxRejectedCalls: number;
}

const DEFAULT_LIMITS: GateLimits = { ...UNAUTHENTICATED_LIMITS, maxRejectedCalls: 5 };

/** A call that has passed authentication. */
export interface AdmittedCall {
  /** Undefined if the certificate is from the cluster's CA but specifies no role. */
  caller: Caller | undefined;
  /** Aborts if the caller loses its permissions during the call. */
  revoked: AbortSignal;
}

/**
 * This header identifies a call to its handler, because grpc-js passes on headers but not streams.
 */
const CALL_ID_HEADER = 'covey-visit';

type Credentials = Parameters<AuthenticateCaller>[0];

interface TrackedCall extends AdmittedCall {
  credentials: Credentials | undefined;
  /** Whether one of covey's handlers runs the call. Those stop when the signal aborts. */
  hasHandler: boolean;
  revoke(why: CoveyError): void;
}

interface ClientState {
  from: string | undefined;
  hasCertificate: boolean;
  /** The identity in the client's certificate. */
  caller: Caller | undefined;
  /** The last valid token on this connection. */
  token?: string;
  /** Whether a call on this connection has passed authentication. */
  isAdmitted?: boolean;
  rejectedCalls: number;
}

/** The status is the same for every path, so that it does not even reveal which calls exist. */
const UNAUTHENTICATED_STATUS: StatusObject = {
  ...toGrpcStatus(
    new CoveyError(
      'denied',
      'Authentication failed: the request has neither a certificate of the cluster nor a valid token.',
      {
        hint: 'Ask an admin of the cluster for a token, then run `covey login NODE`.',
      },
    ),
  ),
  code: status.UNAUTHENTICATED,
};

/**
 * Authenticates each call before grpc-js sees it. An interceptor would be too late, because grpc-js
 * responds to unknown paths first. At this point no message has been read, and Node.js has limited
 * the headers to 128 fields and 64 KiB. Returns a function that finds an admitted call by its
 * metadata.
 */
export function installAuthGate(
  server: Server,
  options: Admission & { plaintext: boolean; limits?: Partial<GateLimits>; warn: WarnAboutClient },
): (metadata: Metadata) => AdmittedCall {
  const {
    plaintext,
    recognise: authenticate = trustCertificate,
    acceptsTokens = () => false,
    onRightsChanged,
    warn,
  } = options;
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  const clients = new Map<ServerHttp2Session, ClientState>();
  const unauthenticated = createUnauthenticatedTracker<ServerHttp2Session>(limits, (session, why) => {
    warn('Rejected a connection', { why }, clients.get(session)?.from);
    session.destroy();
  });
  const admitted = new Map<string, TrackedCall>();
  let count = 0;

  function trackSession(session: ServerHttp2Session): void {
    const socket = session.socket as TLSSocket;
    const { remoteAddress: from, remotePort } = socket;
    const hasCertificate = plaintext || socket.getPeerX509Certificate() !== undefined;
    const caller: Caller | undefined = plaintext
      ? { name: `${from}:${remotePort}`, role: 'peer' }
      : certificateIdentity(socket.getPeerCertificate());
    clients.set(session, { from, hasCertificate, caller, rejectedCalls: 0 });
    session.once('close', () => {
      clients.delete(session);
      unauthenticated.untrack(session);
    });
    if (!hasCertificate) unauthenticated.track(session);
  }

  /** Returns whether the call is passed on to grpc-js. */
  function authenticateCall(stream: ServerHttp2Stream, headers: Record<string, unknown>): boolean {
    const session = stream.session as ServerHttp2Session;
    const client = clients.get(session);
    if (client === undefined) return false; // The connection has just closed.
    const token = plaintext || !acceptsTokens() ? undefined : bearerToken(headers.authorization);
    const credentials = token !== undefined ? { token } : client.caller && { certificate: client.caller };
    let { caller } = client;
    try {
      if (credentials !== undefined && !plaintext) caller = authenticate(credentials);
      else if (!client.hasCertificate) throw new CoveyError('denied', 'The request has no token.');
    } catch (thrown) {
      const error = asCoveyError(thrown);
      warn('Rejected a gRPC call', { why: error.message, code: error.code }, client.from);
      // Reveal the cause only for a certificate, or if this peer has not loaded the users yet, so
      // that the client tries another peer.
      const revealsCause = credentials !== undefined && (token === undefined || error.code === 'unavailable');
      rejectCall(stream, revealsCause ? toGrpcStatus(error) : UNAUTHENTICATED_STATUS);
      if (++client.rejectedCalls >= limits.maxRejectedCalls) session.close();
      return false;
    }
    if (token !== undefined) {
      client.token = token;
      unauthenticated.untrack(session);
    }
    if (!client.isAdmitted) growWindowWithThroughput(session);
    client.isAdmitted = true;
    const id = String(++count);
    headers[CALL_ID_HEADER] = id;
    admitted.set(id, admit(stream, caller, plaintext ? undefined : credentials));
    stream.once('close', () => admitted.delete(id));
    return true;
  }

  /**
   * Cancels the calls and closes the connections of callers whose access was revoked or changed.
   */
  function reauthenticateCalls(): void {
    const reauthenticate = (credentials: Credentials): Caller | CoveyError | undefined => {
      try {
        return authenticate(credentials);
      } catch (thrown) {
        const error = asCoveyError(thrown);
        return error.code === 'unavailable' ? undefined : error;
      }
    };
    for (const { caller, credentials, revoke } of [...admitted.values()]) {
      const result = credentials && reauthenticate(credentials);
      if (result instanceof CoveyError) revoke(result);
      else if (result && caller && !isSameCaller(result, caller)) revoke(permissionsChangedError(caller));
    }
    for (const [session, { token, hasCertificate }] of clients)
      if (token !== undefined && !hasCertificate && reauthenticate({ token }) instanceof CoveyError)
        session.close();
  }

  const http2 = http2ServerOf(server);
  const [grpcListener, ...others] = http2?.listeners('stream') ?? [];
  if (http2 === undefined || grpcListener === undefined || others.length > 0)
    throw new CoveyError(
      'internal',
      'This version of grpc-js is not supported: covey cannot intercept its HTTP/2 streams.',
    );
  http2.on('session', trackSession);
  http2.off('stream', grpcListener as () => void);
  http2.on('stream', (stream: ServerHttp2Stream, headers, ...rest) => {
    if (authenticateCall(stream, headers)) grpcListener.call(http2, stream, headers, ...rest);
  });
  onRightsChanged?.(reauthenticateCalls);

  return (metadata) => {
    const call = admitted.get(String(metadata.get(CALL_ID_HEADER)[0]));
    if (call === undefined)
      throw new CoveyError('cancelled', 'The client disconnected before the call started.');
    call.hasHandler = true;
    return call;
  };
}

function admit(
  stream: ServerHttp2Stream,
  caller: Caller | undefined,
  credentials: Credentials | undefined,
): TrackedCall {
  const revoked = new AbortController();
  const call: TrackedCall = {
    caller,
    credentials,
    revoked: revoked.signal,
    hasHandler: false,
    revoke: (why) => {
      revoked.abort(why);
      // Other handlers, such as the health service, ignore the signal.
      if (!call.hasHandler) stream.close(constants.NGHTTP2_CANCEL);
    },
  };
  return call;
}

const permissionsChangedError = ({ name }: Caller) =>
  new CoveyError('denied', `The permissions of ${name} changed during the call.`, { hint: 'Try again.' });

/** The default authentication trusts the identity in a certificate, and rejects all tokens. */
const trustCertificate: AuthenticateCaller = (credentials) => {
  if ('certificate' in credentials) return credentials.certificate;
  throw new CoveyError('denied', 'This peer does not accept tokens.');
};

const isSameCaller = (one: Caller, other: Caller): boolean =>
  one.name === other.name && one.role === other.role && one.tenant?.name === other.tenant?.name;

/** Returns the bearer token, or undefined for another scheme, which is not meant for covey. */
const bearerToken = (header: unknown): string | undefined =>
  typeof header === 'string' ? /^bearer +(.*)$/i.exec(header)?.[1] : undefined;

function rejectCall(stream: ServerHttp2Stream, { code, details, metadata }: StatusObject): void {
  // The client may have disconnected, and nothing depends on the response.
  stream.on('error', () => undefined);
  // The client may have reset the stream already. Responding would throw and crash the peer.
  if (stream.destroyed || stream.closed) return;
  // Node.js resets an unread stream once the response is sent. Closing it here would discard the response.
  stream.respond(
    {
      ':status': 200,
      'content-type': 'application/grpc+proto',
      'grpc-status': String(code),
      'grpc-message': encodeURI(details),
      ...metadata.toHttp2Headers(),
    },
    { endStream: true },
  );
}

/** Returns the HTTP/2 server behind a connection injector, which grpc-js does not expose. */
function http2ServerOf(server: Server): Http2Server | undefined {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> };
  return http2Servers?.keys().next().value;
}
