import { furtherNodes, majorityOf, servicesOn } from '../../app/definition/balanced.ts';
import { upstreamsOf } from '../../app/definition/sites.ts';
import type { AppRecord } from '../../app/record.ts';
import type { Existing } from '../../cluster/records.ts';
import { recordedIn, type ViewedApp } from '../../cluster/view.ts';
import type { BalancedNode__Output as BalancedNode } from '../../generated/covey/v1/BalancedNode.ts';
import type { ContainerStatus } from '../../generated/covey/v1/ContainerStatus.ts';
import type { Member } from '../../generated/covey/v1/Member.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { Quorum__Output as Quorum } from '../../generated/covey/v1/Quorum.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { type StatusReason, statusProblem } from './reasons.ts';

interface Soundness {
  state: 'up' | 'starting' | 'down';
  /** What is wrong with it; undefined: nothing is. */
  fault?: string;
  /** Something of it runs, in whatever health, or is between two starts; or its work is done. */
  runs: boolean;
}

export interface ServiceHere {
  app: string;
  service: string;
  runs: boolean;
}

/**
 * Returns whether a container has exited with status 0 and is not meant to run again, like a
 * one-shot migration. Docker marks it as unhealthy if it has a healthcheck.
 */
export const isCompleted = ({ state, down }: ContainerStatus): boolean => state === 'exited' && down !== true;

/** Whether a container is a problem by itself, whatever it is part of. */
function isUnwell(container: ContainerStatus): boolean {
  const { state, health } = container;
  return state === 'restarting' || state === 'dead' || (health === 'unhealthy' && !isCompleted(container));
}

/** Returns whether the master's last report has a running container of the app. */
export function runsOnMaster({ name, record }: Existing, nodes: readonly NodeStatus[]): boolean {
  const containers = nodes.find((node) => node.name === record.master)?.containers;
  return containersOf(name, containers).some(({ state }) => state === 'running');
}

/** Returns whether a reachable node reports a failed service or container of the app. */
export function hasFaults(app: Existing, nodes: readonly NodeStatus[]): boolean {
  const runners = [app.record.master, ...furtherNodes(app.record)];
  const reached = nodes.filter(({ name = '', reachable }) => reachable && runners.includes(name));
  return (
    serviceProblems(app, reached).length > 0 ||
    reached.some(({ containers }) => containersOf(app.name, containers).some(isUnwell))
  );
}

export function servicesHere(
  node: string,
  apps: readonly ViewedApp[],
  containers: readonly ContainerStatus[],
): ServiceHere[] {
  return recordedIn({ apps }).flatMap(({ name, record }) => {
    const services = wantedOn(node, record);
    if (services.length === 0) return [];
    const its = containersOf(name, containers);
    return services.map((service) => ({ app: name, service, runs: soundness(record, service, its).runs }));
  });
}

/** Returns a problem for each container that is restarting, dead or unhealthy. */
export function containerProblems(nodes: readonly NodeStatus[]): Problem[] {
  return nodes.flatMap(({ name: node, containers = [] }) =>
    containers.filter(isUnwell).map(({ app, name, state, health }) =>
      statusProblem('container-failing', {
        app,
        node,
        subject: name,
        message: `Container ${name} of ${app} on ${node} is ${state === 'running' ? health : state}.`,
        fix: `Run \`covey logs ${app} --node ${node}\` to find the cause.`,
      }),
    ),
  );
}

/** Returns the problems of an app's services, except those that `containerProblems` covers. */
export function serviceProblems(app: Existing, nodes: readonly NodeStatus[]): Problem[] {
  const { name, record } = app;
  return [record.master, ...furtherNodes(record)].flatMap((node) => {
    const status = nodes.find((each) => each.name === node);
    if (status?.reachable !== true) return [];
    const its = containersOf(name, status.containers);
    const fix = `Run \`covey logs ${name} --node ${node}\` to find the cause, then deploy the app again.`;
    const fields = { app: name, node, fix };
    if (node === record.master && !runsOnMaster(app, nodes))
      return statusProblem('app-not-running', {
        ...fields,
        message: `${name} is not running on its master ${node}.`,
      });
    return wantedOn(node, record).flatMap((service) => {
      const containers = its.filter((each) => each.service === service);
      if (soundness(record, service, its).state !== 'down' || containers.some(isUnwell)) return [];
      const cause = containers[0]
        ? `its container's state is "${containers[0].state}"`
        : 'it has no container';
      return statusProblem('service-down', {
        ...fields,
        subject: service,
        message: `Service ${service} of ${name} is down on ${node}: ${cause}.`,
      });
    });
  });
}

/**
 * How many members are well of services that decide by majority.
 * @param rows those of `balancedRows`
 */
export function quorumOf({ record }: Existing, rows: readonly BalancedNode[]): Quorum[] {
  return (record.balanced?.quorum ?? []).map((service) => ({
    service,
    members: rows.length,
    needed: majorityOf(rows.length),
    well: rows.filter((row) => rolesOn(row, service).length > 0).length,
  }));
}

const rolesOn = ({ members }: BalancedNode, service: string) =>
  members.filter((each) => each.service === service).map(({ role }) => role);

