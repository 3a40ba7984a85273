import { additionalNodes } from '../../app/definition/balanced.ts';
import { SWARM_PREFIX } from '../../app/keys.ts';
import { findSharedHosts, isSplit } from '../../app/shared-hosts.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { type AppRecords, type ExistingRecord, recordsOf } from '../../cluster/records.ts';
import { balancedRows, containerProblems, quorumProblems, serviceProblems } from '../../cluster/services.ts';
import { isStatusReason, STATUS_REASONS, statusProblem } from '../../cluster/status-reasons.ts';
import { appIn } from '../../cluster/view.ts';
import type { Kv } from '../../consul/kv.ts';
import type { Member } from '../../consul/members.ts';
import type { BackupProof } from '../../generated/covey/v1/BackupProof.ts';
import type { Finding } from '../../generated/covey/v1/Finding.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { StatusReply } from '../../generated/covey/v1/StatusReply.ts';
import { formatDuration } from '../../lib/durations.ts';
import { ignoreCode } from '../../lib/errors.ts';
import { type Problem, problemText, statusTexts } from '../../lib/problem.ts';
import { poll } from '../../lib/retry.ts';
import type { RpcHandlers } from '../../rpc/handler.ts';
import { type FailoverTestStates, failoverTestRows } from '../failover/index.ts';
import type { ProblemSource } from '../feature.ts';
import { simulateNodeLoss, type TrafficSource } from './node-loss.ts';
import {
  clusterHealth,
  consulProblems,
  deadMasterProblems,
  nodeProblems,
  unreachableNodeProblems,
} from './outages.ts';
import { withoutExpectedProblems } from './planned-operations.ts';
import type { ProblemTimes } from './problem-times.ts';
import { protectionProblems } from './protection-problems.ts';
import { type RecoveryFixDeps, withRecoveryFixes } from './recovery-fixes.ts';
import { assessApps, type RiskDeps } from './risks.ts';

const POLL_INTERVAL_MS = 30_000;

interface StatusDeps extends Pick<ClusterContext, 'node'>, RiskDeps, RecoveryFixDeps {
  kv: Pick<Kv, 'get'>;
  trafficSources: () => readonly TrafficSource[];
  problemTimes: ProblemTimes;
  /** Returns the problem sources of the other features. */
  sources: () => readonly ProblemSource[];
  /** Returns the result of each app's last backup verification. */
  verifications: () => BackupProof[];
  failoverTests: () => FailoverTestStates;
  /** Returns the time of an app's newest backup, if it has one. */
  backedUpAt: (app: string) => number | undefined;
}

export function statusHandler(deps: StatusDeps): RpcHandlers['Cluster']['Status'] {
  return ({ ifLost }, { signal }) => statusReply(deps, signal, ifLost);
}

/** Keeps the times of problems up to date while no client calls Status, until the signal aborts. */
export async function pollProblems(deps: StatusDeps, signal: AbortSignal): Promise<void> {
  const update = () => statusReply(deps, signal).catch(ignoreCode('unavailable'));
  await poll(update, { intervalMs: POLL_INTERVAL_MS, waitsFirst: true }, signal);
}

const REASON_ORDER = Object.keys(STATUS_REASONS);

const positionOf = ([first]: readonly Problem[]): number => REASON_ORDER.indexOf(first?.reason ?? '');

