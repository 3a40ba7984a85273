import { createInterface } from 'node:readline/promises';
import type { Command } from 'commander';
import type { RecoverClusterReply__Output as RecoveryReply } from '../../generated/covey/v1/RecoverClusterReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { print, printJson, sanitizeText } from '../output.ts';
import { type CliSession, withPeer } from '../session.ts';

/** Longer than the sum of the peer's own timeouts. */
const RECOVERY_TIMEOUT_MS = 5 * 60_000;

export interface RecoverOptions {
  plan?: boolean;
  confirmLost?: string;
}

/** Prints the plan of a recovery, has the lost nodes confirmed, and runs the recovery. */
export async function recoverCluster({ plan, confirmLost }: RecoverOptions, command: Command): Promise<void> {
  if (!plan && confirmLost === undefined && !process.stdin.isTTY)
    throw new CoveyError('invalid', 'Cannot ask for confirmation: standard input is not a terminal.', {
      hint: 'Pass `--plan` to see the lost nodes, then name them with `--confirm-lost NODE,NODE`.',
    });
  await withPeer(command, async (session) => {
    const options = { signal: session.signal, deadline: RECOVERY_TIMEOUT_MS };
    const planned = await session.connection.call(clusterMethods.RecoverCluster, { planOnly: true }, options);
    await show(planned, planLines(planned), session);
    if (plan) return;
    const typed = confirmLost ?? (await promptForLostNodes(session));
    const lost = typed.split(/[\s,]+/).filter(Boolean);
    const result = await session.connection.call(clusterMethods.RecoverCluster, { lost }, options);
    await show(result, resultLines(result), session);
  });
}

async function show(
  reply: RecoveryReply,
  lines: readonly string[],
  { json, shorten }: CliSession,
): Promise<void> {
  if (json) printJson(reply);
  else print(await shorten(lines.map(sanitizeText).join('\n')));
}

async function promptForLostNodes({ signal }: CliSession): Promise<string> {
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return await terminal.question('To recover, type the names of all lost nodes: ', { signal });
  } finally {
    terminal.close();
  }
}

const planLines = ({ survivors, lost, responding, apps }: RecoveryReply): string[] => [
  `Survivors: ${survivors.join(', ')}`,
  `Lost nodes: ${lost.join(', ') || 'none'}`,
  ...apps.flatMap(({ app, effect, fix }) => [`  ${app}: ${effect}`, ...(fix ? [`    ${fix}`] : [])]),
  'The recovery removes the lost nodes from the cluster. Changes that reached no survivor are lost.',
  'Make sure that the lost nodes are off. If they are only cut off, they keep running their apps.',
  ...responding.map((node) => `warning: A machine still responds at the address of ${node}.`),
];

const resultLines = ({ survivors, apps, backupDirectory }: RecoveryReply): string[] => [
  `Recovered the cluster on ${survivors.join(', ')}. Consul's previous data is in ${backupDirectory} there.`,
  ...apps.filter(({ fix }) => fix).map(({ app, fix }) => `  ${app}: ${fix}`),
  'Replace the lost nodes with `covey node add root@NODE`. If one returns, run `covey cluster rejoin` on it.',
];
