import { additionalNodes, isFullyBalanced } from '../../app/definition/balanced.ts';
import { upstreamsOf } from '../../app/definition/sites.ts';
import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { isBalancingSuspended, onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import type { PlanBuilder } from '../plan.ts';
import { addHold } from './cutover.ts';
import type { DeployInput } from './deploy-input.ts';
import { addAdmit, addCertificates, addCleanupOn, addFetch, addImages } from './release-steps.ts';

/** The roles that the nodes of a multi-node app have in a deploy. */
interface Roles {
  /** The additional nodes that get the release, in the order in which they are updated. */
  targets: string[];
  /** The nodes in `targets` that run the previous release. */
  runningOld: string[];
  /** The nodes that run the previous release and do not get the new one. */
  removed: string[];
  /** The new master, if it runs services of the previous release. */
  promoted: string | undefined;
  /**
   * True if no requests are held while the master is stopped, because other nodes serve all sites
   * or the master is not running anyway.
   */
  skipsHold: boolean;
  /** The nodes in `targets` that are updated after the master. */
  afterMaster: string[];
  /** The old master, if it keeps running until the new master and all other nodes are healthy. */
  stoppedLast: string | undefined;
}

/** Returns whether only the master gets requests, because a multi-node service is stopped. */
function isSuspended({ existing, record }: DeployInput): boolean {
  return isBalancingSuspended(record) || (existing !== undefined && isBalancingSuspended(existing.record));
}

function rolesOf(input: DeployInput): Roles {
  const { existing, record, additionalSurveys, survey, oldSurvey = survey } = input;
  const old = existing?.record;
  const stoppedLast = isOldMasterStoppedLast(input) ? old?.master : undefined;
  const oldNodes = (old ? additionalNodes(old) : []).filter((node) => additionalSurveys[node] !== undefined);
  const newNodes = additionalNodes(record).filter(
    (node) => additionalSurveys[node] !== undefined && node !== old?.master,
  );
  const rank = (nodeSurvey: NodeSurvey | undefined) => updateRankOf(record, nodeSurvey);
  const targets = newNodes
    .filter((node) => node !== record.master)
    .toSorted((a, b) => rank(additionalSurveys[a]) - rank(additionalSurveys[b]));
  const runningOld = targets.filter((node) => oldNodes.includes(node));
  const isRunningElsewhere = runningOld.some((node) => additionalSurveys[node]?.running);
  const isMasterFirst = isRunningElsewhere && !(oldSurvey.running && (oldSurvey.answers?.http ?? true));
  const isCovered =
    old !== undefined &&
    !isSuspended(input) &&
    runningOld.some((node) => additionalSurveys[node]?.running && additionalSurveys[node].answers?.https) &&
    isFullyBalanced(old) &&
    isFullyBalanced(record);
  return {
    targets,
    runningOld,
    removed: oldNodes.filter(
      (node) => node !== record.master && !targets.includes(node) && node !== old?.master,
    ),
    promoted: oldNodes.find((node) => node === record.master),
    skipsHold: isCovered || (isMasterFirst && !oldSurvey.running) || stoppedLast !== undefined,
    // If the master is not serving while other nodes are, they keep running until it serves again.
    afterMaster: isMasterFirst
      ? targets
      : targets.filter((node) => rank(additionalSurveys[node]) > rank(oldSurvey)),
    stoppedLast,
  };
}

/**
 * Returns whether the old master keeps running until the new one is healthy. That is the case if
 * all services are quorum members: none has to be a single instance, and two members must never be
 * down at once.
 */
export function isOldMasterStoppedLast({ existing, record, data }: DeployInput): boolean {
  if (!existing || existing.record.master === record.master || data.from !== 'volumes') return false;
  return [existing.record, record].every(({ ct, balanced }) =>
    Object.keys(ct).every((service) => balanced?.quorum?.includes(service)),
  );
}

/**
 * Returns a node's rank in the update order of quorum members: unhealthy members first, then
 * followers, then the leader.
 */
export function updateRankOf({ balanced }: AppRecord, survey: NodeSurvey | undefined): number {
  const roles = (balanced?.quorum ?? []).map(
    (service) => survey?.containers.find((each) => each.service === service && each.role)?.role,
  );
  if (roles.includes(undefined)) return 0;
  return roles.includes('leader') ? 2 : 1;
}

/**
 * Checks that all quorum members are reachable. With one missing, no other may be stopped.
 * @throws CoveyError `refused`
 */
export function assertQuorumReachable({ record, additionalSurveys, data }: DeployInput): void {
  const quorum = runningServicesOf(record, record.balanced?.quorum ?? []);
  const unreachable = additionalNodes(record).filter((node) => additionalSurveys[node] === undefined);
  // A failover must proceed regardless.
  if (quorum.length === 0 || unreachable.length === 0 || data.from === 'replicas') return;
  const services = quorum.join(', ');
  throw new CoveyError(
    'refused',
    `Cannot reach the quorum member of ${services} on ${unreachable.join(', ')}. Updating another member now would leave too few for a majority.`,
    {
      hint: `Bring ${unreachable.join(', ')} back, or choose another node in \`covey.nodes\`. Then deploy again.`,
    },
  );
}

/**
 * Returns whether the master can stop without holding requests, because other nodes serve its
 * sites.
 */
export function isServedByOtherNodes(input: DeployInput): boolean {
  return rolesOf(input).skipsHold;
}

/**
 * Adds the steps that run before the master stops. Every additional node gets the release, and then
 * they switch to it one at a time. The master has the data and normally comes last. Nodes that must
 * wait for the master are left to `addStepsAfterMaster`.
 */
export function addAdditionalNodeSteps(steps: PlanBuilder, input: DeployInput, built: string): void {
  addBuilds(steps, input, built);
  const { targets, afterMaster } = rolesOf(input);
  addRollingUpdate(
    steps,
    input,
    targets.filter((node) => !afterMaster.includes(node)),
  );
}

function addBuilds(steps: PlanBuilder, input: DeployInput, from: string): void {
  const { record, additionalSurveys, existing } = input;
  const { targets, runningOld } = rolesOf(input);
  for (const node of targets) {
    addAdmit(steps, input, node);
    const isFetched = steps.list.some(
      ({ action, node: stepNode }) => action.kind === 'fetch' && stepNode === node,
    );
    if (!isFetched) addFetch(steps, input, node);
    if (existing && !runningOld.includes(node))
      addCertificates(steps, input, { node, from: existing.record.master });
    addImages(steps, input, node, {
      from,
      images: additionalSurveys[node]?.images ?? {},
      services: servicesOf(record),
    });
  }
}

function addRollingUpdate(steps: PlanBuilder, input: DeployInput, nodes: readonly string[]): void {
  const { identity, releaseDir, record, release, additionalSurveys } = input;
  const { project } = identity;
  const { runningOld } = rolesOf(input);
  const services = servicesOf(record);
  const ct = Object.fromEntries(Object.entries(record.ct).filter(([service]) => services.includes(service)));
  const sites = upstreamsOf({ caddyfile: record.caddyfile, ct });
  const only = onlyRunningField(record, services);
  const starting = runningServicesOf(record, services);
  const title =
    starting.length > 0 ? `start ${starting.join(', ')}` : 'create the containers without starting them';
  const local = release.volumes.filter(({ replicated }) => !replicated).map(({ full }) => full);
  for (const node of nodes) {
    const wasServing = runningOld.includes(node);
    if (wasServing) addRouteAway(steps, input, node);
    if (wasServing) addStopOnNode(steps, input, node);
    const newVolumes = local.filter((full) => !additionalSurveys[node]?.volumes.includes(full));
    steps.add(node, title, { kind: 'start', folder: releaseDir, project, newVolumes, services, ...only });
    if (starting.length > 0)
      steps.add(node, 'wait until the containers are healthy', {
        kind: 'health',
        folder: releaseDir,
        project,
        sites,
        ...only,
      });
    if (wasServing) addRouteBack(steps, input, node);
  }
}

/**
 * Adds the steps before the old master stops. They either route requests away from the old and the
 * new master, or hold the requests.
 */
export function addCutover(
  steps: PlanBuilder,
  input: DeployInput,
  cutover: Omit<Parameters<typeof addHold>[1], 'project' | 'next'>,
): void {
  const { existing } = input;
  const { promoted, skipsHold, stoppedLast } = rolesOf(input);
  if (skipsHold && existing && !stoppedLast) addRouteAway(steps, input, existing.record.master);
  if (skipsHold && promoted !== undefined) addRouteAway(steps, input, promoted);
  if (!skipsHold) addHold(steps, { ...cutover, project: input.identity.project, next: input.record });
  if (promoted !== undefined) addStopOnNode(steps, input, promoted);
}

/**
 * Routes requests to the master again, then updates the nodes that were waiting for it. Nodes that
 * no longer run the services are taken out of load balancing before the commit.
 */
export function addStepsAfterMaster(steps: PlanBuilder, input: DeployInput): void {
  const { existing, record } = input;
  const { promoted, removed, skipsHold, afterMaster, stoppedLast } = rolesOf(input);
  if (skipsHold && (promoted !== undefined || existing?.record.master === record.master))
    addRouteBack(steps, input, record.master);
  addRollingUpdate(steps, input, afterMaster);
  if (stoppedLast !== undefined) {
    addRouteAway(steps, input, stoppedLast);
    addStopOnNode(steps, input, stoppedLast);
  }
  for (const node of removed) addRouteAway(steps, input, node);
}

/**
 * Adds the cleanup of the additional nodes after the commit. It removes the previous release, or
 * the entire app from nodes that no longer run it.
 */
export function addAdditionalNodeCleanup(steps: PlanBuilder, input: DeployInput): void {
  const { runningOld, removed } = rolesOf(input);
  for (const node of [...runningOld, ...removed]) {
    if (steps.list.some(({ id }) => id === `clear@${node}`)) continue;
    const isOut = removed.includes(node);
    const stays = !isOut || node === input.record.slave;
    const volumes = isOut ? (input.existing?.record.balanced?.volumes ?? []) : [];
    addCleanupOn(steps, input, node, { stays, everything: isOut, volumes, isOut });
  }
}

/** Warns of the nodes that the plan skips: the old master, and those that are unreachable. */
export function balanceWarnings({ record, additionalSurveys, existing }: DeployInput): Problem[] {
  const services = servicesOf(record).join(', ');
  return additionalNodes(record)
    .filter((node) => additionalSurveys[node] === undefined || node === existing?.record.master)
    .map((node) =>
      createWarning('node-skipped', {
        node,
        message: `${node} is skipped for now. It ${isBalancingSuspended(record) ? 'updates' : 'starts'} ${services} of this release automatically as soon as it can.`,
      }),
    );
}

function servicesOf({ balanced }: AppRecord): string[] {
  return balanced?.services ?? [];
}

function addRouteAway(steps: PlanBuilder, input: DeployInput, node: string): void {
  if (isSuspended(input)) return;
  const action = { ...balanceOf(input), in: false, record: '' };
  steps.add(node, 'route requests to the other nodes', action, 'out');
}

function addRouteBack(steps: PlanBuilder, input: DeployInput, node: string): void {
  if (isSuspended(input)) return;
  const action = { ...balanceOf(input), in: true, record: JSON.stringify(input.record) };
  steps.add(node, 'route requests to this node again', action, 'in');
}

function balanceOf({ identity, existing }: DeployInput) {
  const { name, project } = identity;
  return { kind: 'balance', name, project, index: existing?.index ?? 0 } as const;
}

function addStopOnNode(
  steps: PlanBuilder,
  { existing, identity, root, additionalSurveys, oldSurvey }: DeployInput,
  node: string,
): void {
  if (existing === undefined) return;
  const { name, record } = existing;
  const { images = {}, running = false } =
    (node === record.master ? oldSurvey : additionalSurveys[node]) ?? {};
  const deployment = deploymentOf(root, name, identity.project, record);
  const services = servicesOf(record);
  steps.add(node, 'stop the containers', {
    kind: 'stop',
    ...deployment,
    images,
    running,
    services,
    ...onlyRunningField(record, services),
  });
}
