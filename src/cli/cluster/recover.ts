import type { Command } from 'commander';
import type { RecoverClusterReply__Output as RecoveryReply } from '../../generated/covey/v1/RecoverClusterReply.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { clusterMethodNamed, clusterMethods } from '../../rpc/proto.ts';
import {
  type FailoverCalls,
  failOverStrandedApps,
  findStrandedApps,
  type StrandedApp,
  withRespondingMasters,
} from '../../workflows/recover-apps.ts';
import { EXIT_PROBLEMS } from '../exit.ts';
import { assertCanConfirm, runOperationOnPeer } from '../operate.ts';
import { print, printJson, sanitizeText } from '../output.ts';
import { promptOnTerminal } from '../prompt.ts';
import { type CliSession, withPeer } from '../session.ts';
import {
  type DownApp,
  failoverResultLines,
  nextStepLines,
  planLines,
  recoveredLine,
  remainingAppLines,
  resumedPlanLines,
} from './recover-text.ts';

/** Longer than the sum of the peer's own timeouts. */
const RECOVERY_TIMEOUT_MS = 5 * 60_000;
const LOST_NODES_QUESTION = 'To recover, type the names of all lost nodes: ';

export interface RecoverOptions {
  plan?: boolean;
  confirmLost?: string;
  failover?: boolean;
}

/** Prints the plan of a recovery, has the lost nodes confirmed, and recovers the cluster and its apps. */
export async function recoverCluster(options: RecoverOptions, command: Command): Promise<void> {
  const { plan, confirmLost, failover } = options;
  const hint =
    'Pass `--plan --failover` to see the lost nodes, then name them with `--confirm-lost NODE,NODE --failover`.';
  if (!plan && confirmLost === undefined) assertCanConfirm({}, hint);
  await withPeer(command, async (session) => {
    const { connection, signal, json } = session;
    // A script may run its own failovers afterwards, or omit them on purpose.
    const failsOver = failover || (confirmLost === undefined && process.stdin.isTTY && !json);
    const recover = (request: { planOnly: true } | { lost: string[] }) =>
      connection.call(clusterMethods.RecoverCluster, request, { signal, deadline: RECOVERY_TIMEOUT_MS });
    let planned: RecoveryReply;
    try {
      planned = await recover({ planOnly: true });
    } catch (thrown) {
      if (!failsOver || asCoveyError(thrown).reason !== 'consul-has-leader') throw thrown;
      if (await resumeFailovers(options, session)) return;
      throw thrown;
    }
    const isLost = (node: string) => !planned.survivors.includes(node);
    const stranded = failsOver ? await findStrandedApps(callsOf(session), isLost, signal) : [];
    const shown = { ...planned, ...(failsOver && { failovers: stranded.map(toJson) }) };
    await show(shown, planLines(planned, stranded), session);
    if (plan) return;
    const result = await recover({ lost: await readLostNodes(options, session) });
    await show(result, [recoveredLine(result), ...remainingAppLines(result, stranded)], session);
    if (failsOver) await failOver(withRespondingMasters(stranded, result.responding), isLost, session);
    if (!json) print(sanitizeText(nextStepLines(result.lost).join('\n')));
  });
}

/** Fails over the apps that an earlier recovery has left down. Returns false if there are none. */
async function resumeFailovers(options: RecoverOptions, session: CliSession): Promise<boolean> {
  const { connection, signal } = session;
  const { nodes } = await connection.call(clusterMethods.Nodes, {}, { signal });
  // A node that is down is still a member, and its apps are not a matter for a recovery.
  const isLost = (node: string) => !nodes.some(({ name, state }) => name === node && state !== 'left');
  const stranded = await findStrandedApps(callsOf(session), isLost, signal);
  if (stranded.length === 0) return false;
  const lost = [...new Set(stranded.map(({ app }) => app.master))].sort();
  await show({ lost, failovers: stranded.map(toJson) }, resumedPlanLines(lost, stranded), session);
  if (options.plan) return true;
  if (stranded.every(({ obstacle }) => obstacle)) {
    process.exitCode = EXIT_PROBLEMS;
    return true;
  }
  // The names of the first run stay valid, although some of those nodes may have no app left.
  const confirmed = await readLostNodes(options, session);
  if (!lost.every((node) => confirmed.includes(node)) || !confirmed.every(isLost))
    throw new CoveyError(
      'refused',
      `The confirmed nodes differ from the lost ones, which are: ${lost.join(', ')}.`,
      { hint: 'Nothing was changed. Run `covey cluster recover` again and name exactly these nodes.' },
    );
  const { responding } = await connection.call(
    clusterMethods.RecoverCluster,
    { probeOnly: true },
    { signal },
  );
  await failOver(withRespondingMasters(stranded, responding), isLost, session);
  return true;
}

async function readLostNodes({ confirmLost }: RecoverOptions, { signal }: CliSession): Promise<string[]> {
  const typed = confirmLost ?? (await promptOnTerminal(LOST_NODES_QUESTION, signal));
  return typed.split(/[\s,]+/).filter(Boolean);
}

async function failOver(
  stranded: readonly StrandedApp[],
  isLost: (node: string) => boolean,
  session: CliSession,
): Promise<void> {
  const calls = callsOf(session);
  const failedOver: string[] = [];
  const down: DownApp[] = [];
  for await (const { app, error } of failOverStrandedApps(calls, stranded, session.signal)) {
    if (error) down.push({ app: app.name, code: error.code, message: error.message, hint: error.hint ?? '' });
    else failedOver.push(app.name);
  }
  // The plan came from cached records, so it may have missed an app.
  for (const { app } of await findStrandedApps(calls, isLost, session.signal)) {
    if (stranded.some((each) => each.app.name === app.name)) continue;
    const hint = 'Run `covey cluster recover --failover` again.';
    down.push({ app: app.name, code: 'conflict', message: 'It was not in the plan.', hint });
  }
  if (down.length > 0) process.exitCode = EXIT_PROBLEMS;
  await show({ failedOver, down }, failoverResultLines(failedOver, down), session);
}

function callsOf(session: CliSession): FailoverCalls {
  const { connection, json } = session;
  return {
    call: <Reply>(name: string, request: object, signal: AbortSignal) =>
      connection.call(clusterMethodNamed<Reply>(name), request, { signal }),
    deploy: (request, signal) => connection.stream(clusterMethods.Deploy, request, { signal }),
    failOver(request) {
      if (!json) print('');
      return runOperationOnPeer(session, clusterMethods.Deploy, request);
    },
  };
}

const toJson = ({ app: { name, master, slave }, replicaAgeSeconds, obstacle }: StrandedApp): object => ({
  app: name,
  from: master,
  to: obstacle ? '' : slave,
  replicaAgeSeconds,
  obstacle: obstacle?.message ?? '',
});

async function show(object: object, lines: readonly string[], { json, shorten }: CliSession): Promise<void> {
  if (json) printJson(object);
  else if (lines.length > 0) print(await shorten(lines.map(sanitizeText).join('\n')));
}
