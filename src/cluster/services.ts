import { additionalNodes, balancedServicesOn, majorityOf } from '../app/definition/balanced.ts';
import { upstreamsOf } from '../app/entrances/upstreams.ts';
import type { AppRecord } from '../app/record.ts';
import { isServiceStopped, runningServicesOf } from '../app/stopped.ts';
import type { BalancedNode__Output as BalancedNode } from '../generated/covey/v1/BalancedNode.ts';
import type { ContainerStatus } from '../generated/covey/v1/ContainerStatus.ts';
import type { Member } from '../generated/covey/v1/Member.ts';
import type { NodeStatus } from '../generated/covey/v1/NodeStatus.ts';
import type { Quorum__Output as Quorum } from '../generated/covey/v1/Quorum.ts';
import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { appContainersIn, currentReportOf, nodeReportOf } from './node-reports.ts';
import type { ExistingRecord } from './records.ts';
import { type StatusReason, statusProblem } from './status-reasons.ts';
import { recordedAppsIn, type ViewedApp } from './view.ts';

interface ServiceHealth {
  state: 'up' | 'starting' | 'down';
  /** Describes why the service is not up. Undefined if it is up. */
  fault?: string;
  /**
   * True if a container is running, whatever its health, or is restarting, or has completed its
   * task.
   */
  runs: boolean;
}

export interface LocalServiceState {
  app: string;
  service: string;
  runs: boolean;
}

/**
 * Returns whether a container has exited with status 0 and is not meant to run again, like a
 * one-shot migration. Docker marks it as unhealthy if it has a healthcheck.
 */
const isContainerCompleted = ({ state, down, stopped }: ContainerStatus): boolean =>
  state === 'exited' && down !== true && stopped !== true;

/**
 * Adds to a node's report of a container why it is not running: it has completed its task, or its
 * service is recorded as stopped. Neither its exit status nor its last health is a fault then.
 */
export function withExitReason(container: ContainerStatus, record: AppRecord | undefined): ContainerStatus {
  const { service = '', state = '', oneOff } = container;
  const isIdle = ['created', 'exited'].includes(state) && !oneOff;
  if (record && isIdle && isServiceStopped(record, service))
    return { ...container, stopped: true, down: false, completed: false, health: '', complaint: '' };
  return { ...container, completed: isContainerCompleted(container) };
}

/** Returns whether a container is a problem, regardless of the other containers of its service. */
function isFailing(container: ContainerStatus): boolean {
  const { state, health } = container;
  return (
    state === 'restarting' || state === 'dead' || (health === 'unhealthy' && !isContainerCompleted(container))
  );
}

/** Whether the node reports a crash loop of the container's service. It looks healthy between its crashes. */
const isCrashing = ({ findings = [] }: NodeStatus, { app, service }: ContainerStatus): boolean =>
  findings.some((each) => each.reason === 'crash-loop' && each.app === app && each.subject === service);

/**
 * Returns whether the master's last report has no running container of the app, although no stop is
 * recorded. With a stop, the remaining services may all be finished tasks.
 */
export function isDownOnMaster({ name, record }: ExistingRecord, nodes: readonly NodeStatus[]): boolean {
  const containers = nodeReportOf(nodes, record.master)?.containers;
  return !record.stopped && !containersOf(name, containers).some(({ state }) => state === 'running');
}

/** Returns whether a reachable node reports a failed service or container of the app. */
export function hasServiceFaults(app: ExistingRecord, nodes: readonly NodeStatus[]): boolean {
  const appNodes = [app.record.master, ...additionalNodes(app.record)];
  const reachableNodes = appNodes.flatMap((node) => currentReportOf(nodes, node) ?? []);
  return (
    serviceProblems(app, reachableNodes).length > 0 ||
    reachableNodes.some((node) =>
      containersOf(app.name, node.containers).some((each) => isFailing(each) || isCrashing(node, each)),
    )
  );
}

export function localServiceStates(
  node: string,
  apps: readonly ViewedApp[],
  containers: readonly ContainerStatus[],
): LocalServiceState[] {
  return recordedAppsIn({ apps }).flatMap(({ name, record }) => {
    const services = servicesExpectedOn(node, record);
    if (services.length === 0) return [];
    const appContainers = containersOf(name, containers);
    return services.map((service) => ({
      app: name,
      service,
      runs: serviceHealth(record, service, appContainers).runs,
    }));
  });
}

