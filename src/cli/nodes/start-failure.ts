import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Command } from 'commander';
import { z } from 'zod';
import { loadCliEnvironment } from '../../config/cli-environment.ts';
import { CoveyError } from '../../lib/errors.ts';
import { loadPeerAccess } from '../options.ts';

/** The file that `src/peer/start-failure.ts` writes. */
const startFailure = z.object({ at: z.string(), message: z.string(), hint: z.string() });

const LOGS_HINT =
  'Run `docker logs --tail 20 covey-peer` on the node. If the peer is stopped, run `docker start covey-peer`.';

/**
 * Returns the error to report for a failed call. If the peer on this machine is unreachable, the
 * error includes the reason that the peer stored when it last failed to start.
 */
export async function explainUnreachablePeer(command: Command, thrown: unknown): Promise<unknown> {
  if (!(thrown instanceof CoveyError) || thrown.code !== 'unavailable') return thrown;
  const { peers } = await loadPeerAccess(command);
  if (!peers.every(({ host }) => host === '127.0.0.1' || host === 'localhost')) return thrown;
  const failure = await readStartFailure();
  // The connection error, with a hint about the peer's log.
  if (failure === undefined)
    return new CoveyError(thrown.code, thrown.message, { cause: thrown, hint: LOGS_HINT });
  const message = `The peer on this node failed to start at ${failure.at}: ${failure.message}`;
  return new CoveyError('unavailable', message, { cause: thrown, hint: failure.hint || LOGS_HINT });
}

async function readStartFailure() {
  try {
    const text = await readFile(join(loadCliEnvironment().stateDir, 'start-failure.json'), 'utf8');
    return startFailure.parse(JSON.parse(text));
  } catch {
    return undefined; // missing or unreadable: the caller reports the connection error
  }
}
