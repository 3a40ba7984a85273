import { additionalNodes } from '../../app/definition/balanced.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { type AppRecords, recordsOf } from '../../cluster/records.ts';
import { balancedRows, containerProblems, quorumProblems, serviceProblems } from '../../cluster/services.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { ClusterView } from '../../cluster/view.ts';
import type { Member } from '../../consul/members.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { formatDuration } from '../../lib/durations.ts';
import { type Problem, problemText, statusTexts } from '../../lib/problem.ts';
import { sleep } from '../../lib/sleep.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { verificationRows } from '../backups/list-backups.ts';
import { backupProblems, verificationProblems } from '../backups/problems.ts';
import { siteCertificateProblems } from '../certificates/problems.ts';
import type { Deps } from '../core.ts';
import { ifAvailable } from '../events/cluster-events.ts';
import { failoverNotices, missingReleaseNotices } from '../failover/readiness.ts';
import { followNotices, followProblems } from '../follow/problems.ts';
import { disputeProblems } from '../records/disputes.ts';
import {
  clockProblems,
  divergedNotices,
  replicationProblems,
  safetySnapshotNotices,
  subvolumeNotices,
  volumeProblems,
} from '../volumes/problems.ts';
import { volumeRows } from '../volumes/volumes.ts';
import { findingProblems } from './findings.ts';
import {
  clusterHealth,
  consulProblems,
  deadMasterProblems,
  lostSlaveProblems,
  nodeProblems,
  unreachableNodeProblems,
} from './outages.ts';
import { splitHostProblems } from './split-hosts.ts';

const POLL_INTERVAL_MS = 30_000;

type StatusDeps = Pick<Deps, 'node' | 'memory' | 'problemTimes'>;

export function statusHandler(deps: StatusDeps): RpcHandlers['Cluster']['Status'] {
  return async () => statusReply(deps);
}

/** Keeps the times of problems up to date while no client calls Status, until the signal aborts. */
export async function pollProblems(deps: StatusDeps, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    await sleep(POLL_INTERVAL_MS, signal);
    ifAvailable(() => statusReply(deps));
  }
}

function statusReply({ node, memory, problemTimes }: StatusDeps): StatusReply {
  const health = clusterHealth(memory);
  const { nodes } = health;
  const view = memory.view();
  const records = recordsOf(view.apps);
  const apps = records.readable;
  const now = Date.now();
  const follows = memory.follows();
  const problems = [
    ...consulProblems(node, health),
    ...disputeProblems(view),
    ...nodeProblems(health),
    ...unreachableNodeProblems(apps, health),
    ...deadMasterProblems(apps, health),
    ...findingProblems(nodes),
    ...membershipProblems(records, nodes, health.members),
    ...linkProblems(nodes, now),
    ...runtimeProblems(records, nodes),
    ...splitHostProblems(apps),
    ...siteCertificateProblems(memory, nodes, { now }),
    ...clockProblems(nodes),
    ...volumeProblems(nodes),
    ...replicationProblems(volumeRows(apps, nodes, now), apps, nodes, now),
    ...lostSlaveProblems(apps),
    ...followProblems(apps, follows),
    ...backupProblems(memory.backups(), apps, now),
    ...verificationProblems(memory.backups(), apps, now),
    ...maintenanceNotices(view),
    ...divergedNotices(nodes),
    ...subvolumeNotices(nodes),
    ...safetySnapshotNotices(apps, nodes),
    ...(ifAvailable(() => failoverNotices(memory, apps, now)) ?? []),
    ...missingReleaseNotices(nodes),
    ...followNotices(apps, follows),
  ];
  const times = problemTimes.update(problems).map(({ problem, ...time }) => ({
    ...time,
    text: problemText(problem),
    problem: { ...problem, since: time.since },
  }));
  return {
    nodes,
    details: problems.map((problem) => ({ ...problem, since: problemTimes.since(problem) })),
    ...statusTexts(problems),
    times,
    balanced: apps.flatMap((app) => balancedRows(app, nodes)),
    proofs: verificationRows(memory.backups()).filter(({ app }) =>
      view.apps.some(({ name }) => name === app),
    ),
    owners: Object.fromEntries(apps.flatMap(({ name, record: { owner } }) => (owner ? [[name, owner]] : []))),
  };
}

/** Returns a notice for each app whose maintenance state was written back after Consul lost it. */
function maintenanceNotices({ apps, kept = [], maintenance }: ClusterView): Problem[] {
  return apps
    .filter(({ name }) => kept.includes(name))
    .map(({ name: app }) => {
      const [state, opposite] = maintenance.has(app) ? ['on', 'off'] : ['off', 'on'];
      return statusProblem('maintenance-restored', {
        app,
        message: `Consul lost the last change to the maintenance mode of ${app}, so covey turned it ${state} again.`,
        fix: `To turn it ${opposite}, run \`covey maintenance ${opposite} ${app}\`.`,
      });
    });
}