/** Returns a problem for each container that is restarting, dead or unhealthy, except in a reported crash loop. */
export function containerProblems(nodes: readonly NodeStatus[]): Problem[] {
  return nodes.flatMap((report) => {
    const { name: node, containers = [] } = report;
    return containers
      .filter((each) => isFailing(each) && !isCrashing(report, each))
      .map(({ app, name, state, health }) =>
        statusProblem('container-failing', {
          app,
          node,
          subject: name,
          message: `Container ${name} of ${app} on ${node} is ${state === 'running' ? health : state}.`,
          fix: `Run \`covey logs ${app} --node ${node}\` to find the cause.`,
        }),
      );
  });
}

/** Returns the problems of an app's services, except those that `containerProblems` covers. */
export function serviceProblems(app: ExistingRecord, nodes: readonly NodeStatus[]): Problem[] {
  const { name, record } = app;
  return [record.master, ...additionalNodes(record)].flatMap((node) => {
    const status = nodeReportOf(nodes, node);
    if (status?.reachable !== true) return [];
    const appContainers = containersOf(name, status.containers);
    const fix = `Run \`covey logs ${name} --node ${node}\` to find the cause, then deploy the app again.`;
    const waitingFix = `It starts as soon as the services in its \`depends_on\` are ready. Run \`covey logs ${name} --node ${node}\` to check them.`;
    const fields = { app: name, node, fix };
    if (node === record.master && isDownOnMaster(app, nodes))
      return statusProblem('app-not-running', {
        ...fields,
        message: `${name} is not running on its master ${node}.`,
      });
    return servicesExpectedOn(node, record).flatMap((service) => {
      const containers = appContainers.filter((each) => each.service === service);
      if (serviceHealth(record, service, appContainers).state !== 'down' || containers.some(isFailing))
        return [];
      const cause = containers[0]
        ? `its container's state is "${containers[0].state}"`
        : 'it has no container';
      return statusProblem('service-down', {
        ...fields,
        ...(containers[0]?.state === 'created' && node === record.master && { fix: waitingFix }),
        subject: service,
        message: `Service ${service} of ${name} is down on ${node}: ${cause}.`,
      });
    });
  });
}

/**
 * Counts the healthy members of each quorum service that is not stopped.
 * @param rows the result of `balancedRows`
 */
export function quorumRows({ record }: ExistingRecord, rows: readonly BalancedNode[]): Quorum[] {
  return runningServicesOf(record, record.balanced?.quorum ?? []).map((service) => ({
    service,
    members: rows.length,
    needed: majorityOf(rows.length),
    well: rows.filter((row) => rolesOn(row, service).length > 0).length,
  }));
}

const rolesOn = ({ members }: BalancedNode, service: string) =>
  members.filter((each) => each.service === service).map(({ role }) => role);

/**
 * Returns whether a quorum service has too few healthy members. Its members may then be waiting for
 * each other.
 */
export const lacksQuorum = (app: ExistingRecord, nodes: readonly NodeStatus[] | undefined): boolean =>
  quorumRows(app, balancedRows(app, nodes)).some(({ well, needed }) => well < needed);

/**
 * Checks that every quorum service can afford to lose its member on the master.
 * @throws CoveyError `refused`
 */
export function assertQuorumWithoutMaster(
  app: ExistingRecord,
  nodes: readonly NodeStatus[] | undefined,
): void {
  const rows = balancedRows(app, nodes);
  const [master] = rows;
  const atRisk = quorumRows(app, rows).find(
    ({ service, well, needed }) => well <= needed && master && rolesOn(master, service).length > 0,
  );
  if (atRisk === undefined) return;
  throw new CoveyError(
    'refused',
    `The operation would stop the member of ${atRisk.service} on ${app.record.master}, and only ${atRisk.well} of ${atRisk.members} members are healthy.`,
    { hint: `Run \`covey app show ${app.name}\` to find the unhealthy member, and repair it first.` },
  );
}

/** Returns the problems of the app's quorum services: too few healthy members, or no leader. */
export function quorumProblems(app: ExistingRecord, nodes: readonly NodeStatus[]): Problem[] {
  const { name } = app;
  const rows = balancedRows(app, nodes);
  return quorumRows(app, rows).flatMap(({ service, members, well, needed }) => {
    const fix = `Run \`covey app show ${name}\` to see the state of each member.`;
    const problem = (reason: StatusReason, message: string) =>
      statusProblem(reason, {
        app: name,
        subject: service,
        message: `Service ${service} of ${name} ${message}`,
        fix,
      });
    const missing = rows.filter((row) => rolesOn(row, service).length === 0).map(({ node }) => node);
    const unhealthy = missing.length > 0 ? ` (unhealthy: ${missing.join(', ')})` : '';
    const count = `has ${well} of ${members} healthy members${unhealthy}.`;
    if (well < needed) return [problem('quorum-lost', `${count} It needs ${needed} to accept writes.`)];
    const hasLeader = rows.some((row) => rolesOn(row, service).includes('leader'));
    return [
      ...(hasLeader ? [] : [problem('quorum-no-leader', 'has no leader.')]),
      ...(well === needed
        ? [problem('quorum-at-risk', `${count} If one more fails, it stops accepting writes.`)]
        : []),
    ];
  });
}

