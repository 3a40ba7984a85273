import { once } from 'node:events';
import { createServer } from 'node:http';
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { deployTokenError } from '../access/deploy-token.ts';
import { readToken } from '../access/token.ts';
import { WEBHOOK_PATH_PREFIX } from '../handlers/follow/follow.ts';
import type { HandleGitWebhook } from '../handlers/follow/git-webhooks.ts';
import { asCoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { connectToPeer, type PeerConnection } from '../rpc/connection.ts';
import type { Admission } from '../rpc/handler.ts';
import { createThrottledWarn } from '../rpc/listener.ts';
import { createUnauthenticatedTracker, UNAUTHENTICATED_LIMITS } from '../rpc/unauthenticated.ts';
import { readWebAssets, type WebAssets } from '../ui/assets.ts';
import { clientAddressOf, createLoginAttemptLimiter } from '../ui/login-attempts.ts';
import { createUiRequestHandler, type PublicUiHandlers } from '../ui/request-handler.ts';
import { createUiSession, type UiSession } from '../ui/session.ts';

const ASSETS_DIR = new URL('../../dist/web/', import.meta.url);

/** How long an unused session is retained, so that a page that reconnects finds it. */
const SESSION_IDLE_TIMEOUT_MS = 60 * 60_000;

/** How long `close` waits for responses in progress. */
const CLOSE_TIMEOUT_MS = 1_000;

/** The only API paths of a site user. Some others do their work without a call that the guard checks. */
const SITE_USER_PATHS = ['WhoAmI', 'OpenSite', 'sign-out'];

/** Serves the web UI to browsers on the peer's gRPC port. */
export interface WebUiServer {
  /** Takes ownership of a browser's connection. */
  accept(socket: TLSSocket): void;
  close(): Promise<void>;
}

/** The session of one token, shared by all pages that are open with it. */
interface TokenSession {
  uiSession: UiSession;
  connection: PeerConnection;
  /** Aborts when the token's access is revoked. */
  revoked: AbortController;
  /** The number of requests that are using the session. */
  activeRequests: number;
  /** The timer that closes the session once it is idle. */
  leaving?: NodeJS.Timeout;
}

/**
 * Creates the web UI server. A user who signs in with a token has the same permissions as in the
 * CLI, because the peer calls its own API with that token. Nothing is loaded until the first
 * browser connects.
 */
export function createWebUiServer(deps: {
  node: string;
  ca: () => string;
  /** Returns the address of this peer's gRPC server, once that is listening. */
  listens: () => { host: string; port: number };
  access: Required<Pick<Admission, 'recognise' | 'onRightsChanged'>>;
  publicEndpoints?: () => PublicUiHandlers;
  /** Returns whether an address belongs to a node of the cluster. */
  isOwn?: (address: string) => boolean;
  /** Ends the session of the token with this ID. */
  signOut?: (id: string, signal: AbortSignal) => Promise<void>;
  logger: Logger;
  handleGitWebhook: HandleGitWebhook;
  directory?: URL;
  limits?: typeof UNAUTHENTICATED_LIMITS;
}): WebUiServer {
  const { node, ca, listens, access, logger, handleGitWebhook } = deps;
  const { directory: assetsDir = ASSETS_DIR, limits = UNAUTHENTICATED_LIMITS } = deps;
  const { isOwn: isNodeAddress = () => false, signOut = async () => undefined } = deps;
  const attempts = createLoginAttemptLimiter();
  const warn = createThrottledWarn(logger);
  const closing = new AbortController();
  const sessions = new Map<string, TokenSession>();
  const sockets = new Set<Socket>();
  const responding = new Set<Socket>();
  // Browsers open connections that they never use.
  const unauthenticated = createUnauthenticatedTracker<Socket>(limits, (socket) => socket.destroy());
  let assets: Promise<WebAssets> | undefined;

  function openSession(token: string): TokenSession {
    const tls = { ca: ca(), cert: '', key: '', token };
    const connection = connectToPeer({ ...listens(), name: node }, { tls });
    const uiSession = createUiSession({ connection: async () => connection, discard: () => undefined });
    return { uiSession, connection, revoked: new AbortController(), activeRequests: 0 };
  }

  function closeSession(token: string, { connection, leaving: idleTimer }: TokenSession): void {
    clearTimeout(idleTimer);
    sessions.delete(token);
    connection.close();
  }

  /** Closes the session after the idle timeout, but not while one of its operations is running. */
  function closeWhenIdle(token: string, session: TokenSession): void {
    const closeIfIdle = () => {
      const isBusy = session.uiSession.operations.all.get().some(({ ended }) => ended === undefined);
      if (isBusy) closeWhenIdle(token, session);
      else closeSession(token, session);
    };
    session.leaving = setTimeout(closeIfIdle, SESSION_IDLE_TIMEOUT_MS).unref();
  }

  // The gate cancels a revoked user's gRPC calls. Close that user's UI streams here.
  access.onRightsChanged(() => {
    for (const [token, session] of sessions) {
      try {
        access.recognise({ token });
      } catch (thrown) {
        if (asCoveyError(thrown).code === 'unavailable') continue;
        session.revoked.abort();
        closeSession(token, session);
      }
    }
  });

  const handleUiRequest = createUiRequestHandler({
    assets: () => {
      assets ??= readWebAssets(assetsDir);
      assets.catch(() => {
        assets = undefined;
      });
      return assets;
    },
    authenticate: (token, request) => {
      const { socket } = request;
      const clientAddress = clientAddressOf(request, isNodeAddress);
      let isSiteUser: boolean;
      try {
        // An existing session is not locked out by failed attempts from the same address.
        if (!sessions.has(token)) attempts.assertAllowed(clientAddress);
        const { deployScope, role } = access.recognise({ token });
        isSiteUser = role === 'site-user';
        if (deployScope)
          throw deployTokenError(deployScope.app, 'use the web UI', 'Sign in with your own token.');
      } catch (thrown) {
        const { code, message } = asCoveyError(thrown);
        if (code === 'denied' || code === 'invalid') attempts.recordFailure(clientAddress, token);
        warn('Rejected a web UI request', { why: message }, clientAddress);
        throw thrown;
      }
      unauthenticated.untrack(socket);
      const session = sessions.get(token) ?? openSession(token);
      sessions.set(token, session);
      session.activeRequests += 1;
      clearTimeout(session.leaving);
      return {
        ...session.uiSession,
        ...(isSiteUser && { allowedPaths: SITE_USER_PATHS }),
        signal: AbortSignal.any([closing.signal, session.revoked.signal]),
        signOut: (signal) => signOut(readToken(token).id, signal),
        [Symbol.dispose]: () => {
          session.activeRequests -= 1;
          if (session.activeRequests === 0 && sessions.get(token) === session) closeWhenIdle(token, session);
        },
      };
    },
    deniedStatus: 401,
    // Exempt the connection from the idle timeout while the identity provider is being queried.
    publicHandlers: ({ socket }) =>
      Object.fromEntries(
        Object.entries(deps.publicEndpoints?.() ?? {}).map(([path, endpoint]) => [
          path,
          async (request, signal) => {
            unauthenticated.untrack(socket);
            try {
              return await endpoint(request, signal);
            } finally {
              if (!socket.destroyed) unauthenticated.track(socket);
            }
          },
        ]),
      ),
  });
  const server = createServer((request, response) => {
    const { socket } = request;
    responding.add(socket);
    response.once('close', () => {
      responding.delete(socket);
      if (closing.signal.aborted) socket.end();
    });
    if (request.url?.startsWith(WEBHOOK_PATH_PREFIX))
      handleGitWebhook(request, response, () => unauthenticated.untrack(socket));
    else handleUiRequest(request, response);
  });

  return {
    accept: (socket) => {
      sockets.add(socket);
      unauthenticated.track(socket);
      socket.once('close', () => {
        sockets.delete(socket);
        unauthenticated.untrack(socket);
      });
      server.emit('connection', socket);
    },
    close: async () => {
      closing.abort();
      for (const socket of sockets) if (!responding.has(socket)) socket.destroy();
      const timeout = AbortSignal.timeout(CLOSE_TIMEOUT_MS);
      // The timeout covers clients that have stopped reading.
      await Promise.allSettled([...responding].map((socket) => once(socket, 'close', { signal: timeout })));
      for (const socket of sockets) socket.destroy();
      for (const [token, session] of sessions) closeSession(token, session);
    },
  };
}
