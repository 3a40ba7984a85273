// The rules that permit a faster replacement than stopping everything. The first obstacle that applies is
// shown to the user, as a clause after "because".

import type { ComparedService } from '../../app/changes/service-change.ts';
import { hasWrittenHaproxy } from '../../app/entrances/record-routes.ts';
import { canReplaceUpstreams, upstreamsOf } from '../../app/entrances/upstreams.ts';
import type { AppRecord } from '../../app/record.ts';
import type { StartFirstSwap } from '../../app/release.ts';
import { isAppStopped, isServiceStopped } from '../../app/stopped.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import type { NodeSurvey } from '../actions/survey.ts';
import { addsLinks } from './cutover.ts';
import type { DeployBase, DeployInput, StopFirstInput } from './deploy-input.ts';
import { volumesToImport } from './driver-change.ts';
import { namesOf, type ServiceGroups } from './partial.ts';
import { containerNamesOf, runsUpdateScript } from './release-steps.ts';
import type { StartFirstDeploy } from './start-first.ts';
import { copiedPathsOf } from './volume-filling.ts';

const SEVERAL_NODES = 'the app runs on several nodes';
const HAPROXY = 'the app uses HAPROXY';
const LINKED = 'other apps are linked to it';
const NO_PLAIN_HTTP = 'a site does not use plain HTTP to reach its container';
const DATA_ROLLBACK = 'the data is rolled back too';

/** Returns why no service can keep running, or undefined if the services should be compared one by one. */
export function findFullRestartReason(input: DeployInput): string | undefined {
  const migration = findDataMigration(input);
  if (migration) return migration;
  if (rollsBackData(input)) return DATA_ROLLBACK;
  if (volumesToImport(input).length > 0 || copiedPathsOf(input).length > 0)
    return 'data is copied into a new volume';
  return runsOnSeveralNodes(input) ? SEVERAL_NODES : undefined;
}

function findDataMigration(input: DeployInput): string | undefined {
  if (input.conversions) return 'a database is converted';
  return runsUpdateScript(input) ? 'update.sh runs' : undefined;
}

const rollsBackData = ({ data }: StopFirstInput): boolean =>
  data.from === 'snapshots' && data.choices.length > 0;

const runsOnSeveralNodes = ({ existing, record }: DeployBase): boolean =>
  Boolean(existing?.record.balanced || record.balanced);

/** Whether new containers start before the old ones stop. It is empty if start-first does not apply at all. */
export interface StartFirstDecision {
  /** Set if they do. */
  startFirst?: StartFirstDeploy;
  /** Set if the services that are marked for start-first have to stop first. */
  startFirstObstacle?: string;
  /** The services that `--start-first` has to name for a partial deploy to hold no requests. */
  startFirstCandidates?: readonly string[];
}

/**
 * Decides whether the deploy is start-first. No requests are held then, and a release that fails to start
 * stops nothing.
 * @param compared set for a partial deploy
 */
export function decideStartFirst(
  input: DeployInput,
  compared: ServiceGroups | undefined,
): StartFirstDecision {
  const { existing, record, release, survey, inMaintenance } = input;
  if (!existing || addsLinks(existing.record, record)) return {};
  if (compared) return decideForChangedServices(input, existing, compared);
  const { swap } = release;
  if (!swap || existing.record.master !== record.master || inMaintenance || isAppStopped(record)) return {};
  const obstacle = findReleaseObstacle(input, existing.record, swap) ?? findOperationObstacle(input, swap);
  if (obstacle !== undefined) return { startFirstObstacle: obstacle };
  const { services, kept } = swap;
  const old = survey.containers.filter(({ service }) => !kept.includes(service)).map(({ id }) => id);
  const ct = containerNamesOf(record, services);
  return { startFirst: { before: existing, services, old, ct, isPartial: kept.length > 0 } };
}

/** A partial deploy is start-first if all of its changed servers are marked for that, and can run twice. */
function decideForChangedServices(
  input: DeployBase,
  before: ExistingRecord,
  compared: ServiceGroups,
): StartFirstDecision {
  const { record, release } = input;
  const { servers } = compared;
  const marked = namesOf(servers).filter((name) => release.swap?.services.includes(name));
  const unmarked = namesOf(servers).filter((name) => !marked.includes(name));
  const obstacle = findServiceObstacle(input, compared);
  const routed = upstreamsOf(record).map(({ container }) => container);
  const isCandidate = ({ service, canRunTwice }: ComparedService) =>
    canRunTwice && routed.includes(record.ct[service] ?? '');
  const advice = {
    startFirstCandidates: obstacle === undefined && servers.every(isCandidate) ? unmarked : [],
  };
  if (marked.length === 0) return advice;
  if (obstacle !== undefined || unmarked.length > 0)
    return { ...advice, startFirstObstacle: obstacle ?? `${unmarked.join(', ')} must be replaced too` };
  const old = servers.flatMap(({ containers }) => containers.map(({ id }) => id));
  const ct = containerNamesOf(record, marked);
  return { ...advice, startFirst: { before, services: marked, old, ct, isPartial: true } };
}