/** Returns the app's containers, without one-off containers that a user has started manually. */
const containersOf = (app: string, containers: readonly ContainerStatus[] = []): readonly ContainerStatus[] =>
  appContainersIn(containers, app).filter(({ oneOff }) => oneOff !== true);

/**
 * Returns the health of a service, which is that of its healthiest container, because an old
 * container may still exist next to the new one.
 * @param containers the app's containers on the node
 */
function serviceHealth(
  record: AppRecord,
  service: string,
  containers: readonly ContainerStatus[],
): ServiceHealth {
  const serviceContainers = containers.filter((container) => container.service === service);
  const running = serviceContainers.filter(({ state }) => state === 'running');
  if (running.some(({ health }) => !health || health === 'healthy')) return { state: 'up', runs: true };
  const complaint = running.find((each) => each.complaint)?.complaint;
  const detail = complaint === undefined ? '' : `: ${complaint}`;
  if (running.some(({ health }) => health === 'starting'))
    return { state: 'starting', fault: `${service} is starting${detail}`, runs: true };
  if (running.length > 0) return { state: 'down', fault: `${service} is unhealthy${detail}`, runs: true };
  const isDone = serviceContainers.some(isContainerCompleted);
  if (isDone && !receivesRequests(record, service)) return { state: 'up', runs: true };
  // Docker still reports a health for an exited container, but it is meaningless.
  const containerState = serviceContainers[0]?.state;
  const fault =
    containerState === undefined ? `${service} is not running` : `${service} is ${containerState}`;
  return { state: 'down', fault, runs: serviceContainers.some(({ state }) => state === 'restarting') };
}

/**
 * Returns the app's services that belong on the node, without those that have no container or are stopped.
 */
function servicesExpectedOn(node: string, record: AppRecord): readonly string[] {
  return node === record.master
    ? runningServicesOf(record)
    : runningServicesOf(record, balancedServicesOn(node, record));
}

/** Returns whether sites send requests to the service, in which case it is not a one-shot task. */
export function receivesRequests(record: AppRecord, service: string): boolean {
  if (record.balanced?.services.includes(service)) return true;
  return upstreamsOf(record, [service]).length > 0;
}

/**
 * Returns the state of an app's balanced services on each of its nodes, according to the nodes'
 * reports. The first row is the master's. Returns no rows if the app runs only on its master.
 * @param nodes undefined if no node has reported yet
 */
export function balancedRows(app: ExistingRecord, nodes: readonly NodeStatus[] | undefined): BalancedNode[] {
  const { name, record } = app;
  const additional = additionalNodes(record);
  if (additional.length === 0) return [];
  return [record.master, ...additional].map((node) => {
    const services = record.balanced?.services ?? [];
    const row = { app: name, node, services, members: [] };
    const status = nodes && nodeReportOf(nodes, node);
    // An unreachable member is still in `nodes`, so a node that is missing from it has left.
    if (nodes !== undefined && status === undefined) return { ...row, state: 'left', faults: [] };
    if (status?.reachable !== true) return { ...row, state: 'unknown', faults: [] };
    const expected = runningServicesOf(record, services);
    if (expected.length === 0) return { ...row, state: 'stopped', faults: [] };
    const appContainers = containersOf(name, status.containers);
    const healths = expected.map((service) => serviceHealth(record, service, appContainers));
    const states = healths.map(({ state }) => state);
    const state = (['down', 'starting'] as const).find((each) => states.includes(each)) ?? 'up';
    const members = appContainers.flatMap(({ member, ...each }) =>
      member && each.state === 'running' && each.health === 'healthy' ? [toMemberMessage(member)] : [],
    );
    return { ...row, state, members, faults: healths.flatMap(({ fault }) => fault ?? []) };
  });
}

const toMemberMessage = ({ service = '', role = '', lagBytes = 0 }: Member) => ({
  service,
  role,
  lagBytes: Number(lagBytes),
});
