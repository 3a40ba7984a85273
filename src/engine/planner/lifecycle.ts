import { additionalNodes, balancedServicesOn, isFullyBalanced } from '../../app/definition/balanced.ts';
import { replicationIntervalMs } from '../../app/definition/schedules.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { isAppStopped, isBalancingSuspended, staysStoppedWarnings } from '../../app/stopped.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { KnownServiceImages } from '../actions/health.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { createPlanBuilder, type Plan, type PlanBuilder, registerAction } from '../plan.ts';
import { addHold, addStartupHold, slowStopWarnings } from './cutover.ts';
import { updateRankOf } from './node-roles.ts';
import { runningImagesOf } from './release-steps.ts';
import type { VolumePlanInput } from './snapshot.ts';

/** The input for stopping, starting or restarting services of the recorded release. */
export interface LifecycleInput extends VolumePlanInput {
  /** The services to act on. The list is not empty. */
  services: readonly string[];
  /** Leaves out the services that are running on an additional node. */
  skipsRunning?: boolean;
  /** Names of the live members. */
  live: readonly string[];
  /** The surveys of the additional nodes that can take part. */
  additionalSurveys: Readonly<Record<string, NodeSurvey>>;
}

/**
 * Plans a stop. The commit comes first: once every node serves the maintenance page, no new request
 * reaches the containers, and those in flight can finish. If a node fails after the commit, it
 * stops its containers as soon as it can. The last step replicates what they wrote while stopping.
 * @param next the record with the stop
 */
export function planStop(input: LifecycleInput, next: AppRecord): Plan {
  const { existing, project } = input;
  const { name, record } = existing;
  const steps = createPlanBuilder(input.coordinator);
  steps.add(record.master, 'update the Consul health checks', registerAction(name, next, record));
  steps.commit('record the stop in Consul');
  for (const node of [...involvedNodes(input), record.master]) {
    const { only } = selectionOn(input, node);
    const title = `wait for in-flight requests, and stop ${describeSelection(input, node)}`;
    steps.add(node, title, { kind: 'halt', project, ...(only && { only }) });
  }
  const warnings = [
    ...skippedNodeWarnings(input, 'It stops its containers as soon as it can.'),
    ...addFinalReplication(steps, input),
  ];
  return { app: name, operation: 'stop', steps: steps.list, warnings };
}

/** Sends the replicated volumes to the slave. Returns a warning instead if the slave is down. */
function addFinalReplication(steps: PlanBuilder, { existing, survey, live }: LifecycleInput): Problem[] {
  const { record } = existing;
  const { master, slave, importing } = record;
  const isStored = (volume: string) => survey.volumes.includes(volume) && !survey.outsideStore?.[volume];
  const volumes = record.volumes.filter(
    (volume) => replicationIntervalMs(record, volume) > 0 && isStored(volume),
  );
  // A failover must not find a replica with only a part of the imported data.
  if (slave === null || importing || volumes.length === 0) return [];
  if (live.includes(slave)) {
    steps.add(master, `replicate the volumes to ${slave}`, { kind: 'send', volumes, to: slave, rounds: 1 });
    return [];
  }
  const message = `The replica ${slave} is down. Until it returns, only ${master} has the data written since the last replication.`;
  return [createWarning('replica-outdated', { node: slave, message })];
}

/**
 * Plans a start. Clients get the maintenance page, or are held, until the services are healthy.
 * @param next the record after the start, or undefined if no recorded stop changes
 * @param known the services that have run before with this release
 */
export function planStart(
  requested: LifecycleInput,
  { next, known }: { next: AppRecord | undefined; known: KnownServiceImages },
): Plan {
  // The undo stops the selected services, so those that are serving must not be among them.
  const input = { ...requested, skipsRunning: true };
  const { name, record } = input.existing;
  const { master, owner: tenant } = record;
  const steps = createPlanBuilder(input.coordinator);
  // Quorum members wait for each other, so all nodes start before any is checked. The master is
  // last, because compose waits there for the dependencies of a service.
  const nodes = [...involvedNodes(input), master];
  // Only an import adds data while the app is stopped. Otherwise a tenant who is over quota may
  // start the app, because they need it to free space.
  const grows = Boolean(record.importing);
  if (tenant)
    for (const node of nodes)
      steps.add(node, `prepare the node for tenant ${tenant}`, { kind: 'admit', tenant, grows });
  if (next && isAppStopped(record)) addStartupHold(steps, { ...input, record: next });
  for (const node of nodes)
    steps.add(node, `start ${describeSelection(input, node)}`, {
      kind: 'resume',
      ...selectionOn(input, node),
    });
  for (const node of nodes.toReversed()) addHealth(steps, input, node, known);
  if (next) {
    steps.add(master, 'register the Consul health checks', registerAction(name, next, record));
    steps.commit('record the start in Consul');
  } else steps.seal('mark the start as complete');
  const warnings = [
    ...skippedNodeWarnings(input, 'It starts its containers as soon as it can.'),
    ...staysStoppedWarnings({ name, record: next ?? record }),
    ...(input.inMaintenance ? [maintenanceWarning(name)] : []),
  ];
  return { app: name, operation: 'start', steps: steps.list, warnings };
}

