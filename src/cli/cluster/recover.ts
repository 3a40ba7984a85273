import type { Command } from 'commander';
import { loadCliEnvironment } from '../../config/cli-environment.ts';
import { exclusionFile, rejoinRequestFile } from '../../config/exclusion-files.ts';
import type { RecoverClusterReply__Output as RecoveryReply } from '../../generated/covey/v1/RecoverClusterReply.ts';
import { CoveyError } from '../../lib/errors.ts';
import { pathExists, writeIfChanged } from '../../lib/files.ts';
import { pollUntil } from '../../lib/retry.ts';
import { clusterMethods } from '../../rpc/proto.ts';
import { assertCanConfirm } from '../operate.ts';
import { print, printJson, sanitizeText } from '../output.ts';
import { promptOnTerminal } from '../prompt.ts';
import { type CliSession, withPeer } from '../session.ts';

/** Longer than the sum of the peer's own timeouts. */
const RECOVERY_TIMEOUT_MS = 5 * 60_000;
const LOST_NODES_QUESTION = 'To recover, type the names of all lost nodes: ';

export interface RecoverOptions {
  plan?: boolean;
  confirmLost?: string;
}

/** Prints the plan of a recovery, has the lost nodes confirmed, and runs the recovery. */
export async function recoverCluster({ plan, confirmLost }: RecoverOptions, command: Command): Promise<void> {
  const hint = 'Pass `--plan` to see the lost nodes, then name them with `--confirm-lost NODE,NODE`.';
  if (!plan && confirmLost === undefined) assertCanConfirm({}, hint);
  await withPeer(command, async (session) => {
    const options = { signal: session.signal, deadline: RECOVERY_TIMEOUT_MS };
    const planned = await session.connection.call(clusterMethods.RecoverCluster, { planOnly: true }, options);
    await show(planned, planLines(planned), session);
    if (plan) return;
    const typed = confirmLost ?? (await promptOnTerminal(LOST_NODES_QUESTION, session.signal));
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

const REJOIN_TIMEOUT_MS = 60_000;
const POLL_INTERVAL_MS = 250;

/** Requests that the peer on this machine joins the recovered cluster, and waits for it. */
export async function rejoinCluster({ json }: { json: boolean }, signal: AbortSignal): Promise<void> {
  const { stateDir } = loadCliEnvironment();
  const isExcluded = () => pathExists(exclusionFile(stateDir));
  if (!(await isExcluded()))
    throw new CoveyError('refused', 'This machine is not a node that `covey cluster recover` has excluded.', {
      hint: 'Run the command on the node that was lost. Its peer must be running and able to reach a survivor.',
    });
  await writeIfChanged(rejoinRequestFile(stateDir), '');
  const times = { intervalMs: POLL_INTERVAL_MS, timeoutMs: REJOIN_TIMEOUT_MS };
  if (!(await pollUntil(async () => !(await isExcluded()), times, signal)))
    throw new CoveyError('timeout', 'This node has not rejoined the cluster yet. Its peer keeps trying.', {
      hint: 'Run `docker logs --tail 20 covey-peer` to find the cause.',
    });
  if (json) printJson({ rejoined: true });
  else print('This node is joining the recovered cluster. Run `covey status` to check it.');
}
