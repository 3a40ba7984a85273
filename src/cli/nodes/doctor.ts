import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { Command } from 'commander';
import { z } from 'zod';
import { loadCliEnvironment } from '../../config/cli-environment.ts';
import type { DoctorReply__Output as DoctorReply } from '../../generated/covey/v1/DoctorReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { loadPeerAccess } from '../options.ts';
import { countText, formatTable } from '../output.ts';

// Must exceed the 8 s after which the peer times out a call to another node.
const DOCTOR_TIMEOUT_MS = 20_000;

/** The file that `src/peer/start-failure.ts` writes. */
const startFailure = z.object({ at: z.string(), message: z.string(), hint: z.string() });

const LOGS_HINT =
  'Run `docker logs --tail 20 covey-peer` on the node. If the peer is stopped, run `docker start covey-peer`.';

export function doctorCommand(): Command {
  return new Command('doctor')
    .description("diagnose a node's problems and suggest fixes")
    .argument('[node]', 'node to check (default: the node that the CLI connects to)')
    .option('--all', 'check all nodes')
    .addHelpText(
      'after',
      '\nExamples:\n  covey node doctor\n  covey node doctor node2\n  covey node doctor --all',
    )
    .action(async (node: string | undefined, { all = false }: { all?: boolean }, command: Command) => {
      await callAndPrint(command, clusterMethods.Doctor, { node: node ?? '', all }, doctorText, {
        hasProblems: ({ findings }) => findings.some(({ state }) => state === 'error'),
        deadline: DOCTOR_TIMEOUT_MS,
        localPeerOnly: node === undefined && !all,
      }).catch(async (thrown: unknown) => {
        throw await explainUnreachablePeer(command, thrown);
      });
    });
}

/**
 * Returns a row for each check with its finding and fix, then the number of errors and warnings.
 */
function doctorText({ findings }: DoctorReply): string {
  const rows = findings.map(({ node, check, state, found, hint }) => [
    node,
    check,
    state,
    hint === '' ? found : `${joinSentences([singleLine(found)])} Fix: ${hint}`,
  ]);
  const counts = ['error', 'warning'].flatMap((expected) => {
    const count = findings.filter(({ state }) => state === expected).length;
    return count === 0 ? [] : [countText(count, expected)];
  });
  const summary = counts.length === 0 ? 'All is well.' : `${counts.join(', ')}.`;
  return `${formatTable(['NODE', 'CHECK', 'STATE', 'FOUND'], rows, 'No checks were run.')}\n\n${summary}`;
}

/**
 * Returns the error to report for a failed call. If the peer on this machine is unreachable, the
 * error includes the reason that the peer stored when it last failed to start.
 */
async function explainUnreachablePeer(command: Command, thrown: unknown): Promise<unknown> {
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