async function statusReply(deps: StatusDeps, signal: AbortSignal, lostNode = ''): Promise<StatusReply> {
  const { node, memory, problemTimes, sources, verifications } = deps;
  const health = clusterHealth(memory);
  const { nodes } = health;
  const view = memory.view();
  const records = recordsOf(view.apps);
  const apps = records.readable;
  const now = Date.now();
  const assessed = assessApps(deps, apps, health, now);
  const found = [
    consulProblems(node, health),
    [
      ...nodeProblems(health),
      ...unreachableNodeProblems(apps, health),
      ...deadMasterProblems(apps, health),
      ...findingProblems(nodes),
      ...membershipProblems(records, nodes, health.members),
      ...linkProblems(nodes, now),
      ...runtimeProblems(records, nodes),
      ...splitHostProblems(apps),
    ],
    ...Map.groupBy(protectionProblems(assessed, health, now), ({ reason }) => reason).values(),
    ...sources().flatMap((source) => source({ memory, view, apps, nodes, now })),
  ]
    .toSorted((a, b) => positionOf(a) - positionOf(b))
    .flat();
  const problems = await withoutExpectedProblems(withRecoveryFixes(found, apps, deps), deps, nodes, signal);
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
    risks: assessed.map(({ risk }) => risk),
    ...(lostNode && { ifLost: simulateNodeLoss(lostNode, assessed, health, deps.trafficSources()) }),
    balanced: apps.flatMap((app) => balancedRows(app, nodes)),
    proofs: verifications().filter(({ app = '' }) => appIn(view, app)),
    failoverTests: failoverTestRows(deps.failoverTests(), apps),
    backedUpAt: Object.fromEntries(
      apps.map(({ name }) => [name, deps.backedUpAt(name)]).filter(([, at]) => at),
    ),
    owners: Object.fromEntries(apps.flatMap(({ name, record: { owner } }) => (owner ? [[name, owner]] : []))),
  };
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
      { reason: 'slave-not-member', nodes: slave ? [slave] : [], effect: 'is not replicated: its replica' },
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
            fix:
              node === master && slave && members.has(slave)
                ? `Start ${node}, or make sure that it is off and fail over with \`covey failover now ${app}\`.`
                : `Start ${node}, or see docs/guides/remove-node.md, "Remove a lost node".`,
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
          fix: `Run \`covey node doctor ${name}\`, and check the network and the firewall between the nodes.`,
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

/** Returns a problem for each app that shares a host with an app on another node. */
export function splitHostProblems(apps: readonly Pick<ExistingRecord, 'name' | 'record'>[]): Problem[] {
  return findSharedHosts(apps).flatMap(([host, sharing]) =>
    sharing.flatMap((app) => {
      const others = sharing.filter((each) => isSplit(host, app, each));
      const [other] = others;
      if (other === undefined) return [];
      const { master } = app.record;
      const otherNodes = [...new Set(others.map(({ record }) => record.master))].join(', ');
      return statusProblem('host-split', {
        app: app.name,
        node: master,
        subject: host,
        message:
          `The host ${host} is split between nodes: ${app.name} runs on ${master}, and other apps run on ` +
          `${otherNodes}. Only the apps of one node are reachable at that host.`,
        fix: `Move all apps of ${host} to one node, for example with \`covey move ${app.name} --to ${other.record.master} --same-commit\`.`,
      });
    }),
  );
}

/** Returns a problem for each failed periodic check of a node, and a notice for each warning. */
export function findingProblems(nodes: readonly NodeStatus[]): Problem[] {
  return nodes.flatMap(({ name = '', reachable, findings = [] }) =>
    (reachable ? findings : [])
      .filter(({ state }) => state === 'error' || state === 'warning')
      .map((finding) => (finding.app ? appProblem(name, finding) : nodeProblem(name, finding))),
  );
}

const genericReason = ({ state }: Finding) => (state === 'error' ? 'check-failed' : 'check-warning');

function nodeProblem(node: string, finding: Finding): Problem {
  const { check, state, found } = finding;
  return statusProblem(genericReason(finding), {
    node,
    subject: check,
    message: `The check "${check}" ${state === 'error' ? 'failed' : 'has a warning'} on ${node}: ${found}`,
    fix: `Run \`covey node doctor ${node}\` to see how to fix it.`,
  });
}

function appProblem(node: string, finding: Finding): Problem {
  const { app = '', check, subject, reason = '', found, hint = '' } = finding;
  // A newer peer may send a reason that this version does not have.
  return statusProblem(isStatusReason(reason) ? reason : genericReason(finding), {
    node,
    // A swarm key can bind addresses too, but it is not an app.
    ...(app.startsWith(SWARM_PREFIX) ? { subject: `${app} ${subject}` } : { app, subject: subject || check }),
    message: `On ${node}, ${found}`,
    fix: `${hint.charAt(0).toUpperCase()}${hint.slice(1)}`,
  });
}
