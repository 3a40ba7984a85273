import { additionalNodes, majorityOf } from '../../app/definition/balanced.ts';
import { isAppStopped } from '../../app/stopped.ts';
import { deployCommandOf } from '../../app/suggested-commands.ts';
import { ifAvailable, type Memory } from '../../cluster/memory.ts';
import { currentReportOf, memberStateOf, nodeReportOf, nodesReaching } from '../../cluster/node-reports.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { balancedRows, hasServiceFaults, isDownOnMaster } from '../../cluster/services.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { Member } from '../../consul/members.ts';
import { MAX_VOTERS } from '../../consul/raft.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';

/** One consistent reading of the nodes and of Consul, as this peer sees them. */
export interface ClusterHealth {
  nodes: NodeStatus[];
  members: readonly Member[];
  /** Consul has not listed the members yet, so their states and votes are guesses. */
  isGuessed?: boolean;
  isConsulReachable: boolean;
  /** Undefined if the local agent cannot be queried. */
  hasLeader: boolean | undefined;
}

export type AppHealthState = 'live' | 'degraded' | 'down' | 'stopped' | 'unknown';

/** Errors: those of `Memory.nodes`. */
export function clusterHealth(memory: Memory): ClusterHealth {
  const nodes = memory.nodes();
  const lastKnown = () =>
    nodes.map(({ name = '', reachable }): Member => {
      const address = memory.view().members.find((member) => member.name === name)?.address ?? '';
      return { name, address, state: reachable ? 'alive' : 'failed', server: true };
    });
  const members = ifAvailable(() => memory.members());
  return {
    nodes,
    members: members ?? lastKnown(),
    isGuessed: members === undefined,
    isConsulReachable: memory.isConsulReachable(),
    hasLeader: memory.consulHasLeader(),
  };
}

const isReachable = ({ nodes }: ClusterHealth, node: string): boolean =>
  currentReportOf(nodes, node) !== undefined;

const isAlive = ({ members }: ClusterHealth, node: string): boolean =>
  memberStateOf(members, node) === 'alive';

/** A node whose peer or Consul agent still responds may well be running its apps. */
function isDead(health: ClusterHealth, node: string): boolean {
  if (!health.isConsulReachable || isAlive(health, node) || isReachable(health, node)) return false;
  return nodesReaching(health.nodes, node).length === 0;
}

/** Returns the problem of the local Consul agent or of the Consul cluster, if there is one. */
export function consulProblems(node: string, health: ClusterHealth): Problem[] {
  const { members, isConsulReachable, hasLeader } = health;
  if (hasLeader !== false) {
    if (isConsulReachable) return [];
    const message = `Consul is unreachable from ${node}. The members and records shown may be out of date.`;
    const fix = `Run \`covey node doctor ${node}\` to check its Consul agent.`;
    return [statusProblem('consul-unreachable', { node, message, fix })];
  }
  const servers = members.filter(({ server, state }) => server && state !== 'left').map(({ name }) => name);
  const isUp = isConsulReachable ? isAlive : isReachable;
  const down = servers.filter((name) => name !== node && !isUp(health, name));
  const [up, needed] = [servers.length - down.length, majorityOf(servers.length)];
  const hasCounts = !health.isGuessed || servers.length <= MAX_VOTERS;
  if (up < needed && down.length > 0)
    return [
      statusProblem('consul-no-majority', {
        message:
          `Consul has no majority${hasCounts ? `: ${up} of ${servers.length} servers up, ${needed} needed` : ''}. ` +
          'Deploys, moves and failovers are not possible.',
        fix: `Start ${down.join(', ')}. If you cannot, run \`covey cluster recover\` to recover the cluster and its apps.`,
      }),
    ];
  return [
    statusProblem('consul-no-leader', {
      message: `Consul has no leader${hasCounts ? `, although ${up} of ${servers.length} servers are up` : ''}.`,
      fix:
        'If this lasts, check port 8300 between the nodes and run ' +
        '`docker exec covey-consul consul operator raft list-peers -stale`.',
    }),
  ];
}

/** Returns a problem for each node that has no current report. */
export function nodeProblems(health: ClusterHealth): Problem[] {
  return health.nodes.flatMap(({ name: node = '', error, fault }) => {
    if (!error) return [];
    const reason = isDead(health, node) ? 'node-down' : fault ? 'node-broken' : 'peer-unreachable';
    return statusProblem(reason, { node, message: error, fix: unreachableFix(health, node) });
  });
}

function unreachableFix(health: ClusterHealth, node: string): string {
  if (isDead(health, node)) return `Start ${node}, or check its network connection.`;
  const fault = nodeReportOf(health.nodes, node)?.fault;
  if (fault === 'docker') return `Run \`systemctl restart docker\` on ${node}.`;
  if (fault === 'store') return `Run \`dmesg | grep -i btrfs\` on ${node}, repair the cause, and reboot it.`;
  return `If this lasts, check that the containers covey-peer and covey-consul are running on ${node}.`;
}

