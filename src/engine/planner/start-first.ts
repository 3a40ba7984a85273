import { upstreamsOf } from '../../app/definition/sites.ts';
import type { AppRecord } from '../../app/record.ts';
import { canReplaceUpstreams } from '../../app/replace-upstreams.ts';
import { isAppStopped } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { type PlanBuilder, type ReleaseSources, registerAction } from '../plan.ts';
import type { DeployInput } from './deploy-input.ts';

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

/**
 * Returns the services that can start while the previous release is running. This requires that the
 * app stays on its node, that the replaced containers have no data, and that nothing else changes.
 * No requests are held then, and a release that fails to start stops nothing. Otherwise returns the
 * reason why the app must stop first, or undefined if start-first does not apply at all.
 */
export function findStartFirstDeploy(input: DeployInput): StartFirstDeploy | string | undefined {
  const { existing, record, release, survey } = input;
  const { swap } = release;
  if (!existing || existing.record.master !== record.master || input.inMaintenance || !swap) return undefined;
  if (isAppStopped(record)) return undefined;
  const { record: old } = existing;
  if (old.stopped) return 'one of its services is stopped';
  const { services, kept, changed } = swap;
  const list = (names: readonly string[]) => names.join(', ');
  if (changed.length > 0) return `${list(changed)} may change too`;
  if ([old, record].some(({ balanced }) => balanced)) return 'the app runs on several nodes';
  if ([old, record].some(({ haproxy }) => Object.keys(haproxy).length > 0)) return 'the app uses HAPROXY';
  if (survey.linked?.services.some((service) => !kept.includes(service)))
    return 'other apps are linked to it';
  if (!hasSameVolumes(old, input)) return "the app's volumes change";
  const staying = survey.containers.filter(({ service }) => kept.includes(service));
  const replaced = survey.containers.filter(({ service }) => !kept.includes(service));
  const missing = kept.filter((service) => !staying.some((each) => each.service === service));
  const unfit = staying.filter((each) => !each.lasting || !hasRoutedName(each, record));
  const blocking = [...missing, ...unfit.map(({ service }) => service)];
  if (blocking.length > 0) return `${list(blocking)} is not running or must be recreated`;
  if (replaced.length === 0 || !isReplaceable(replaced, old))
    return 'the running containers cannot be replaced side by side';
  const ct = Object.fromEntries(Object.entries(record.ct).filter(([service]) => services.includes(service)));
  if (!canReplaceUpstreams({ caddyfile: record.caddyfile, ct }))
    return 'a site does not use plain HTTP to reach its container';
  const ids = replaced.map(({ id }) => id);
  return { before: existing, services, old: ids, ct, isPartial: kept.length > 0 };
}

/** Explains why a deploy is not start-first although a label requests it. */
export function startFirstWarnings(
  input: DeployInput,
  startFirst: ReturnType<typeof findStartFirstDeploy>,
): Problem[] {
  const isDenied = input.release.swap?.asked && typeof startFirst === 'string';
  return isDenied ? [startFirstUnavailableWarning(input, startFirst)] : [];
}

function startFirstUnavailableWarning({ release, comparison }: DeployInput, reason: string): Problem {
  const isPartial = comparison !== undefined && 'services' in comparison;
  const effect = isPartial ? 'The changed services are stopped' : 'The app is stopped';
  const message = `${effect} for this deploy. Start-first is not possible for ${release.swap?.services.join(', ')}, because ${reason}.`;
  return createWarning('start-first-unavailable', { message });
}

/** Returns whether the release neither creates nor drops a volume. */
function hasSameVolumes(
  old: AppRecord,
  { record, release, survey, protectedVolumes = [] }: DeployInput,
): boolean {
  const [before, after] = [old, record].map(({ volumes }) =>
    volumes
      .filter((volume) => !protectedVolumes.includes(volume))
      .toSorted()
      .join(' '),
  );
  return before === after && release.volumes.every(({ full }) => survey.volumes.includes(full));
}

type Containers = NodeSurvey['containers'];

/**
 * Returns whether each service has exactly one container, which has no data to lose and has the
 * name that the routes use.
 */
function isReplaceable(containers: Containers, old: AppRecord): boolean {
  const services = new Set(containers.map(({ service }) => service));
  return (
    services.size === containers.length && containers.every((each) => each.spare && hasRoutedName(each, old))
  );
}

const hasRoutedName = ({ service, name }: Pick<Containers[number], 'service' | 'name'>, { ct }: AppRecord) =>
  (ct[service] ?? name) === name;

/** Adds the steps of a start-first deploy up to the commit. */
export function addStartFirst(
  steps: PlanBuilder,
  input: DeployInput,
  startFirst: StartFirstDeploy,
): ReleaseSources['data'] {
  const { identity, releaseDir, record, survey } = input;
  const { before } = startFirst;
  const { name, project } = identity;
  const { master, volumes } = record;
  const deployment = { folder: releaseDir, project };
  const keep = { kind: 'keep', volumes } as const;
  const snapshotStep = volumes.length > 0 ? steps.add(master, 'take a snapshot of each volume', keep) : '';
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
  { identity, record }: DeployInput,
  { old, ct, before }: StartFirstDeploy,
): void {
  const { name, project } = identity;
  const reroute = { kind: 'stand-in', name, project, old, ct, index: before.index } as const;
  steps.add(record.master, 'prepare to route requests to the new containers', reroute);
}

/** Adds the step that removes the old containers after the commit. */
export function addRetire(
  steps: PlanBuilder,
  { identity, record }: DeployInput,
  { old, ct, before }: StartFirstDeploy,
): void {
  const { name, project } = identity;
  const ports = Object.keys(before.record.haproxy).length > 0 && { hasPorts: true };
  const retire = { kind: 'retire', name, project, old, ct, index: before.index, ...ports } as const;
  steps.add(record.master, 'drain and remove the old containers', retire);
}
