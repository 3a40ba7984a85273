import type { Command } from 'commander';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { STALL_LIMIT_MS } from '../lib/stalls.ts';
import { onStopSignal } from '../lib/stop-signal.ts';
import { connectToPeer, type PeerConnection } from '../rpc/connection.ts';
import { formatPeerTarget, type PeerTarget } from '../rpc/dial.ts';
import { healthMethods } from '../rpc/proto.ts';
import { type NameDisplay, withShortNames } from './names/display.ts';
import { isJson, isVerbose, loadPeerAccess, type PeerAccess } from './options.ts';

/** With `--json`, the connection and `shorten` leave all names unchanged. */
export interface CliSession extends NameDisplay {
  /** Aborts on Ctrl-C, which cancels the running call on the peer too. */
  signal: AbortSignal;
  json: boolean;
  /** True if the full output of an operation's steps is shown. */
  verbose: boolean;
  /** The warnings that this command has printed, so that it does not repeat them. */
  shownWarnings: Problem[];
}

// Long enough for a lost packet, and short enough to try the next peer while the user waits.
const PROBE_TIMEOUT_MS = 5_000;

/**
 * Runs `work` with the first peer that is serving. It switches peers only before `work` starts, so
 * no request is ever sent twice.
 * - `timeoutSignal` aborts both the connection attempts and `work`.
 * - `localPeerOnly` disables the fallback to other nodes, for requests about the connected node.
 * - `token` replaces the user's credentials.
 */
export async function withPeer<T>(
  command: Command,
  work: (session: CliSession) => Promise<T>,
  {
    timeoutSignal,
    localPeerOnly = false,
    token,
  }: { timeoutSignal?: AbortSignal; localPeerOnly?: boolean; token?: string } = {},
): Promise<T> {
  const json = isJson(command);
  const own = await loadPeerAccess(command);
  const access = token && own.tls ? { ...own, tls: { ca: own.tls.ca, cert: '', key: '', token } } : own;
  const candidates = localPeerOnly ? { ...access, others: async () => [] } : access;
  return await interruptible(async (interrupt) => {
    const signal = timeoutSignal === undefined ? interrupt : AbortSignal.any([interrupt, timeoutSignal]);
    const connection = await connectToServingPeer(candidates, json, signal);
    const display: NameDisplay = json
      ? { connection, shorten: async (message) => message }
      : withShortNames(connection, signal);
    try {
      return await work({ ...display, signal, json, verbose: isVerbose(command), shownWarnings: [] });
    } catch (thrown) {
      throw thrown instanceof CoveyError ? await shortenError(thrown, display) : thrown;
    } finally {
      connection.close();
    }
  });
}

async function shortenError(error: CoveyError, { shorten }: NameDisplay): Promise<CoveyError> {
  const message = await shorten(error.message);
  const hint = error.hint === undefined ? {} : { hint: await shorten(error.hint) };
  // The same error, with short names.
  return new CoveyError(error.code, message, { cause: error, ...hint });
}

/** Runs `work` with a signal that SIGINT and SIGTERM abort. A second one terminates the process. */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const interrupt = () => controller.abort(new CoveyError('cancelled', 'Interrupted.'));
  const stopListening = onStopSignal(interrupt);
  try {
    return await work(controller.signal);
  } finally {
    stopListening();
  }
}

/** Returns a peer's `grpc.health.v1` status, such as "SERVING" or "NOT_SERVING". */
export async function checkPeerHealth(connection: PeerConnection, signal: AbortSignal): Promise<string> {
  const reply = await connection.call(
    healthMethods.Check,
    { service: '' },
    { signal, deadline: PROBE_TIMEOUT_MS },
  );
  return reply.status;
}

/**
 * Connects to the first peer that is serving and accepts the credentials.
 * @throws CoveyError `denied` as soon as a peer rejects them, and `unavailable` if none is serving
 */
export async function connectToServingPeer(
  { peers, others, tls, prefer }: PeerAccess,
  json: boolean,
  signal: AbortSignal,
): Promise<PeerConnection> {
  const failures: CoveyError[] = [];
  const tried: PeerTarget[] = [];
  async function* allTargets(): AsyncGenerator<PeerTarget> {
    yield* peers;
    yield* await others();
  }
  for await (const target of allTargets()) {
    tried.push(target);
    const connection = connectToPeer(target, { tls, times: { call: STALL_LIMIT_MS } });
    try {
      const state = await checkPeerHealth(connection, signal);
      if (state === 'SERVING') {
        // Name the fallback, because output about "this node" now refers to it.
        if (tried.length > peers.length && !json)
          process.stderr.write(
            `covey: The peer on this node is unreachable. Using ${target.name ?? formatPeerTarget(target)} instead.\n`,
          );
        if (tried.length > 1) await prefer(target);
        return connection;
      }
      throw new CoveyError(
        'unavailable',
        `The peer at ${formatPeerTarget(target)} is not serving (${state}).`,
      );
    } catch (thrown) {
      connection.close();
      const error = asCoveyError(thrown);
      if (error.code !== 'unavailable' && error.code !== 'timeout') throw error;
      failures.push(error);
    }
  }
  const [only] = failures;
  const hint = 'Check that the peer is running, or select another one with `--peer` or `COVEY_PEERS`.';
  if (only !== undefined && failures.length === 1) {
    // With a single peer, report its own error or the connection error.
    throw new CoveyError(only.code, only.message, { cause: only, hint: only.hint ?? hint });
  }
  const reasons = failures.map((failure) => failure.message).join('\n  ');
  throw new CoveyError(
    'unavailable',
    `Cannot reach any peer (tried ${tried.map(formatPeerTarget).join(', ')}):\n  ${reasons}`,
    {
      hint,
    },
  );
}
