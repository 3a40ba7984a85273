import { once } from 'node:events';
import { type ClientHttp2Session, connect as connectHttp2, type IncomingHttpHeaders } from 'node:http2';
import { hashTokenSecret, makeToken, matchesTokenHash, readToken } from '../../../src/access/token.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { connectToPeer } from '../../../src/rpc/connection.ts';
import type { Admission, Caller } from '../../../src/rpc/handler.ts';
import { cleanup, node1, start } from '../peer/server-clients.ts';

/** The users of a test server. A real peer reads them from Consul. */
export interface TestUsers {
  admission: Required<Admission>;
  /** Creates a token for the caller, and returns its text. */
  tokenFor(caller: Caller): string;
  /** Revokes the user's token, or blocks their certificate. */
  revoke(name: string): void;
  /** Changes the identity that the user's tokens resolve to. */
  change(name: string, caller: Caller): void;
}

export function createTestUsers(ca = node1.ca): TestUsers {
  const tokens = new Map<string, { hash: string; caller: Caller }>();
  const blocked = new Set<string>();
  let notify: () => void = () => undefined;
  return {
    admission: {
      acceptsTokens: () => tokens.size > 0,
      onRightsChanged: (listener) => {
        notify = listener;
      },
      recognise: (credentials) => {
        if ('certificate' in credentials) {
          if (!blocked.has(credentials.certificate.name)) return credentials.certificate;
          throw new CoveyError('denied', `${credentials.certificate.name} is blocked`);
        }
        const { id, secret } = readToken(credentials.token);
        const { hash, caller } = tokens.get(id) ?? { hash: hashTokenSecret('') };
        if (caller && matchesTokenHash(secret, hash) && !blocked.has(caller.name)) return caller;
        throw new CoveyError('denied', `The token ${id} is good no more`);
      },
    },
    tokenFor: (caller) => {
      const { id, text, hash } = makeToken(ca);
      tokens.set(id, { hash, caller });
      return text;
    },
    revoke: (name) => {
      blocked.add(name);
      notify();
    },
    change: (name, caller) => {
      for (const [id, stored] of tokens)
        if (stored.caller.name === name) tokens.set(id, { ...stored, caller });
      notify();
    },
  };
}

const keysWith = (token: string, ca = node1.ca) => ({ ca, cert: '', key: '', token });

export function connectWithToken(port: number, token: string) {
  const connection = connectToPeer({ host: '127.0.0.1', port }, { tls: keysWith(token) });
  cleanup.add(() => connection.close());
  return connection;
}

/** Starts a server that accepts tokens, and creates a token for the viewer bob. */
export async function startWithToken(
  handlers: Parameters<typeof start>[0],
  more: Parameters<typeof start>[1] = {},
) {
  const people = createTestUsers();
  const token = people.tokenFor({ name: 'bob', role: 'viewer' });
  const served = await start(handlers, { ...people.admission, ...more });
  return { ...served, people, token };
}

/** Opens a plain HTTP/2 session, on which a test can send arbitrary requests. */
export async function rawSession(port: number, keys: object = {}): Promise<ClientHttp2Session> {
  const session = connectHttp2(`https://127.0.0.1:${port}`, { ca: node1.ca, ...keys });
  session.on('error', () => undefined); // Tests check the responses instead.
  cleanup.add(() => session.destroy());
  await once(session, 'connect');
  return session;
}

/** Sends a call with an empty request, and returns the response's headers and trailers. */
export async function responseHeadersOf(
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
