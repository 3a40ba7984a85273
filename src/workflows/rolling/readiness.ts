// The conditions under which a cluster can spare a node.

import type { AppsReply__Output as AppsReply } from '../../generated/covey/v1/AppsReply.ts';
import type { DoctorReply__Output as DoctorReply } from '../../generated/covey/v1/DoctorReply.ts';
import type { NodesReply__Output as NodesReply } from '../../generated/covey/v1/NodesReply.ts';
import type { StatusReply__Output as StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { type Clock, systemClock } from '../../lib/clock.ts';
import { formatElapsed } from '../../lib/durations.ts';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { singleLine } from '../../lib/output-block.ts';
import { pollFor } from '../../lib/retry.ts';
import type { ClusterCalls } from '../calls.ts';

/** Other problems, such as a late backup or a failed cron job, must not delay security updates. */
const BLOCKING_KINDS = [
  'consul',
  'records',
  'node',
  'master',
  'member',
  'reach',
  'service',
  'volume',
  'replica',
  'failover',
  'dns',
  'address',
];

const POLL_MS = 2_000;
/** Most conditions clear within this time, and are not worth a message. */
const QUIET_MS = 10_000;

/** Returns the names of the members that are down, or whose peer is. */
export async function listUnavailableNodes({ call }: ClusterCalls, signal: AbortSignal): Promise<string[]> {
  const { nodes } = await call<NodesReply>('Nodes', {}, signal);
  return nodes
    .filter(({ state, silent }) => state !== 'left' && (state !== 'alive' || silent))
    .map(({ name }) => name);
}

/** Returns the problems of nodes, apps, replicas and quorum services, one sentence each. */
export async function findClusterObstacles(calls: ClusterCalls, signal: AbortSignal): Promise<string[]> {
  const { problems, kinds } = await calls.call<StatusReply>('Status', {}, signal);
  const { apps } = await calls.call<AppsReply>('Apps', {}, signal);
  return [
    ...(await listUnavailableNodes(calls, signal)).map((node) => `${node} is unavailable.`),
    ...problems.filter((_, index) => BLOCKING_KINDS.includes(kinds[index] ?? 'node')),
    ...apps
      .filter(({ state }) => state !== 'stopped')
      .flatMap(({ name, quorum }) =>
        quorum
          .filter(({ well, members }) => well < members)
          .map(
            ({ service, well, members }) =>
              `Service ${service} of ${name} has ${well} of ${members} healthy members.`,
          ),
      ),
  ];
}

/** Returns the errors of `covey node doctor` on a node. */
export async function findFailedChecks(
  { call }: ClusterCalls,
  node: string,
  signal: AbortSignal,
): Promise<DoctorReply['findings']> {
  const { findings } = await call<DoctorReply>('Doctor', { node }, signal);
  return findings.filter(({ state }) => state === 'error');
}

export interface WaitOptions {
  timeoutMs: number;
  report(message: string): void;
  signal: AbortSignal;
  clock?: Clock | undefined;
}

/**
 * Polls until `findObstacles` returns none. An error counts as an obstacle, because nodes restart.
 * @throws CoveyError `timeout` with the remaining obstacles
 */
export async function waitUntilClear(
  findObstacles: () => Promise<string[]>,
  { timeoutMs, report, signal, clock = systemClock }: WaitOptions,
): Promise<void> {
  const startedAt = clock.now();
  let nextReportMs = QUIET_MS;
  async function check(): Promise<true | undefined> {
    const obstacles = (await findObstacles().catch((thrown: unknown) => [asCoveyError(thrown).message])).map(
      (obstacle) => singleLine(obstacle),
    );
    signal.throwIfAborted();
    if (obstacles.length === 0) return true;
    const elapsedMs = clock.now() - startedAt;
    if (elapsedMs >= timeoutMs)
      throw new CoveyError(
        'timeout',
        `The cluster is not ready after ${formatElapsed(timeoutMs)}:\n  ${obstacles.join('\n  ')}`,
        {
          hint: 'Run `covey status` and `covey node doctor --all` to find the cause, or allow more time with `--timeout`.',
        },
      );
    if (elapsedMs >= nextReportMs) {
      report(`Waiting: ${obstacles.join(' ')}`);
      nextReportMs *= 3;
    }
    return undefined;
  }
  if (!(await pollFor(check, { intervalMs: POLL_MS, clock }, signal))) throw signal.reason;
}
