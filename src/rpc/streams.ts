import { isIP } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { abortError, asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Logger } from '../lib/logger.ts';
import { joinSentences } from '../lib/output-block.ts';
import { startTimeout } from '../lib/timeout.ts';
import {
  checkPeerCertificate,
  DEFAULT_DIAL_TIMES,
  type DialTimes,
  formatPeerTarget,
  type PeerTarget,
} from './dial.ts';
import type { Caller } from './handler.ts';
import type { RawProtocol } from './listener.ts';
import { secureContextOf, type TlsKeys } from './tls.ts';

/** The ALPN names of the protocols that share a peer's port with gRPC. */
export const volumeProtocol = 'covey-volume/1';

/** The ALPN name for the files of live volumes, which a master sends if it cannot send snapshots. */
export const filesProtocol = 'covey-files/1';
export const imageProtocol = 'covey-image/1';
export const releaseProtocol = 'covey-release/1';

function unsupportedProtocolError(where: string, protocol: string): CoveyError {
  return new CoveyError('not-found', `${where} does not support the protocol ${protocol}.`, {
    hint: 'Run `covey version` to check whether the peer runs another version of covey.',
  });
}

/**
 * Opens a raw stream to a peer over mutual TLS 1.3. The remote certificate must have the peer role
 * and the target's name. Errors: `unavailable` if the peer is unreachable or is another node,
 * `not-found` if it lacks the protocol, `refused` without `tls`, and the signal's reason.
 */
export async function openPeerStream(
  target: PeerTarget,
  options: {
    tls: TlsKeys | undefined;
    protocol: string;
    signal?: AbortSignal | undefined;
    times?: Pick<DialTimes, 'connect' | 'greeting'>;
  },
): Promise<TLSSocket> {
  const { tls, protocol, signal, times = DEFAULT_DIAL_TIMES } = options;
  const where =
    target.name === undefined ? formatPeerTarget(target) : `${target.name} (${formatPeerTarget(target)})`;
  if (tls === undefined) {
    throw new CoveyError('refused', `Cannot open a data stream to ${where} without TLS certificates.`, {
      hint: 'Transfers between nodes require TLS. Issue certificates with `covey cluster ca issue NODE --dir DIR --out DIR`, and set `tls.enabled`.',
    });
  }
  if (signal?.aborted) throw abortError(signal, `Connecting to ${where}`);
  const socket = connect({
    host: target.host,
    port: target.port,
    servername: target.name ?? (isIP(target.host) === 0 ? target.host : 'covey'),
    secureContext: secureContextOf(tls),
    ALPNProtocols: [protocol],
    checkServerIdentity: (_servername, certificate) => checkPeerCertificate(target, certificate),
  });
  socket.setNoDelay(true);
  // The socket's owner adds its own listener. An error without any listener would crash the peer.
  socket.on('error', () => undefined);
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  let stopTimer: (() => void) | undefined;
  const restartTimer = (timeout: number) => {
    stopTimer?.();
    stopTimer = startTimeout(timeout, () => {
      reject(
        new CoveyError('unavailable', `${where} did not respond within ${timeout / 1000} s.`, {
          hint: 'Check that the node and its peer are running. The server may also be overloaded or paused.',
          reason: 'no-response',
        }),
      );
    });
  };
  restartTimer(times.connect);
  socket.once('connect', () => restartTimer(times.greeting));
  const onAbort = () => reject(signal && abortError(signal, `Connecting to ${where}`));
  const onError = (cause: Error) =>
    reject(
      `${(cause as NodeJS.ErrnoException).code}`.includes('NO_APPLICATION_PROTOCOL')
        ? unsupportedProtocolError(where, protocol)
        : new CoveyError('unavailable', joinSentences([`Cannot connect to ${where}: ${cause.message}`]), {
            cause,
            reason: (cause as NodeJS.ErrnoException).code === 'EHOSTUNREACH' ? 'no-response' : undefined,
          }),
    );
  signal?.addEventListener('abort', onAbort, { once: true });
  socket.once('secureConnect', resolve).once('error', onError);
  try {
    await promise;
    if (socket.alpnProtocol === protocol) return socket;
    throw unsupportedProtocolError(where, protocol);
  } catch (thrown) {
    socket.destroy();
    throw thrown;
  } finally {
    stopTimer?.();
    signal?.removeEventListener('abort', onAbort);
    socket.off('secureConnect', resolve).off('error', onError);
  }
}

/** The accepting side of a protocol. */
export interface StreamAcceptor {
  protocol: RawProtocol;
  /** Aborts the running streams and waits for them. Later connections are closed immediately. */
  close(): Promise<void>;
}

/**
 * Passes each incoming stream to `handle`, which owns the socket until its promise settles.
 * `handle` must check the caller's role and report errors to the other side. Its errors are only
 * logged.
 */
export function acceptStreams<Outcome>(options: {
  name: string;
  handle: (socket: TLSSocket, caller: Caller, signal: AbortSignal) => Promise<Outcome>;
  /** Selects the streams that are too frequent to be logged at the level `info`. */
  isRoutine?: (outcome: Outcome) => boolean;
  logger: Logger;
}): StreamAcceptor {
  const { name, handle, isRoutine, logger } = options;
  const closing = new AbortController();
  const running = new Set<Promise<void>>();

  async function run(socket: TLSSocket, caller: Caller): Promise<void> {
    try {
      const outcome = await handle(socket, caller, closing.signal);
      const level = isRoutine?.(outcome) ? 'debug' : 'info';
      logger[level]({ stream: name, from: caller.name, outcome }, 'An incoming data stream finished');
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
    protocol: (socket, caller) => {
      // An error without any listener would crash the peer.
      socket.on('error', () => undefined);
      if (closing.signal.aborted) {
        socket.destroy();
        return;
      }
      const task = run(socket, caller).finally(() => running.delete(task));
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
