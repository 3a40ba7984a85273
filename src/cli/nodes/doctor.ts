import { Command } from 'commander';
import type { DoctorReply__Output as DoctorReply } from '../../generated/covey/v1/DoctorReply.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { callAndPrint } from '../call-and-print.ts';
import { formatTable } from '../output.ts';
import { explainUnreachablePeer } from './start-failure.ts';

// Must exceed the 8 s after which the peer times out a call to another node.
const DOCTOR_TIMEOUT_MS = 20_000;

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
  const countInState = (expected: string) => findings.filter(({ state }) => state === expected).length;
  const counts = [
    countText(countInState('error'), 'error'),
    countText(countInState('warning'), 'warning'),
  ].filter((one) => one !== '');
  const summary = counts.length === 0 ? 'All is well.' : `${counts.join(', ')}.`;
  return `${formatTable(['NODE', 'CHECK', 'STATE', 'FOUND'], rows, 'No checks were run.')}\n\n${summary}`;
}

function countText(number: number, noun: string): string {
  return number === 0 ? '' : `${number} ${noun}${number === 1 ? '' : 's'}`;
}
