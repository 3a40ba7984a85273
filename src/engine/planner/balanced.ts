import { additionalNodes } from '../../app/definition/balanced.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { isBalancingSuspended, onlyRunningField, runningServicesOf } from '../../app/stopped.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { PlanBuilder, ReleaseSources } from '../plan.ts';
import { addConversionCutover } from './conversion.ts';
import type { DeployBase, DeployInput, RollingUpdateInput } from './deploy-input.ts';
import { addFullReplacement, addMasterHold, addMasterStop } from './full-replacement.ts';
import type { NodeRoles } from './node-roles.ts';
import { addAdmit, addCertificates, addCleanupOn, addFetch, addImages } from './release-steps.ts';

/**
 * Checks that all quorum members are reachable. With one missing, no other may be stopped.
 * @throws CoveyError `refused`
 */
export function assertQuorumReachable({ record, additionalSurveys, data }: RollingUpdateInput): void {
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
 * Adds the steps of a deploy on several nodes up to the commit. Every additional node gets the release, and
 * then they switch to it one at a time. The master has the data and normally comes last.
 * @param built the ID of the step that gets the images on the master
 */
export function addRollingUpdate(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  roles: NodeRoles,
  built: string,
): ReleaseSources['data'] {
  addBuilds(steps, input, roles, built);
  const beforeMaster = roles.targets.filter((node) => !roles.afterMaster.includes(node));
  addNodeUpdates(steps, input, roles, beforeMaster);
  const data = addFullReplacement(steps, input, (old) => {
    if (input.conversions) addConversionCutover(steps, input, old);
    else addBalancedCutover(steps, input, roles, old);
    if (roles.stoppedLast === undefined) addMasterStop(steps, input, old);
  });
  addStepsAfterMaster(steps, input, roles);
  return data;
}

function addBuilds(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  { targets, runningOld }: NodeRoles,
  from: string,
): void {
  const { record, additionalSurveys, existing } = input;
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

function addNodeUpdates(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  roles: NodeRoles,
  nodes: readonly string[],
): void {
  const { identity, releaseDir, record, release, additionalSurveys } = input;
  const { project } = identity;
  const services = servicesOf(record);
  const sites = upstreamsOf(record, services);
  const only = onlyRunningField(record, services);
  const starting = runningServicesOf(record, services);
  const title =
    starting.length > 0 ? `start ${starting.join(', ')}` : 'create the containers without starting them';
  const local = release.volumes.filter(({ replicated }) => !replicated).map(({ full }) => full);
  for (const node of nodes) {
    const wasServing = roles.runningOld.includes(node);
    if (wasServing) addRouteAway(steps, input, roles, node);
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
    if (wasServing) addRouteBack(steps, input, roles, node);
  }
}

/**
 * Adds the steps before the old master stops. They either route requests away from the old and the
 * new master, or hold the requests.
 */
function addBalancedCutover(
  steps: PlanBuilder,
  input: RollingUpdateInput,
  roles: NodeRoles,
  old: AppRecord,
): void {
  const { promoted, skipsHold, stoppedLast } = roles;
  if (skipsHold && !stoppedLast) addRouteAway(steps, input, roles, old.master);
  if (skipsHold && promoted !== undefined) addRouteAway(steps, input, roles, promoted);
  if (!skipsHold) addMasterHold(steps, input, old);
  if (promoted !== undefined) addStopOnNode(steps, input, promoted);
}

/**
 * Routes requests to the master again, then updates the nodes that were waiting for it. Nodes that
 * no longer run the services are taken out of load balancing before the commit.
 */
function addStepsAfterMaster(steps: PlanBuilder, input: RollingUpdateInput, roles: NodeRoles): void {
  const { existing, record } = input;
  const { promoted, removed, skipsHold, afterMaster, stoppedLast } = roles;
  if (skipsHold && (promoted !== undefined || existing?.record.master === record.master))
    addRouteBack(steps, input, roles, record.master);
  addNodeUpdates(steps, input, roles, afterMaster);
  if (stoppedLast !== undefined) {
    addRouteAway(steps, input, roles, stoppedLast);
    addStopOnNode(steps, input, stoppedLast);
  }
  for (const node of removed) addRouteAway(steps, input, roles, node);
}

/**
 * Adds the cleanup of the additional nodes after the commit. It removes the previous release, or
 * the entire app from nodes that no longer run it.
 */
export function addAdditionalNodeCleanup(
  steps: PlanBuilder,
  input: DeployInput,
  { runningOld, removed }: NodeRoles,
): void {
  for (const node of [...runningOld, ...removed]) {
    if (steps.list.some(({ id }) => id === `clear@${node}`)) continue;
    const isOut = removed.includes(node);
    const stays = !isOut || node === input.record.slave;
    const volumes = isOut ? (input.existing?.record.balanced?.volumes ?? []) : [];
    addCleanupOn(steps, input, node, { stays, everything: isOut, volumes, isOut });
  }
}

/** Warns of the nodes that the plan skips: the old master, and those that are unreachable. */
export function balanceWarnings({ record, additionalSurveys, existing }: RollingUpdateInput): Problem[] {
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

function addRouteAway(steps: PlanBuilder, input: DeployBase, roles: NodeRoles, node: string): void {
  if (roles.isSuspended) return;
  const action = { ...balanceOf(input), in: false, record: '' };
  steps.add(node, 'route requests to the other nodes', action, 'out');
}

function addRouteBack(steps: PlanBuilder, input: DeployBase, roles: NodeRoles, node: string): void {
  if (roles.isSuspended) return;
  const action = { ...balanceOf(input), in: true, record: JSON.stringify(input.record) };
  steps.add(node, 'route requests to this node again', action, 'in');
}

function balanceOf({ identity, existing }: DeployBase) {
  const { name, project } = identity;
  return { kind: 'balance', name, project, index: existing?.index ?? 0 } as const;
}

function addStopOnNode(
  steps: PlanBuilder,
  { existing, identity, root, additionalSurveys, oldSurvey }: RollingUpdateInput,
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
