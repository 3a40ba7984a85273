import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { readToken } from '../access/token.ts';
import { HOOKS } from '../handlers/apps/follow.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { type Connection, connect } from '../rpc/connection.ts';
import type { Admission } from '../rpc/handler.ts';
import { warnSeldom } from '../rpc/listener.ts';
import { createStrangers, strangersPatience } from '../rpc/strangers.ts';
import { createAnswers, type Guests, type Pages, readPages } from '../ui/answers.ts';
import { createDesk, type Desk } from '../ui/desk.ts';
import type { AnswerHook } from './follow/hooks.ts';
import { addressOf, createAttempts } from './login/attempts.ts';

const FOLDER = new URL('../../dist/web/', import.meta.url);

/** So long a desk that nobody uses is kept, in milliseconds: a page that comes back finds it. */
const IDLE = 60 * 60_000;

/** Longest wait for pages at the end, in milliseconds. */
const LAST_WORDS = 1_000;

/** What browsers get at the port of gRPC. */
export interface NodePages {
  /** Takes a connection over. */
  take(socket: TLSSocket): void;
  close(): Promise<void>;
}

/** What goes on for who has a token, however many pages he has open. */
interface Place {
  desk: Desk;
  connection: Connection;
  /** Aborts once he may not go on. */
  expelled: AbortController;
  /** Requests that need it now. */
  visits: number;
  leaving?: NodeJS.Timeout;
}

/**
 * Who signs in by a token may do there what he may do by the command: the peer calls itself as him.
 * Nothing is read or kept before the first browser comes.
 */
export function createNodePages(deps: {
  node: string;
  ca: () => string;
  /** Where this peer takes calls, once it does. */
  listens: () => { host: string; port: number };
  access: Required<Pick<Admission, 'recognise' | 'onRightsChanged'>>;
  guests?: Guests;
  /** Whether an address is that of a node of the cluster. */
  isOwn?: (address: string) => boolean;
  /** Ends the session of a token, by its id. */
  signOut?: (id: string, signal: AbortSignal) => Promise<void>;
  logger: Logger;
  answerHook: AnswerHook;
  folder?: URL;
  patience?: typeof strangersPatience;
}): NodePages {
  const { node, ca, listens, access, logger, answerHook } = deps;
  const { folder = FOLDER, patience = strangersPatience } = deps;
  const { guests = {}, isOwn = () => false, signOut = async () => undefined } = deps;
  const attempts = createAttempts();
  const warn = warnSeldom(logger);
  const closing = new AbortController();
  const places = new Map<string, Place>();
  const sockets = new Set<Socket>();
  const answering = new Set<Socket>();
  // Browsers open some that they never use.
  const strangers = createStrangers<Socket>(patience, (socket) => socket.destroy());
  let pages: Promise<Pages> | undefined;

  function open(token: string): Place {
    const tls = { ca: ca(), cert: '', key: '', token };
    const connection = connect({ ...listens(), name: node }, { tls });
    const desk = createDesk({ connection: async () => connection, leave: () => undefined });
    return { desk, connection, expelled: new AbortController(), visits: 0 };
  }

  function end(token: string, { connection, leaving }: Place): void {
    clearTimeout(leaving);
    places.delete(token);
    connection.close();
  }

  /** Once nobody has needed it for a while; what is under way goes on without a page. */
  function leaveLater(token: string, place: Place): void {
    const leave = () => {
      const isBusy = place.desk.operations.all.get().some(({ ended }) => ended === undefined);
      if (isBusy) leaveLater(token, place);
      else end(token, place);
    };
    place.leaving = setTimeout(leave, IDLE).unref();
  }

  // His calls the gate ends; what the pages hear beside them ends here.
  access.onRightsChanged(() => {
    for (const [token, place] of places) {
      try {
        access.recognise({ token });
      } catch (thrown) {
        if (asCoveyError(thrown).code === 'unavailable') continue;
        place.expelled.abort();
        end(token, place);
      }
    }
  });

  const answers = createAnswers({
    pages: () => {
      pages ??= readPages(folder);
      pages.catch(() => {
        pages = undefined;
      });
      return pages;
    },
    enter: (token, request) => {
      const { socket } = request;
      const from = addressOf(request, isOwn);
      try {
        // Who is in stays so, whatever others try from where he is.
        if (!places.has(token)) attempts.assertLeft(from);
        access.recognise({ token });
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code === 'denied' || code === 'invalid') attempts.failed(from, token);
        warn('Rejected a web UI request', { why: message }, from);
        throw thrown;
      }
      strangers.welcome(socket);
      const place = places.get(token) ?? open(token);
      places.set(token, place);
      place.visits += 1;
      clearTimeout(place.leaving);
      return {
        ...place.desk,
        signal: AbortSignal.any([closing.signal, place.expelled.signal]),
        signOut: (signal) => signOut(readToken(token).id, signal),
        [Symbol.dispose]: () => {
          place.visits -= 1;
          if (place.visits === 0 && places.get(token) === place) leaveLater(token, place);
        },
      };
    },
    refusal: 401,
    // Who signs in is not cut off while his provider is asked.
    guests: ({ socket }) =>
      Object.fromEntries(
        Object.entries(guests).map(([path, answer]) => [
          path,
          async (request, signal) => {
            strangers.welcome(socket);
            try {
              return await answer(request, signal);
            } finally {
              if (!socket.destroyed) strangers.greet(socket);
            }
          },
        ]),
      ),
  });
  const server = createServer((request, response) => {
    const { socket } = request;
    answering.add(socket);
    response.once('close', () => {
      answering.delete(socket);
      if (closing.signal.aborted) socket.end();
    });
    if (request.url?.startsWith(HOOKS)) answerHook(request, response, () => strangers.welcome(socket));
    else answers(request, response);
  });

  return {
    take: (socket) => {
      sockets.add(socket);
      strangers.greet(socket);
      socket.once('close', () => {
        sockets.delete(socket);
        strangers.welcome(socket);
      });
      server.emit('connection', socket);
    },
    close: async () => {
      closing.abort();
      for (const socket of sockets) if (!answering.has(socket)) socket.destroy();
      const limit = AbortSignal.timeout(LAST_WORDS);
      // Who reads no more is not waited for.
      await Promise.allSettled([...answering].map((socket) => once(socket, 'close', { signal: limit })));
      for (const socket of sockets) socket.destroy();
      for (const [token, place] of places) end(token, place);
    },
  };
}