/** Whether too few members of a service are well: they may be waiting for each other. */
export const lacksMembers = (app: Existing, nodes: readonly NodeStatus[] | undefined): boolean =>
  quorumOf(app, balancedRows(app, nodes)).some(({ well, needed }) => well < needed);

/** @throws CoveyError `refused` where the master has a member that can't be spared */
export function assertMasterSpared(app: Existing, nodes: readonly NodeStatus[] | undefined): void {
  const rows = balancedRows(app, nodes);
  const [master] = rows;
  const short = quorumOf(app, rows).find(
    ({ service, well, needed }) => well <= needed && master && rolesOn(master, service).length > 0,
  );
  if (short === undefined) return;
  throw new CoveyError(
    'refused',
    `The operation would stop the member of ${short.service} on ${app.record.master}, and only ${short.well} of ${short.members} members are healthy.`,
    { hint: `Run \`covey app ${app.name}\` to find the unhealthy member, and repair it first.` },
  );
}

/** Returns the problems of the app's quorum services: too few healthy members, or no leader. */
export function quorumProblems(app: Existing, nodes: readonly NodeStatus[]): Problem[] {
  const { name } = app;
  const rows = balancedRows(app, nodes);
  return quorumOf(app, rows).flatMap(({ service, members, well, needed }) => {
    const fix = `Run \`covey app ${name}\` to see the state of each member.`;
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
    const leads = rows.some((row) => rolesOn(row, service).includes('leader'));
    return [
      ...(leads ? [] : [problem('quorum-no-leader', 'has no leader.')]),
      ...(well === needed
        ? [problem('quorum-at-risk', `${count} If one more fails, it stops accepting writes.`)]
        : []),
    ];
  });
}

/** Without tasks that somebody runs by hand beside the app. */
const containersOf = (app: string, containers: readonly ContainerStatus[] = []): readonly ContainerStatus[] =>
  containers.filter((container) => container.app === app && container.oneOff !== true);

/**
 * A service is as the best of its containers is: an old one may still be there beside the new one.
 * @param containers those of the app on the node
 */
function soundness(record: AppRecord, service: string, containers: readonly ContainerStatus[]): Soundness {
  const its = containers.filter((container) => container.service === service);
  const running = its.filter(({ state }) => state === 'running');
  if (running.some(({ health }) => !health || health === 'healthy')) return { state: 'up', runs: true };
  const complaint = running.find((each) => each.complaint)?.complaint;
  const why = complaint === undefined ? '' : `: ${complaint}`;
  if (running.some(({ health }) => health === 'starting'))
    return { state: 'starting', fault: `${service} is starting${why}`, runs: true };
  if (running.length > 0) return { state: 'down', fault: `${service} is unhealthy${why}`, runs: true };
  const isDone = its.some(isCompleted);
  if (isDone && !isAsked(record, service)) return { state: 'up', runs: true };
  // Of one that has ended Docker still tells a health, which says nothing.
  const how = its[0]?.state;
  const fault = how === undefined ? `${service} is not running` : `${service} is ${how}`;
  return { state: 'down', fault, runs: its.some(({ state }) => state === 'restarting') };
}

/** The services of the app that belong on the node, but those without a container. */
function wantedOn(node: string, record: AppRecord): readonly string[] {
  return node === record.master ? Object.keys(record.ct) : servicesOn(node, record);
}

/** Whether sites send requests to the service, so that it is no task. */
function isAsked(record: AppRecord, service: string): boolean {
  if (record.balanced?.services.includes(service)) return true;
  return upstreamsOf(record).some(({ container }) => container === record.ct[service]);
}

/**
 * How the services of an app are on each of the nodes that run them, by what these tell; none where
 * its master alone runs it.
 * @param nodes undefined: nothing was heard of anybody yet
 */
export function balancedRows(app: Existing, nodes: readonly NodeStatus[] | undefined): BalancedNode[] {
  const { name, record } = app;
  const further = furtherNodes(record);
  if (further.length === 0) return [];
  return [record.master, ...further].map((node) => {
    const services = record.balanced?.services ?? [];
    const about = { app: name, node, services, members: [] };
    const status = nodes?.find((each) => each.name === node);
    // Whoever is a member and does not answer is in the list all the same.
    if (nodes !== undefined && status === undefined) return { ...about, state: 'left', faults: [] };
    if (status?.reachable !== true) return { ...about, state: 'unknown', faults: [] };
    const its = containersOf(name, status.containers);
    const found = services.map((service) => soundness(record, service, its));
    const states = found.map(({ state }) => state);
    const state = (['down', 'starting'] as const).find((each) => states.includes(each)) ?? 'up';
    const members = its.flatMap(({ member, ...each }) =>
      member && each.state === 'running' && each.health === 'healthy' ? [whole(member)] : [],
    );
    return { ...about, state, members, faults: found.flatMap(({ fault }) => fault ?? []) };
  });
}

const whole = ({ service = '', role = '', lagBytes = 0 }: Member) => ({
  service,
  role,
  lagBytes: Number(lagBytes),
});
