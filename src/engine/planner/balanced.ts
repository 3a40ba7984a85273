import { furtherNodes, isBalancedWhole } from '../../app/definition/balanced.ts';
import { upstreamsOf } from '../../app/definition/sites.ts';
import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { CoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Survey } from '../actions/survey.ts';
import type { Steps } from '../plan.ts';
import { addHold } from './cutover.ts';
import type { DeployInput } from './deploy-input.ts';
import { addAdmit, addCertificates, addClearOn, addFetch, addImages } from './release-steps.ts';

/** The nodes besides the masters, by what becomes of them. */
interface Roles {
  /** They get the release, one after the other. */
  next: string[];
  /** Those of them that run the old one. */
  before: string[];
  /** They run the old one and no more. */
  gone: string[];
  /** A new master that has services of the old release. */
  promoted: string | undefined;
  /** Nobody waits while the master is out: others answer for all sites, or it does not run. */
  isTakenOut: boolean;
  /** Those of `next` that change after the master. */
  later: string[];
  /** An old master that goes on until the new one and all others are well. */
  last: string | undefined;
}

function rolesOf(input: DeployInput): Roles {
  const { existing, record, further, survey, oldSurvey = survey } = input;
  const old = existing?.record;
  const last = isStoppedLast(input) ? old?.master : undefined;
  const had = (old ? furtherNodes(old) : []).filter((node) => further[node] !== undefined);
  const wanted = furtherNodes(record).filter((node) => further[node] !== undefined && node !== old?.master);
  const turn = (its: Survey | undefined) => turnOf(record, its);
  const next = wanted
    .filter((node) => node !== record.master)
    .toSorted((a, b) => turn(further[a]) - turn(further[b]));
  const before = next.filter((node) => had.includes(node));
  const runs = before.some((node) => further[node]?.running);
  const isMasterFirst = runs && !(oldSurvey.running && (oldSurvey.answers?.http ?? true));
  const isCovered =
    old !== undefined &&
    before.some((node) => further[node]?.running && further[node].answers?.https) &&
    isBalancedWhole(old) &&
    isBalancedWhole(record);
  return {
    next,
    before,
    gone: had.filter((node) => node !== record.master && !next.includes(node) && node !== old?.master),
    promoted: had.find((node) => node === record.master),
    isTakenOut: isCovered || (isMasterFirst && !oldSurvey.running) || last !== undefined,
    // It answers nothing while others do: they go on until it does.
    later: isMasterFirst ? next : next.filter((node) => turn(further[node]) > turn(oldSurvey)),
    last,
  };
}

/**
 * Whether an old master goes on until the new one is well: all of the app is members that decide by
 * majority, so nothing of it may run only once, and two of them may not be away at once.
 */
export function isStoppedLast({ existing, record, data }: DeployInput): boolean {
  if (!existing || existing.record.master === record.master || data.from !== 'volumes') return false;
  return [existing.record, record].every(({ ct, balanced }) =>
    Object.keys(ct).every((service) => balanced?.quorum?.includes(service)),
  );
}

/**
 * Which members change first, where most of them have to be well: those that are not, then those
 * that follow, and last the one that leads.
 */
function turnOf({ balanced }: AppRecord, survey: Survey | undefined): number {
  const roles = (balanced?.quorum ?? []).map(
    (service) => survey?.containers.find((each) => each.service === service && each.role)?.role,
  );
  if (roles.includes(undefined)) return 0;
  return roles.includes('leader') ? 2 : 1;
}

/**
 * Where members decide by majority, one that is not there is all that may be missing.
 * @throws CoveyError `refused`
 */
export function assertMembers({ record, further, data }: DeployInput): void {
  const { quorum } = record.balanced ?? {};
  const away = furtherNodes(record).filter((node) => further[node] === undefined);
  // Who takes over from a master that is lost has no choice.
  if (quorum === undefined || away.length === 0 || data.from === 'replicas') return;
  const services = quorum.join(', ');
  throw new CoveyError(
    'refused',
    `Cannot reach the quorum member of ${services} on ${away.join(', ')}. Updating another member now would leave too few for a majority.`,
    {
      hint: `Bring ${away.join(', ')} back, or choose another node in \`covey.nodes\`. Then deploy again.`,
    },
  );
}

/** Whether nobody notices that the master is stopped, since others answer for all its sites. */
export function isAnsweredElsewhere(input: DeployInput): boolean {
  return rolesOf(input).isTakenOut;
}

/**
 * Before the master stops: each further node gets the release. Then they change to it one after the
 * other, the master last, which has the data; but first where they answer for it.
 */
export function addFurther(steps: Steps, input: DeployInput, built: string): void {
  addBuilds(steps, input, built);
  const { next, later } = rolesOf(input);
  addRolling(
    steps,
    input,
    next.filter((node) => !later.includes(node)),
  );
}