/**
 * Plans a restart, one node at a time and in the order of a deploy. Requests go to the other nodes
 * if they can serve them, and are held otherwise.
 * @param known the services that are known to work with the current secrets
 */
export function planRestart(input: LifecycleInput, known: KnownServiceImages): Plan {
  const { existing, project, survey, additionalSurveys, inMaintenance } = input;
  const { name, record, index } = existing;
  const { master } = record;
  const steps = createPlanBuilder(input.coordinator);
  const isBalanced =
    Boolean(record.balanced?.hosts.length) && !isBalancingSuspended(record) && !inMaintenance;
  const isCovered =
    isBalanced &&
    isFullyBalanced(record) &&
    Object.values(additionalSurveys).some(({ running, answers }) => running && answers?.https);
  const rankOf = (node: string) => updateRankOf(record, node === master ? survey : additionalSurveys[node]);
  const balance = { kind: 'balance', name, project, index, record: '' } as const;
  for (const node of [...involvedNodes(input), master].toSorted((a, b) => rankOf(a) - rankOf(b))) {
    const reroutes = node === master ? isCovered : isBalanced;
    if (reroutes) steps.add(node, 'route requests to the other nodes', { ...balance, in: false }, 'out');
    else if (node === master)
      addHold(steps, { project, old: record, next: record, survey, nextSurvey: survey, inMaintenance });
    const title = `restart ${describeSelection(input, node)}`;
    steps.add(node, title, { kind: 'restart', ...selectionOn(input, node) });
    addHealth(steps, input, node, known);
    if (reroutes) steps.add(node, 'route requests to this node again', { ...balance, in: true }, 'in');
  }
  steps.seal('mark the restart as complete');
  const warnings = [
    ...skippedNodeWarnings(input, 'Its containers are not restarted.'),
    ...staysStoppedWarnings(existing),
    ...(isCovered ? [] : slowStopWarnings(steps.list, survey)),
  ];
  return { app: name, operation: 'restart', steps: steps.list, warnings };
}

/** Returns the selected services that run on a node. */
function servicesOn(input: LifecycleInput, node: string): string[] {
  const { existing, services, additionalSurveys, skipsRunning } = input;
  if (node === existing.record.master) return [...services];
  const survey = additionalSurveys[node];
  const skipped = skipsRunning && survey ? runningImagesOf(survey) : {};
  return balancedServicesOn(node, existing.record).filter(
    (service) => services.includes(service) && !Object.hasOwn(skipped, service),
  );
}

const additionalNodesOf = (input: LifecycleInput): string[] =>
  additionalNodes(input.existing.record).filter((node) => servicesOn(input, node).length > 0);

/** A node without containers is still fetching the release, and follows the record afterwards. */
const involvedNodes = (input: LifecycleInput): string[] =>
  additionalNodesOf(input).filter((node) => input.additionalSurveys[node]?.creates === false);

/** Returns the fields that select the services in a step. `only` is absent for all of the node's. */
function selectionOn(input: LifecycleInput, node: string) {
  const { name, record } = input.existing;
  const isMaster = node === record.master;
  const local = isMaster ? Object.keys(record.ct) : [...balancedServicesOn(node, record)];
  const only = servicesOn(input, node);
  return {
    ...deploymentOf(input.root, name, input.project, record),
    ...(!isMaster && { services: local }),
    ...(only.length < local.length && { only }),
  };
}

const describeSelection = (input: LifecycleInput, node: string): string =>
  selectionOn(input, node).only?.join(', ') ?? 'the containers';

function addHealth(steps: PlanBuilder, input: LifecycleInput, node: string, known: KnownServiceImages): void {
  const { folder, project, only } = selectionOn(input, node);
  steps.add(node, 'wait until the containers are healthy', {
    kind: 'health',
    folder,
    project,
    sites: upstreamsOf(input.existing.record),
    known,
    ...(only && { only }),
  });
}

function skippedNodeWarnings(input: LifecycleInput, effect: string): Problem[] {
  return additionalNodesOf(input)
    .filter((node) => !involvedNodes(input).includes(node))
    .map((node) => createWarning('node-skipped', { node, message: `${node} is skipped for now. ${effect}` }));
}

const maintenanceWarning = (app: string): Problem =>
  createWarning('maintenance-stays-on', {
    message: `${app} is in maintenance mode, so its sites keep showing the maintenance page.`,
    fix: `To end it, run \`covey app maintenance off ${app}\`.`,
  });
