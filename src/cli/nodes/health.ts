import { Command } from 'commander';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { connectToPeer } from '../../rpc/connection.ts';
import { formatPeerTarget, type PeerTarget } from '../../rpc/dial.ts';
import type { TlsKeys } from '../../rpc/tls.ts';
import { isJson, loadPeerAccess } from '../options.ts';
import { print, printJson } from '../output.ts';
import { checkPeerHealth, interruptible } from '../session.ts';

export function healthCommand(): Command {
  return new Command('health')
    .description('check whether each configured peer is serving')
    .addHelpText('after', '\nExample:\n  covey debug health --peer node1:7700 --peer node2:7700')
    .action(async (_: object, command: Command) => {
      const json = isJson(command);
      const { peers, tls } = await loadPeerAccess(command);
      await interruptible(async (signal) => {
        const states: { peer: string; status: string }[] = [];
        const failures: CoveyError[] = [];
        for (const target of peers) {
          const { status, failure } = await probePeer(target, tls, signal);
          states.push({ peer: formatPeerTarget(target), status });
          if (!json) print(`${formatPeerTarget(target)}  ${status}`);
          if (failure) failures.push(failure);
        }
        if (json) printJson({ peers: states });
        if (failures[0]) throw failures[0];
      });
    });
}

/** Returns the status that a peer reports, or "no answer", and an error if it is not serving. */
async function probePeer(
  target: PeerTarget,
  tls: TlsKeys | undefined,
  signal: AbortSignal,
): Promise<{ status: string; failure?: CoveyError }> {
  const connection = connectToPeer(target, { tls });
  try {
    const status = await checkPeerHealth(connection, signal);
    if (status === 'SERVING') return { status };
    return {
      status,
      failure: new CoveyError('unavailable', `The peer at ${formatPeerTarget(target)} is not serving.`, {
        hint: 'Run `docker logs covey-peer` on that node to find the cause.',
      }),
    };
  } catch (thrown) {
    const failure = asCoveyError(thrown);
    if (failure.code === 'cancelled') throw failure;
    return { status: 'no answer', failure };
  } finally {
    connection.close();
  }
}
