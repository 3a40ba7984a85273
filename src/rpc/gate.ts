import { constants, type Http2Server, type ServerHttp2Session, type ServerHttp2Stream } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { type Metadata, type Server, type StatusObject, status } from '@grpc/grpc-js';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Admission, Caller, Recognise } from './handler.ts';
import type { Warn } from './listener.ts';
import { toStatus } from './status.ts';
import { createStrangers, type StrangersPatience, strangersPatience } from './strangers.ts';
import { identity } from './tls.ts';

/** What is borne of connections without a certificate that have shown no good token yet. */
export interface Patience extends StrangersPatience {
  /** After so many calls that were refused a connection is closed, with a certificate too. */
  refusals: number;
}

const defaultPatience: Patience = { ...strangersPatience, refusals: 5 };

/** A call that was let in. */
export interface Visit {
  /** Undefined for a certificate of the authority that says no role. */
  caller: Caller | undefined;
  /** Aborts once who makes the call may not make it any more. */
  expelled: AbortSignal;
}

/** How a call is known again behind grpc-js, which hands on its headers and not its stream. */
const VISIT = 'covey-visit';

type Shown = Parameters<Recognise>[0];

interface Admitted extends Visit {
  shown: Shown | undefined;
  /** A handler of ours has it, and ends it when the signal aborts. */
  isTaken: boolean;
  expel(why: CoveyError): void;
}

interface Visitor {
  from: string | undefined;
  hasCertificate: boolean;
  /** By his certificate. */
  caller: Caller | undefined;
  /** The last one that was good. */
  token?: string;
  refused: number;
}

/** The same for each path, so that it tells nothing: not even which calls there are. */
const WHO: StatusObject = {
  ...toStatus(
    new CoveyError(
      'denied',
      'Authentication failed: the request has neither a certificate of the cluster nor a valid token.',
      {
        hint: 'Ask an admin of the cluster for a token, then run `covey login`.',
      },
    ),
  ),
  code: status.UNAUTHENTICATED,
};

/**
 * Judges who makes a call before grpc-js looks at it, which answers for paths that it does not know
 * before any interceptor hears of the call. Nothing of a message has been read by then, and of the
 * headers what Node allows: 128, of 64 KiB at most. Gives what finds the visit of a call by its
 * metadata.
 */
