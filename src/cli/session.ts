import type { Command } from 'commander';
import { asCoveyError, CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { type Connection, connect } from '../rpc/connection.ts';
import { formatTarget, type Target } from '../rpc/dial.ts';
import { healthMethods } from '../rpc/proto.ts';
import { type NameDisplay, withShortNames } from './names/display.ts';
import { type Access, accessOf, isJson, isVerbose } from './options.ts';

/** With `--json`, the connection and `shorten` leave all names unchanged. */
export interface Session extends NameDisplay {
  /** Aborts at Ctrl-C: the running call is cancelled, on the peer too. */
  signal: AbortSignal;
  json: boolean;
  /** All that the steps of an operation say is shown. */
  verbose: boolean;
  /** The warnings that this command has printed, so that it does not repeat them. */
  shownWarnings: Problem[];
}

// Long enough for a lost packet, short enough to try the next peer while somebody waits.
const probeDeadline = 5_000;

/**
 * Runs `work` with the first peer that is serving. A peer is left for the next one only before
 * anything was asked of it: no request is ever sent twice. `limit` aborts all of it. `ownOnly`: it
 * is about the node that is asked, of which no other node's peer can answer.
 */
export async function withPeer<T>(
  command: Command,
  work: (session: Session) => Promise<T>,
  { limit, ownOnly = false }: { limit?: AbortSignal; ownOnly?: boolean } = {},
): Promise<T> {
  const json = isJson(command);
  const access = await accessOf(command);
  const asked = ownOnly ? { ...access, others: async () => [] } : access;
  return await interruptible(async (interrupt) => {
    const signal = limit === undefined ? interrupt : AbortSignal.any([interrupt, limit]);
    const connection = await firstServing(asked, json, signal);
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

/** Runs `work` with a signal that SIGINT and SIGTERM abort; the second one ends the process. */
export async function interruptible<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
  const controller = new AbortController();
  const interrupt = () => controller.abort(new CoveyError('cancelled', 'Interrupted.'));
  process.once('SIGINT', interrupt).once('SIGTERM', interrupt);
  try {
    return await work(controller.signal);
  } finally {
    process.off('SIGINT', interrupt).off('SIGTERM', interrupt);
  }
}

/** `grpc.health.v1` of one peer: "SERVING", "NOT_SERVING" and so on. */
export async function health(connection: Connection, signal: AbortSignal): Promise<string> {
  const reply = await connection.call(
    healthMethods.Check,
    { service: '' },
    { signal, deadline: probeDeadline },
  );
  return reply.status;
}

/**
 * The first peer that is serving, and takes what is shown to it.
 * @throws CoveyError `denied` from the first that does not, and `unavailable` where none serves
 */
export async function firstServing(
  { peers, others, tls, prefer }: Access,
  json: boolean,
  signal: AbortSignal,
): Promise<Connection> {
  const failures: CoveyError[] = [];
  const tried: Target[] = [];
  async function* all(): AsyncGenerator<Target> {
    yield* peers;
    yield* await others();
  }
  for await (const target of all()) {
    tried.push(target);
    const connection = connect(target, { tls });
    try {
      const state = await health(connection, signal);
      if (state === 'SERVING') {
        // What is shown of "this node" is of that one.
        if (tried.length > peers.length && !json)
          process.stderr.write(
            `covey: The peer on this node is unreachable. Using ${target.name ?? formatTarget(target)} instead.\n`,
          );
        if (tried.length > 1) await prefer(target);
        return connection;
      }
      throw new CoveyError('unavailable', `The peer at ${formatTarget(target)} is not serving (${state}).`);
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
    // What the one peer said, or the connection to it.
    throw new CoveyError(only.code, only.message, { cause: only, hint: only.hint ?? hint });
  }
  const reasons = failures.map((failure) => failure.message).join('\n  ');
  throw new CoveyError(
    'unavailable',
    `Cannot reach any peer (tried ${tried.map(formatTarget).join(', ')}):\n  ${reasons}`,
    {
      hint,
    },
  );
}
