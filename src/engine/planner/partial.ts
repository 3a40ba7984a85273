import type { ComparedService, ServiceChange } from '../../app/changes/service-change.ts';
import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import { type AppRecord, deploymentOf } from '../../app/record.ts';
import { isServiceStopped } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { type PlanBuilder, type ReleaseSources, registerAction } from '../plan.ts';
import { addHold, addsLinks } from './cutover.ts';
import type { DeployBase, DeployInput, StopFirstInput } from './deploy-input.ts';
import { addFileUpdate } from './release-files.ts';
import { knownGoodServices } from './release-steps.ts';
import { addStandIn, type StartFirstDeploy } from './start-first.ts';
import { confirmedWritesFieldOf, findOtherWriters, finishedServicesOf, hasOwnVolumes } from './undo.ts';
import { addMountCopy, volumesToSeed } from './volume-filling.ts';

/** The compared services, by the effect that the release has on them. */
export interface ServiceGroups {
  changed: readonly ComparedService[];
  kept: readonly ComparedService[];
  /** The changed services that have containers, which clients or other services may call. */
  servers: readonly ComparedService[];
}

/** A deploy of an app with settings that replaces only the services that have changed. */
export interface PartialDeploy extends ServiceGroups {
  before: ExistingRecord;
  /** The new containers of these services start before the old ones stop. */
  startFirst?: StartFirstDeploy;
}

export const namesOf = (services: readonly ComparedService[]): string[] =>
  services.map(({ service }) => service);

export function groupServices(services: readonly ComparedService[]): ServiceGroups {
  const changed = services.filter(({ change }) => change !== 'kept');
  return {
    changed,
    kept: services.filter(({ change }) => change === 'kept'),
    servers: changed.filter(({ role, containers }) => role === 'server' && containers.length > 0),
  };
}

/** Returns whether clients must wait while the changed services are down. */
const mustHoldRequests = ({ startFirst, servers, changed }: PartialDeploy): boolean =>
  !startFirst && (servers.length > 0 || changed.some(({ role }) => role === 'prerequisite'));

/** Adds the steps of a partial deploy up to the commit. */
export function addPartialDeploy(
  steps: PlanBuilder,
  input: StopFirstInput,
  partial: PartialDeploy,
): ReleaseSources['data'] {
  const { identity, releaseDir, record, release, survey, inMaintenance } = input;
  const { before, changed, kept, startFirst } = partial;
  const needsHold = mustHoldRequests(partial) || (changed.length > 0 && addsLinks(before.record, record));
  const { name, project } = identity;
  const { master } = record;
  const newVolumes = release.volumes.map(({ full }) => full).filter((full) => !survey.volumes.includes(full));
  const arriving = changed.filter(({ change }) => change !== 'removed');
  const leaving = changed.filter(
    ({ service, change }) => change !== 'added' && !startFirst?.services.includes(service),
  );
  const isCreated = addPrepare(steps, input, partial, newVolumes);
  const old = before.record;
  if (needsHold) addHold(steps, { project, old, next: record, survey, nextSurvey: survey, inMaintenance });
  const staying = kept.filter(({ containers }) => containers.some(({ isRunning }) => isRunning));
  const running = namesOf(staying);
  const writers = findOtherWriters(input, staying);
  /** Returns the services that should run: those of `services`, and the kept ones that run now. */
  const toStart = (services: readonly ComparedService[], stops: AppRecord) =>
    [...namesOf(services), ...running].filter((service) => !isServiceStopped(stops, service));
  // Even if nothing is stopped here, the undo of this step checks that the previous release still works.
  if (leaving.length > 0 || needsHold || (changed.length > 0 && old.volumes.length > 0)) {
    const title = leaving.length > 0 ? `stop ${namesOf(leaving).join(', ')}` : 'record the running services';
    steps.add(master, title, {
      kind: 'stop',
      ...deploymentOf(input.root, name, project, old),
      images: survey.images,
      running: true,
      partial: {
        services: namesOf(leaving),
        restarts: [...toStart(leaving, old), ...(startFirst?.services ?? [])],
        next: releaseDir,
        tasks: finishedServicesOf(namesOf(leaving), survey),
        sites: upstreamsOf(old),
        snapshotStep: `${needsHold ? 'snapshot' : 'keep'}@${master}`,
        ...(needsHold &&
          writers.length === 0 && { stores: namesOf(staying.filter((each) => hasOwnVolumes(input, each))) }),
        ...(!hasHold(steps) && { measures: true }),
      },
    });
    addMountCopy(steps, input);
  }
  const snapshotStep = addSnapshot(steps, input, partial, { running, writers });
  addFileUpdate(steps, input);
  if (changed.length > 0) {
    const names = namesOf(arriving).join(', ');
    const title = names === '' ? 'remove the old containers' : `start ${names}`;
    steps.add(master, startFirst ? `${title} alongside the old containers` : title, {
      kind: 'start',
      folder: releaseDir,
      project,
      newVolumes,
      ...(record.trial && { isPreview: true }),
      ...confirmedWritesFieldOf(input, steps.list, newVolumes),
      partial: {
        services: namesOf(arriving),
        stopped: namesOf(leaving),
        starts: toStart(arriving, record),
        isCreated,
      },
    });
  }
  steps.add(master, 'wait until the containers are healthy', {
    kind: 'health',
    folder: releaseDir,
    project,
    sites: upstreamsOf(record),
    known: knownGoodServices(input, newVolumes),
    only: toStart(arriving, record),
    kept: running,
    ...(startFirst && { except: startFirst.old }),
  });
  steps.add(master, 'register the Consul health checks', registerAction(name, record, old));
  if (startFirst) addStandIn(steps, input, startFirst);
  return { from: snapshotStep, snapshots: {} };
}