export function guard(
  server: Server,
  options: Admission & { plaintext: boolean; patience?: Partial<Patience>; warn: Warn },
): (metadata: Metadata) => Visit {
  const { plaintext, recognise = asShown, takesTokens = () => false, onRightsChanged, warn } = options;
  const patience = { ...defaultPatience, ...options.patience };
  const visitors = new Map<ServerHttp2Session, Visitor>();
  const strangers = createStrangers<ServerHttp2Session>(patience, (session, why) => {
    warn('Rejected a connection', { why }, visitors.get(session)?.from);
    session.destroy();
  });
  const admitted = new Map<string, Admitted>();
  let count = 0;

  function greet(session: ServerHttp2Session): void {
    const socket = session.socket as TLSSocket;
    const { remoteAddress: from, remotePort } = socket;
    const hasCertificate = plaintext || socket.getPeerX509Certificate() !== undefined;
    const caller: Caller | undefined = plaintext
      ? { name: `${from}:${remotePort}`, role: 'peer' }
      : identity(socket.getPeerCertificate());
    visitors.set(session, { from, hasCertificate, caller, refused: 0 });
    session.once('close', () => {
      visitors.delete(session);
      strangers.welcome(session);
    });
    if (!hasCertificate) strangers.greet(session);
  }

  /** Whether grpc-js gets to see the call. */
  function judge(stream: ServerHttp2Stream, headers: Record<string, unknown>): boolean {
    const session = stream.session as ServerHttp2Session;
    const visitor = visitors.get(session);
    if (visitor === undefined) return false; // the connection has just closed
    const token = plaintext || !takesTokens() ? undefined : bearer(headers.authorization);
    const shown = token !== undefined ? { token } : visitor.caller && { certificate: visitor.caller };
    let { caller } = visitor;
    try {
      if (shown !== undefined && !plaintext) caller = recognise(shown);
      else if (!visitor.hasCertificate) throw new CoveyError('denied', 'The request has no token.');
    } catch (thrown) {
      const error = asCoveyError(thrown);
      warn('Rejected a gRPC call', { why: error.message, code: error.code }, visitor.from);
      // Where this peer does not know anybody yet, another one may.
      const isTold = shown !== undefined && (token === undefined || error.code === 'unavailable');
      refuse(stream, isTold ? toStatus(error) : WHO);
      if (++visitor.refused >= patience.refusals) session.close();
      return false;
    }
    if (token !== undefined) {
      visitor.token = token;
      strangers.welcome(session);
    }
    const id = String(++count);
    headers[VISIT] = id;
    admitted.set(id, admit(stream, caller, plaintext ? undefined : shown));
    stream.once('close', () => admitted.delete(id));
    return true;
  }

  /** Ends the calls and the connections of those who may not go on. */
  function judgeAgain(): void {
    const now = (shown: Shown): Caller | CoveyError | undefined => {
      try {
        return recognise(shown);
      } catch (thrown) {
        const error = asCoveyError(thrown);
        return error.code === 'unavailable' ? undefined : error;
      }
    };
    for (const { caller, shown, expel } of [...admitted.values()]) {
      const found = shown && now(shown);
      if (found instanceof CoveyError) expel(found);
      else if (found && caller && !isSame(found, caller)) expel(changed(caller));
    }
    for (const [session, { token, hasCertificate }] of visitors)
      if (token !== undefined && !hasCertificate && now({ token }) instanceof CoveyError) session.close();
  }

  const http2 = http2ServerOf(server);
  const [take, ...others] = http2?.listeners('stream') ?? [];
  if (http2 === undefined || take === undefined || others.length > 0)
    throw new CoveyError(
      'internal',
      'This version of grpc-js is not supported: covey cannot intercept its HTTP/2 streams.',
    );
  http2.on('session', greet);
  http2.off('stream', take as () => void);
  http2.on('stream', (stream, headers, ...rest) => {
    if (judge(stream, headers)) take.call(http2, stream, headers, ...rest);
  });
  onRightsChanged?.(judgeAgain);

  return (metadata) => {
    const visit = admitted.get(String(metadata.get(VISIT)[0]));
    if (visit === undefined)
      throw new CoveyError('cancelled', 'The client disconnected before the call started.');
    visit.isTaken = true;
    return visit;
  };
}

function admit(stream: ServerHttp2Stream, caller: Caller | undefined, shown: Shown | undefined): Admitted {
  const expelled = new AbortController();
  const admitted: Admitted = {
    caller,
    shown,
    expelled: expelled.signal,
    isTaken: false,
    expel: (why) => {
      expelled.abort(why);
      // What answers health, for example, looks at no signal.
      if (!admitted.isTaken) stream.close(constants.NGHTTP2_CANCEL);
    },
  };
  return admitted;
}

const changed = ({ name }: Caller) =>
  new CoveyError('denied', `The permissions of ${name} changed during the call.`, { hint: 'Try again.' });

/** Who has a certificate of the authority is whom it names, and no token is good. */
const asShown: Recognise = (shown) => {
  if ('certificate' in shown) return shown.certificate;
  throw new CoveyError('denied', 'This peer does not accept tokens.');
};

const isSame = (one: Caller, other: Caller): boolean =>
  one.name === other.name && one.role === other.role && one.tenant?.name === other.tenant?.name;

/** The word behind "Bearer"; of another scheme, which is for somebody else, undefined. */
const bearer = (header: unknown): string | undefined =>
  typeof header === 'string' ? /^bearer +(.*)$/i.exec(header)?.[1] : undefined;

function refuse(stream: ServerHttp2Stream, { code, details, metadata }: StatusObject): void {
  stream.on('error', () => undefined); // he may be gone, and nobody waits for him
  // He took it back in the same breath: to answer would throw, and end the peer.
  if (stream.destroyed || stream.closed) return;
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
  // Else it would be open for as long as he goes on sending.
  stream.close(constants.NGHTTP2_NO_ERROR);
}

/** The one below a connection injector, of which grpc-js gives nothing away. */
function http2ServerOf(server: Server): Http2Server | undefined {
  const { http2Servers } = server as unknown as { http2Servers?: Map<Http2Server, unknown> };
  return http2Servers?.keys().next().value;
}