/**
 * Returns a problem for each role that a record assigns to a node outside the cluster. Consul
 * forgets a node that has been down for three days. An additional node that left on purpose is not
 * reported while Consul still lists it.
 */
function membershipProblems(
  { readable }: AppRecords,
  nodes: readonly NodeStatus[],
  all: readonly Member[],
): Problem[] {
  const members = new Set(nodes.map(({ name }) => name));
  const isForgotten = (node: string) => !all.some(({ name }) => name === node);
  return readable.flatMap(({ name: app, record }) => {
    const { master, slave } = record;
    const roles = [
      { reason: 'master-not-member', nodes: [master], effect: 'is not running: its master' },
      { reason: 'slave-not-member', nodes: slave ? [slave] : [], effect: 'has no replica: its slave' },
      {
        reason: 'node-not-member',
        nodes: additionalNodes(record).filter(isForgotten),
        effect: 'runs on fewer nodes until its next deploy:',
      },
    ] as const;
    return roles.flatMap(({ reason, nodes: assigned, effect }) =>
      assigned
        .filter((node) => !members.has(node))
        .map((node) =>
          statusProblem(reason, {
            app,
            node,
            message: `${app} ${effect} ${node} is no longer a member of the cluster.`,
            fix: `Start ${node}, or see docs/guides/nodes.md, "Remove a lost node".`,
          }),
        ),
    );
  });
}

/** Returns a problem for each node that cannot reach a peer which other nodes can reach. */
function linkProblems(nodes: readonly NodeStatus[], now: number): Problem[] {
  const present = nodes.filter(({ reachable }) => reachable);
  const names = new Set(present.map(({ name }) => name));
  return present.flatMap(({ name, reach = [] }) =>
    reach
      .filter(({ node, reached }) => !reached && names.has(node))
      .map(({ node: target, since }) =>
        statusProblem('peer-link-down', {
          node: name,
          subject: target,
          message: `${name} has been unable to reach the peer of ${target} for ${formatDuration(now - Number(since))}.`,
          fix: `Run \`covey doctor ${name}\`, and check the network and the firewall between the nodes.`,
        }),
      ),
  );
}

/** Returns the problems of records, proxy configurations, containers and services. */
export function runtimeProblems(
  { readable, unreadable }: AppRecords,
  nodes: readonly NodeStatus[],
): Problem[] {
  const reachableNodes = nodes.filter(({ reachable }) => reachable);
  return [
    ...unreadable.map(({ name: app, error }) =>
      statusProblem('record-unreadable', {
        app,
        message: error,
        fix: `Correct the key \`app/${app}\` in Consul.`,
      }),
    ),
    ...quarantineProblems(reachableNodes),
    ...containerProblems(reachableNodes),
    ...readable.flatMap((app) => [...serviceProblems(app, reachableNodes), ...quorumProblems(app, nodes)]),
  ];
}

/** Every node reports the same invalid records and swarm keys, so those are not listed per node. */
function quarantineProblems(nodes: readonly NodeStatus[]): Problem[] {
  const all = nodes.flatMap(({ name: node, quarantines = [] }) =>
    quarantines.map(({ app = '', part = '', error = '' }) => ({ node, name: app, part, error })),
  );
  const keyFix = (key: string) => `Correct the key \`${key}\` in Consul.`;
  const rejected = all
    .filter(({ part }) => part !== 'record' && part !== 'swarm')
    .map(({ node, name, part, error }) =>
      statusProblem('proxy-config-rejected', {
        node,
        message: `The ${part === 'caddy' ? 'Caddy' : 'HAProxy'} configuration of ${name} on ${node} is in quarantine: ${error}`,
        ...(name.startsWith(SWARM_PREFIX)
          ? { subject: name, fix: keyFix(name) }
          : { app: name, subject: part, fix: 'Correct the cause, and deploy again if you changed the app.' }),
      }),
    );
  const swarmErrors = new Map(
    all.flatMap(({ name, part, error }) => (part === 'swarm' ? [[name, error]] : [])),
  );
  const invalid = [...swarmErrors].map(([key, error]) =>
    statusProblem('swarm-key-invalid', {
      subject: key,
      message: `The swarm key ${key} cannot be served: ${error}`,
      fix: keyFix(key),
    }),
  );
  return [...rejected, ...invalid];
}