/** Adds the `prepare` step. Returns whether it creates the new containers. */
function addPrepare(
  steps: PlanBuilder,
  { identity, releaseDir, record }: DeployBase,
  { changed, kept, startFirst }: PartialDeploy,
  newVolumes: string[],
): boolean {
  const arriving = changed.filter(({ change }) => change !== 'removed');
  const isCreated = arriving.length > 0 && changed.every(({ canCreateEarly }) => canCreateEarly);
  const joining = namesOf(kept.filter(({ proxyNetwork }) => proxyNetwork === 'joins'));
  const counts = arriving.map(({ service, containers }) => [
    service,
    containers.length + (isCreated ? 1 : 0),
  ]);
  const title = isCreated
    ? `create the new containers of ${namesOf(arriving).join(', ')}`
    : 'adopt the containers of the unchanged services';
  steps.add(record.master, title, {
    kind: 'prepare',
    folder: releaseDir,
    project: identity.project,
    kept: namesOf(kept),
    joining,
    // Compose also creates the network of a tenant's first route.
    ...((isCreated || joining.length > 0) && { scale: Object.fromEntries(counts) }),
    ...(startFirst && { isStartFirst: true, overlapping: [...startFirst.services] }),
    newVolumes,
  });
  return isCreated;
}

/** Adds the snapshots for an undo or a rollback. Returns the ID of that step, or an empty string. */
function addSnapshot(
  steps: PlanBuilder,
  input: StopFirstInput,
  partial: PartialDeploy,
  { running, writers }: Record<'running' | 'writers', string[]>,
): string {
  const { identity, record, survey, inMaintenance, jointlyWritten = [] } = input;
  const seeded = volumesToSeed(input).map(({ name }) => name);
  // The survey covers only the new release's volumes. A rollback needs the others too.
  const all = [...new Set([...partial.before.record.volumes, ...record.volumes])].filter(
    (volume) =>
      !record.volumes.includes(volume) || (survey.volumes.includes(volume) && !seeded.includes(volume)),
  );
  const shared = all.filter((volume) => jointlyWritten.includes(volume));
  const volumes = all.filter((volume) => !jointlyWritten.includes(volume));
  if (shared.length > 0)
    steps.add(
      record.master,
      'take a snapshot of each shared volume',
      { kind: 'keep', volumes: shared },
      'shared',
    );
  if (volumes.length === 0) return '';
  const title = 'take a snapshot of each volume';
  if (!mustHoldRequests(partial))
    return steps.add(record.master, title, { kind: 'keep', volumes, skipsMissing: true });
  const isHolding = hasHold(steps);
  return steps.add(record.master, title, {
    kind: 'snapshot',
    volumes,
    project: identity.project,
    keepsConfirmedWrites: true,
    kept: {
      services: running,
      isHeld: isHolding || inMaintenance,
      ...(writers.length > 0 && { direct: writers }),
    },
    ...(isHolding && { needsHold: true }),
  });
}

const hasHold = (steps: PlanBuilder): boolean => steps.list.some(({ action }) => action.kind === 'hold');

/** Adds the step that follows the commit if a kept service has lost its last route or changes its network. */
export function addDetach(steps: PlanBuilder, input: DeployBase, { kept }: PartialDeploy): void {
  const leaving = namesOf(kept.filter(({ proxyNetwork }) => proxyNetwork === 'leaves'));
  const moving = namesOf(kept.filter(({ proxyNetwork }) => proxyNetwork === 'moves'));
  if (leaving.length === 0 && moving.length === 0) return;
  const action = {
    kind: 'detach',
    folder: input.releaseDir,
    project: input.identity.project,
    leaving,
    ...(moving.length > 0 && { moving }),
  } as const;
  const titles = [
    ...(leaving.length > 0 ? [`disconnect ${leaving.join(', ')} from the proxies`] : []),
    ...(moving.length > 0 ? [`move ${moving.join(', ')} to the app's own proxy network`] : []),
  ];
  steps.add(input.record.master, titles.join(', and '), action);
}

/** Returns the effect on each service, or undefined unless an app with settings stays on its master. */
export function serviceChangesOf(
  { existing, record, comparison }: DeployInput,
  startFirst: readonly string[] = [],
): (ServiceChange & { startFirst: boolean })[] | undefined {
  if (!existing || !comparison) return undefined;
  const withOrder = ({ service, change, reasons }: ServiceChange) => ({
    service,
    change,
    reasons,
    startFirst: startFirst.includes(service),
  });
  if ('services' in comparison) return comparison.services.map(withOrder);
  const { ct: before } = existing.record;
  return Object.keys({ ...before, ...record.ct })
    .sort()
    .map((service) => {
      if (!Object.hasOwn(record.ct, service)) return withOrder({ service, change: 'removed', reasons: [] });
      if (!Object.hasOwn(before, service)) return withOrder({ service, change: 'added', reasons: [] });
      return withOrder({ service, change: 'replaced', reasons: [comparison.restartsAll] });
    });
}