function addBuilds(steps: Steps, input: DeployInput, from: string): void {
  const { record, further, existing } = input;
  const { next, before } = rolesOf(input);
  for (const node of next) {
    addAdmit(steps, input, node);
    const has = steps.list.some(({ action, node: of }) => action.kind === 'fetch' && of === node);
    if (!has) addFetch(steps, input, node);
    if (existing && !before.includes(node))
      addCertificates(steps, input, { node, from: existing.record.master });
    addImages(steps, input, node, {
      from,
      images: further[node]?.images ?? {},
      services: servicesOf(record),
    });
  }
}

function addRolling(steps: Steps, input: DeployInput, nodes: readonly string[]): void {
  const { identity, folder, record, release, further } = input;
  const { project } = identity;
  const { before } = rolesOf(input);
  const services = servicesOf(record);
  const ct = Object.fromEntries(Object.entries(record.ct).filter(([service]) => services.includes(service)));
  const sites = upstreamsOf({ caddyfile: record.caddyfile, ct });
  const local = release.volumes.filter(({ replicated }) => !replicated).map(({ full }) => full);
  for (const node of nodes) {
    const wasIn = before.includes(node);
    if (wasIn) addOut(steps, input, node);
    if (wasIn) addStopOf(steps, input, node);
    const newVolumes = local.filter((full) => !further[node]?.volumes.includes(full));
    steps.add(node, `start ${services.join(', ')}`, { kind: 'start', folder, project, newVolumes, services });
    steps.add(node, 'wait until the containers are healthy', { kind: 'health', folder, project, sites });
    if (wasIn) addIn(steps, input, node);
  }
}

/** Before the old master stops: others answer for it, and a new one too; or requests wait. */
export function addCutover(
  steps: Steps,
  input: DeployInput,
  cutover: Omit<Parameters<typeof addHold>[1], 'project' | 'next'>,
): void {
  const { existing } = input;
  const { promoted, isTakenOut, last } = rolesOf(input);
  if (isTakenOut && existing && !last) addOut(steps, input, existing.record.master);
  if (isTakenOut && promoted !== undefined) addOut(steps, input, promoted);
  if (!isTakenOut) addHold(steps, { ...cutover, project: input.identity.project, next: input.record });
  if (promoted !== undefined) addStopOf(steps, input, promoted);
}

/**
 * The master answers again, then the others change if they have waited for that; nodes that no
 * longer have the services are left out before the record says so.
 */
export function addMasterIn(steps: Steps, input: DeployInput): void {
  const { existing, record } = input;
  const { promoted, gone, isTakenOut, later, last } = rolesOf(input);
  if (isTakenOut && (promoted !== undefined || existing?.record.master === record.master))
    addIn(steps, input, record.master);
  addRolling(steps, input, later);
  if (last !== undefined) {
    addOut(steps, input, last);
    addStopOf(steps, input, last);
  }
  for (const node of gone) addOut(steps, input, node);
}

/** After the commit: what the old release left goes, and all of the app on former nodes. */
export function addFurtherClear(steps: Steps, input: DeployInput): void {
  const { before, gone } = rolesOf(input);
  for (const node of [...before, ...gone]) {
    if (steps.list.some(({ id }) => id === `clear@${node}`)) continue;
    const isOut = gone.includes(node);
    const stays = !isOut || node === input.record.slave;
    const volumes = isOut ? (input.existing?.record.balanced?.volumes ?? []) : [];
    addClearOn(steps, input, node, { stays, everything: isOut, volumes, isOut });
  }
}

/** Warns of the nodes that the plan skips: the old master, and those that are unreachable. */
export function balanceWarnings({ record, further, existing }: DeployInput): Problem[] {
  const services = servicesOf(record).join(', ');
  return furtherNodes(record)
    .filter((node) => further[node] === undefined || node === existing?.record.master)
    .map((node) =>
      createWarning('node-skipped', {
        node,
        message: `${node} is skipped for now. It starts ${services} of this release automatically as soon as it can.`,
      }),
    );
}

function servicesOf({ balanced }: AppRecord): string[] {
  return balanced?.services ?? [];
}

function addOut(steps: Steps, input: DeployInput, node: string): void {
  const action = { ...balanceOf(input), in: false, record: '' };
  steps.add(node, 'route requests to the other nodes', action, 'out');
}

function addIn(steps: Steps, input: DeployInput, node: string): void {
  const action = { ...balanceOf(input), in: true, record: JSON.stringify(input.record) };
  steps.add(node, 'route requests to this node again', action, 'in');
}

function balanceOf({ identity, existing }: DeployInput) {
  const { name, project } = identity;
  return { kind: 'balance', name, project, index: existing?.index ?? 0 } as const;
}

function addStopOf(
  steps: Steps,
  { existing, identity, root, further, oldSurvey }: DeployInput,
  node: string,
): void {
  if (existing === undefined) return;
  const { name, record } = existing;
  const { images = {}, running = false } = (node === record.master ? oldSurvey : further[node]) ?? {};
  const deployment = deploymentOf(root, name, identity.project, record);
  const services = servicesOf(record);
  steps.add(node, 'stop the containers', { kind: 'stop', ...deployment, images, running, services });
}
