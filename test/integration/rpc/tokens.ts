import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { hashOf, isSecretOf, makeToken, readToken } from '../../../src/access/token.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { connect } from '../../../src/rpc/connection.ts';
import type { Admission, Caller } from '../../../src/rpc/handler.ts';
import { cleanup, node1, start } from '../peer/server-clients.ts';

/** Who is known to a server of a test, as a peer would have it from Consul. */
export interface People {
  admission: Required<Admission>;
  /** A token for somebody, as he would paste it. */
  tokenFor(caller: Caller): string;
  /** His token is good no more; of a certificate's holder, that is blocked. */
  forget(name: string): void;
  /** From now on he is somebody else. */
  change(name: string, caller: Caller): void;
}

export function createPeople(authority = node1.ca): People {
  const tokens = new Map<string, { hash: string; caller: Caller }>();
  const blocked = new Set<string>();
  let again: () => void = () => undefined;
  return {
    admission: {
      takesTokens: () => tokens.size > 0,
      onRightsChanged: (given) => {
        again = given;
      },
      recognise: (shown) => {
        if ('certificate' in shown) {
          if (!blocked.has(shown.certificate.name)) return shown.certificate;
          throw new CoveyError('denied', `${shown.certificate.name} is blocked`);
        }
        const { id, secret } = readToken(shown.token);
        const { hash, caller } = tokens.get(id) ?? { hash: hashOf('') };
        if (caller && isSecretOf(secret, hash) && !blocked.has(caller.name)) return caller;
        throw new CoveyError('denied', `The token ${id} is good no more`);
      },
    },
    tokenFor: (caller) => {
      const { id, text, hash } = makeToken(authority);
      tokens.set(id, { hash, caller });
      return text;
    },
    forget: (name) => {
      blocked.add(name);
      again();
    },
    change: (name, caller) => {
      for (const [id, known] of tokens) if (known.caller.name === name) tokens.set(id, { ...known, caller });
      again();
    },
  };
}

const keysWith = (token: string, ca = node1.ca) => ({ ca, cert: '', key: '', token });

export function holder(port: number, token: string) {
  const connection = connect({ host: '127.0.0.1', port }, { tls: keysWith(token) });
  cleanup.add(() => connection.close());
  return connection;
}

/** A server that takes tokens, and somebody's. */
export async function startWithToken(
  given: Parameters<typeof start>[0],
  more: Parameters<typeof start>[1] = {},
) {
  const people = createPeople();
  const token = people.tokenFor({ name: 'bob', role: 'viewer' });
  const served = await start(given, { ...people.admission, ...more });
  return { ...served, people, token };
}

/** A connection on which a test says what it likes. */
export async function rawSession(port: number, keys: object = {}): Promise<ClientHttp2Session> {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { ca: node1.ca, ...keys });
  session.on('error', () => undefined); // a test looks at what comes of it
  cleanup.add(() => session.destroy());
  await once(session, 'connect');
  return session;
}

/** All that comes back for a call with an empty request: its headers, the last ones included. */
export async function answerOf(
  session: ClientHttp2Session,
  path: string,
  headers: object = {},
): Promise<IncomingHttpHeaders> {
  const grpc = { 'content-type': 'application/grpc', te: 'trailers' };
  const stream = session.request({ ':method': 'POST', ':path': path, ...grpc, ...headers });
  let all: IncomingHttpHeaders = {};
  for (const event of ['response', 'trailers'])
    stream.on(event, (more: IncomingHttpHeaders) => {
      all = { ...all, ...more };
    });
  stream.end(Buffer.alloc(5)).resume();
  await once(stream, 'close');
  return all;
}