export function appHealthState(app: ExistingRecord, health: ClusterHealth): AppHealthState {
  if (isAppStopped(app.record)) return 'stopped';
  const { master } = app.record;
  const runsElsewhere = balancedRows(app, health.nodes).some(
    ({ node, state }) => node !== master && state === 'up',
  );
  const withoutMaster = runsElsewhere ? 'degraded' : 'down';
  if (isDead(health, master)) return withoutMaster;
  if (!isReachable(health, master)) return runsElsewhere ? 'degraded' : 'unknown';
  if (isDownOnMaster(app, health.nodes)) return withoutMaster;
  const hasUnreachableNode = additionalNodes(app.record).some(
    (node) => health.nodes.some(({ name }) => name === node) && !isReachable(health, node),
  );
  return hasUnreachableNode || hasServiceFaults(app, health.nodes) ? 'degraded' : 'live';
}

/** Returns a problem for each app whose master is dead, with the way to bring the app back. */
export function deadMasterProblems(apps: readonly ExistingRecord[], health: ClusterHealth): Problem[] {
  return apps
    .filter(({ record }) => isDead(health, record.master))
    .map((app) => {
      const { master } = app.record;
      // Without a majority, this node may be the one that is cut off.
      const caveat = health.hasLeader === false ? ' or cut off from this node' : '';
      const state = isAppStopped(app.record)
        ? 'stopped and cannot be started'
        : `${appHealthState(app, health)}${caveat}`;
      return statusProblem('master-down', {
        app: app.name,
        node: master,
        message: `${app.name} is ${state}: its master ${master} is not alive.`,
        fix: recoveryFix(app, health),
      });
    });
}

function recoveryFix(app: ExistingRecord, health: ClusterHealth): string {
  const { master, slave } = app.record;
  if (slave === null) return `Start ${master}. A failover is not possible without a replica.`;
  if (!isAlive(health, slave))
    return `Start ${master}. A failover is not possible, because the replica ${slave} is not alive either.`;
  if (health.hasLeader === false)
    return `Start ${master}. If Consul has lost its majority for good, \`covey cluster recover\` starts the app on ${slave}.`;
  return `Start ${master}, or make sure that it is off and fail over with \`covey failover now ${app.name}\`.`;
}

/** Returns the fix for an app whose replica covey does not maintain. */
export function lostSlaveFix(app: ExistingRecord): string {
  const { master, settings } = app.record;
  if (settings?.source)
    return (
      `The next \`covey up\` chooses a replica. To add one now, run \`${moveCommand(app, master)} --replica NODE\`. ` +
      `To continue without one, run \`${moveCommand(app, master)} --no-replica\`.`
    );
  const deploy = `${deployCommandOf(app.record)} --same-commit`;
  return (
    `Add a replica with \`${deploy} --replica NODE\`. ` +
    `To continue without one, run \`${deploy} --master ${master}\`.`
  );
}

/** An older peer that gives the app a slave leaves `slave_lost` as it is. */
export const hasLostSlave = (record: ExistingRecord['record']): boolean =>
  record.slave === null && record.slave_lost === true;

/** Unlike `deployCommandOf`, this also suits an app whose repository and branch only identify it. */
export const moveCommand = ({ name }: Pick<ExistingRecord, 'name'>, to: string): string =>
  `covey move ${shellQuote(name)} --to ${to}`;

/**
 * Returns a problem for each app whose master or slave is unreachable. A tenant sees only the
 * problems of their apps, so the node's own problem is not enough.
 */
export function unreachableNodeProblems(apps: readonly ExistingRecord[], health: ClusterHealth): Problem[] {
  return health.nodes.flatMap(({ name: node = '', reachable }) => {
    if (reachable) return [];
    const isNodeDead = isDead(health, node);
    return apps
      .filter(({ record }) => (record.master === node ? !isNodeDead : record.slave === node))
      .map((app) => unreachableNodeProblem(app, node, health));
  });
}

/** Describes the effect on an app of one of its nodes being unreachable. */
export function unreachableNodeProblem(
  { name: app, record }: ExistingRecord,
  node: string,
  health: ClusterHealth,
): Problem {
  const fields = { app, node, fix: unreachableFix(health, node) };
  if (node === record.master)
    return statusProblem('master-unreachable', {
      ...fields,
      message: `The state of ${app} is unknown: there is no current report from the master ${node}.`,
    });
  if (node === record.slave)
    return statusProblem('slave-unreachable', {
      ...fields,
      message: `No failover is possible for ${app}: the replica ${node} is unreachable.`,
    });
  return statusProblem('app-node-unreachable', {
    ...fields,
    message: `The state of ${app} on ${node} is unknown: there is no current report from that node.`,
  });
}
