import { Command } from 'commander';
import type { DoctorReply__Output as DoctorReply } from '../../generated/covey/v1/DoctorReply.ts';
import { joinSentences, singleLine } from '../../lib/output-block.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { ask } from '../ask.ts';
import { table } from '../output.ts';
import { explainUnreachablePeer } from './start-failure.ts';

// The peer gives up on another node after 8 s.
const DEADLINE = 20_000;

export function doctor(): Command {
  return new Command('doctor')
    .description("diagnose a node's problems and suggest fixes")
    .argument('[node]', 'node to check (default: the node that the CLI connects to)')
    .option('--all', 'check all nodes')
    .addHelpText('after', '\nExamples:\n  covey doctor\n  covey doctor node2\n  covey doctor --all')
    .action(async (node: string | undefined, { all = false }: { all?: boolean }, command: Command) => {
      await ask(command, clusterMethods.Doctor, { node: node ?? '', all }, doctorText, {
        isWrong: ({ findings }) => findings.some(({ state }) => state === 'error'),
        deadline: DEADLINE,
        ownOnly: node === undefined && !all,
      }).catch(async (thrown: unknown) => {
        throw await explainUnreachablePeer(command, thrown);
      });
    });
}

/** A line for each check, what to do behind what was found; then how many are not ok. */
function doctorText({ findings }: DoctorReply): string {
  const rows = findings.map(({ node, check, state, found, hint }) => [
    node,
    check,
    state,
    hint === '' ? found : `${joinSentences([singleLine(found)])} Fix: ${hint}`,
  ]);
  const of = (wanted: string) => findings.filter(({ state }) => state === wanted).length;
  const counts = [count(of('error'), 'error'), count(of('warning'), 'warning')].filter((one) => one !== '');
  const verdict = counts.length === 0 ? 'All is well.' : `${counts.join(', ')}.`;
  return `${table(['NODE', 'CHECK', 'STATE', 'FOUND'], rows, 'No checks were run.')}\n\n${verdict}`;
}

function count(number: number, what: string): string {
  return number === 0 ? '' : `${number} ${what}${number === 1 ? '' : 's'}`;
}