/** Returns why the changed servers of a partial deploy could not run twice, whatever their settings. */
function findServiceObstacle(
  { record, existing, survey, inMaintenance }: DeployBase,
  { changed, kept, servers }: ServiceGroups,
): string | undefined {
  if (inMaintenance) return 'the app is in maintenance mode';
  const isSpare = ({ id }: { id: string }) => survey.containers.some((each) => each.id === id && each.spare);
  const unfit = [
    ...changed.filter(({ canCreateEarly }) => !canCreateEarly),
    ...servers.filter(({ change, containers }) => change === 'removed' || !containers.every(isSpare)),
    ...servers.filter(({ service }) => isServiceStopped(record, service)),
  ];
  if (unfit.length > 0) return `${namesOf([...new Set(unfit)]).join(', ')} cannot be replaced side by side`;
  if (servers.some(({ service }) => survey.linked?.services.includes(service))) return LINKED;
  const caching = kept.filter(({ cachesAddresses }) => cachesAddresses);
  if (caching.length > 0) return `${namesOf(caching).join(', ')} would keep the address of the old container`;
  if ([record, existing?.record ?? record].some(hasWrittenHaproxy)) return HAPROXY;
  const canReroute = canReplaceUpstreams(record, namesOf(servers));
  return canReroute ? undefined : NO_PLAIN_HTTP;
}

/**
 * Returns why the release cannot start next to the running one, if its services have not been compared. The
 * replaced containers must have no data, and nothing else about the app may change.
 */
function findReleaseObstacle(
  input: StopFirstInput,
  old: AppRecord,
  { services, kept, changed }: StartFirstSwap,
): string | undefined {
  const { record, survey } = input;
  if (old.stopped) return 'one of its services is stopped';
  if (changed.length > 0) return `${changed.join(', ')} may change too`;
  if (runsOnSeveralNodes(input)) return SEVERAL_NODES;
  if ([old, record].some(({ haproxy }) => Object.keys(haproxy).length > 0)) return HAPROXY;
  if (survey.linked?.services.some((service) => !kept.includes(service))) return LINKED;
  if (!hasSameVolumes(old, input)) return "the app's volumes change";
  const staying = survey.containers.filter(({ service }) => kept.includes(service));
  const replaced = survey.containers.filter(({ service }) => !kept.includes(service));
  const missing = kept.filter((service) => !staying.some((each) => each.service === service));
  const unfit = staying.filter((each) => !each.lasting || !hasRoutedName(each, record));
  const blocking = [...missing, ...unfit.map(({ service }) => service)];
  if (blocking.length > 0) return `${blocking.join(', ')} is not running or must be recreated`;
  if (replaced.length === 0 || !isReplaceable(replaced, old))
    return 'the running containers cannot be replaced side by side';
  return canReplaceUpstreams(record, services) ? undefined : NO_PLAIN_HTTP;
}

/** Returns what else the operation does that requires a stop, although the release would not. */
function findOperationObstacle(input: DeployInput, { kept }: StartFirstSwap): string | undefined {
  const { comparison, record, newest } = input;
  if (comparison && 'restartsAll' in comparison) return comparison.restartsAll;
  const migration = findDataMigration(input);
  if (migration) return migration;
  // Containers that stay may still be on the shared network, where 0.2.0 ran previews.
  if (record.trial) return 'the app is a preview';
  if (volumesToImport(input).length > 0) return 'a volume is copied to BTRFS';
  if (newest && kept.length > 0) return 'the other services get newer images too';
  if (rollsBackData(input)) return DATA_ROLLBACK;
  const others = servicesWithOtherImage(input, kept);
  return others.length > 0 ? `the target release has another image of ${others.join(', ')}` : undefined;
}

/** Returns the service of each container of `services` that runs another image than the release has. */
function servicesWithOtherImage(
  { survey, releases, images, prepared }: DeployInput,
  services: readonly string[],
): string[] {
  const current = releases.find(({ ended }) => ended === null)?.images.services;
  const others = survey.containers.filter(({ service, image, imageId }) => {
    if (!services.includes(service)) return false;
    // A container reports the ID on its node, which may differ from that of its release.
    const newImage = prepared?.ids[service] === current?.[service] ? undefined : prepared?.ids[service];
    const targetImage = newImage ?? images?.services?.[service] ?? images?.ids[image];
    return targetImage !== undefined && targetImage !== (imageId ?? survey.images[image]);
  });
  return others.map(({ service }) => service);
}

/** Returns whether the release neither creates nor drops a volume. */
function hasSameVolumes(
  old: AppRecord,
  { record, release, survey, protectedVolumes = [] }: StopFirstInput,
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
