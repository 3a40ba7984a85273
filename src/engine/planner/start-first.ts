import { upstreamsOf } from '../../app/entrances/upstreams.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { type PlanBuilder, type ReleaseSources, registerAction } from '../plan.ts';
import type { DeployBase, StopFirstInput } from './deploy-input.ts';
import { addFileUpdate } from './release-files.ts';

/** Describes a start-first deploy: the services to start, and the containers that they replace. */
export interface StartFirstDeploy {
  before: ExistingRecord;
  /** The services to start. */
  services: readonly string[];
  /** The IDs of the containers to replace. */
  old: string[];
  /** The container name that the routes use for each started service. */
  ct: Record<string, string>;
  /** Whether other services of the app keep running. */
  isPartial: boolean;
}

/** Adds the steps of a start-first deploy up to the commit. */
export function addStartFirst(
  steps: PlanBuilder,
  input: StopFirstInput,
  startFirst: StartFirstDeploy,
): ReleaseSources['data'] {
  const { identity, releaseDir, record, survey } = input;
  const { before } = startFirst;
  const { name, project } = identity;
  const { master, volumes } = record;
  const deployment = { folder: releaseDir, project };
  const keep = { kind: 'keep', volumes } as const;
  const snapshotStep = volumes.length > 0 ? steps.add(master, 'take a snapshot of each volume', keep) : '';
  addFileUpdate(steps, input);
  const existingServices = new Set(survey.containers.map(({ service }) => service));
  const counts = startFirst.services.map((service) => [service, existingServices.has(service) ? 2 : 1]);
  const scale = Object.fromEntries(counts);
  const existingIds = survey.containers.map(({ id }) => id);
  const description = startFirst.isPartial
    ? `new containers of ${startFirst.services.join(', ')}`
    : 'new containers';
  steps.add(master, `start the ${description} alongside the old ones`, {
    kind: 'beside',
    ...deployment,
    old: existingIds,
    scale,
  });
  // Skip the old containers: restarts over their lifetime could be mistaken for a crash loop.
  const sites = upstreamsOf(record);
  steps.add(master, 'wait until the containers are healthy', {
    kind: 'health',
    ...deployment,
    sites,
    except: existingIds,
  });
  steps.add(master, 'register the Consul health checks', registerAction(name, record, before.record));
  addStandIn(steps, input, startFirst);
  return { from: snapshotStep, snapshots: {} };
}

/** Adds the step that makes the commit switch the requests to the new containers. */
export function addStandIn(
  steps: PlanBuilder,
  { identity, record }: DeployBase,
  { old, ct, before }: StartFirstDeploy,
): void {
  const { name, project } = identity;
  const reroute = { kind: 'stand-in', name, project, old, ct, index: before.index } as const;
  steps.add(record.master, 'prepare to route requests to the new containers', reroute);
}

/** Adds the step that removes the old containers after the commit. */
export function addRetire(
  steps: PlanBuilder,
  { identity, record }: DeployBase,
  { old, ct, before }: StartFirstDeploy,
): void {
  const { name, project } = identity;
  const ports = Object.keys(before.record.haproxy).length > 0 && { hasPorts: true };
  const retire = { kind: 'retire', name, project, old, ct, index: before.index, ...ports } as const;
  steps.add(record.master, 'drain and remove the old containers', retire);
}
