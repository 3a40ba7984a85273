import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { abortError } from '../lib/command.ts';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { joinSentences } from '../lib/output-block.ts';
import { checkPeer, type DialTimes, defaultTimes, formatTarget, type Target } from './dial.ts';
import type { Caller } from './handler.ts';
import type { Invite } from './invitations.ts';
import type { RawProtocol } from './listener.ts';
import { keysOf, type TlsMaterial } from './tls.ts';

/** ALPN names of what else than gRPC goes over a peer's port. */
export const volumeProtocol = 'covey-volume/1';
export const imageProtocol = 'covey-image/1';
export const releaseProtocol = 'covey-release/1';

function unspoken(where: string, protocol: string): CoveyError {
  return new CoveyError('not-found', `${where} does not support the protocol ${protocol}.`, {
    hint: 'Run `covey version` to check whether the peer runs another version of covey.',
  });
}

/**
 * Opens a raw stream to a peer, by TLS 1.3 with both certificates; the peer's must be a peer's and
 * say its name. Errors: `unavailable` if it can't be reached or is another one, `refused` without
 * `tls`, and the signal's reason.
 */
export async function openStream(
  target: Target,
  options: {
    tls: TlsMaterial | undefined;
    protocol: string;
    signal?: AbortSignal | undefined;
    times?: Pick<DialTimes, 'connect' | 'greeting'>;
  },
): Promise<TLSSocket> {
  const { tls, protocol, signal, times = defaultTimes } = options;
  const where = target.name === undefined ? formatTarget(target) : `${target.name} (${formatTarget(target)})`;
  if (tls === undefined) {
    throw new CoveyError('refused', `Cannot open a data stream to ${where} without TLS certificates.`, {
      hint: 'Transfers between nodes require TLS. Issue certificates with `covey ca issue`, and set `tls.enabled`.',
    });
  }
  if (signal?.aborted) throw abortError(signal, `Connecting to ${where}`);
  const socket = connect({
    host: target.host,
    port: target.port,
    servername: target.name ?? (isIP(target.host) === 0 ? target.host : 'covey'),
    ...keysOf(tls),
    ALPNProtocols: [protocol],
    checkServerIdentity: (_servername, certificate) => checkPeer(target, certificate),
  });
  socket.setNoDelay(true);
  // Whoever takes it listens too; an error that comes when nobody does would end the peer.
  socket.on('error', () => undefined);
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let limit: NodeJS.Timeout | undefined;
  const waitFor = (timeout: number) => {
    clearTimeout(limit);
    limit = setTimeout(() => {
      reject(
        new CoveyError('unavailable', `${where} did not respond within ${timeout / 1000} s.`, {
          hint: 'Check that the node and its peer are running.',
        }),
      );
    }, timeout);
  };
  waitFor(times.connect);
  socket.once('connect', () => waitFor(times.greeting));
  const onAbort = () => reject(signal && abortError(signal, `Connecting to ${where}`));
  const onError = (cause: Error) =>
    reject(
      `${(cause as NodeJS.ErrnoException).code}`.includes('NO_APPLICATION_PROTOCOL')
        ? unspoken(where, protocol)
        : new CoveyError('unavailable', joinSentences([`Cannot connect to ${where}: ${cause.message}`]), {
            cause,
          }),
    );
  signal?.addEventListener('abort', onAbort, { once: true });
  socket.once('secureConnect', resolve).once('error', onError);
  try {
    await promise;
    if (socket.alpnProtocol === protocol) return socket;
    throw unspoken(where, protocol);
  } catch (thrown) {
    socket.destroy();
    throw thrown;
  } finally {
    clearTimeout(limit);
    signal?.removeEventListener('abort', onAbort);
    socket.off('secureConnect', resolve).off('error', onError);
  }
}

/** The accepting side of a protocol. */
export interface Acceptor {
  protocol: RawProtocol;
  /** Aborts what runs and waits for its end; later connections are cut. */
  close(): Promise<void>;
}

/**
 * Hands each stream of a protocol to `take`, which owns it until it settles. What it throws, and
 * has told the other side, is logged. The role of the caller is for `take` to check.
 */
export function acceptStreams(options: {
  name: string;
  take: (socket: TLSSocket, caller: Caller, signal: AbortSignal, invite: Invite) => Promise<unknown>;
  logger: Logger;
}): Acceptor {
  const { name, take, logger } = options;
  const closing = new AbortController();
  const running = new Set<Promise<void>>();

  async function run(socket: TLSSocket, caller: Caller, invite: Invite): Promise<void> {
    try {
      const outcome = await take(socket, caller, closing.signal, invite);
      logger.info({ stream: name, from: caller.name, outcome }, 'An incoming data stream finished');
    } catch (thrown) {
      const error = asCoveyError(thrown);
      const level = error.code === 'internal' ? 'error' : 'warn';
      logger[level](
        { stream: name, from: caller.name, code: error.code, err: error },
        'An incoming data stream failed',
      );
    } finally {
      socket.destroy();
    }
  }

  return {
    protocol: (socket, caller, invite) => {
      // As above.
      socket.on('error', () => undefined);
      if (closing.signal.aborted) {
        socket.destroy();
        return;
      }
      const task = run(socket, caller, invite).finally(() => running.delete(task));
      running.add(task);
    },
    close: async () => {
      closing.abort(
        new CoveyError('unavailable', 'The peer is stopping.', { hint: 'Try again after it has restarted.' }),
      );
      await Promise.all(running);
    },
  };
}
