import { upstreamsOf } from '../../app/definition/sites.ts';
import type { AppRecord } from '../../app/record.ts';
import { canStandIn } from '../../app/stand-ins.ts';
import type { Existing } from '../../cluster/records.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Survey } from '../actions/survey.ts';
import { type ReleaseSources, registerAction, type Steps } from '../plan.ts';
import type { DeployInput } from './deploy-input.ts';

/** What of a release comes up beside what runs, and what that is. */
export interface StartFirst {
  before: Existing;
  /** The services that are started. */
  services: readonly string[];
  /** Ids of the containers in whose place they come. */
  old: string[];
  /** Service -> container, by the name that routes know, of the services that are started. */
  ct: Record<string, string>;
  /** Whether others of the app run on. */
  isPart: boolean;
}

/**
 * What can be started while the release before runs on: the app stays, what is replaced has no
 * data, and nothing else changes. Then nobody waits, nor is anything stopped for a release that
 * does not come up. Else why all has to be stopped first; undefined where that is no question.
 */
export function startFirstOf(input: DeployInput): StartFirst | string | undefined {
  const { existing, record, release, survey } = input;
  const { swap } = release;
  if (!existing || existing.record.master !== record.master || input.inMaintenance || !swap) return undefined;
  const { record: old } = existing;
  const { services, kept, changed } = swap;
  const list = (names: readonly string[]) => names.join(', ');
  if (changed.length > 0) return `${list(changed)} may change too`;
  if ([old, record].some(({ balanced }) => balanced)) return 'the app runs on several nodes';
  if ([old, record].some(({ haproxy }) => Object.keys(haproxy).length > 0)) return 'the app uses HAPROXY';
  if (!hasSameVolumes(old, input)) return "the app's volumes change";
  const staying = survey.containers.filter(({ service }) => kept.includes(service));
  const replaced = survey.containers.filter(({ service }) => !kept.includes(service));
  const away = kept.filter((service) => !staying.some((each) => each.service === service));
  const unfit = staying.filter((each) => !each.lasting || !isCalled(each, record));
  const lacking = [...away, ...unfit.map(({ service }) => service)];
  if (lacking.length > 0) return `${list(lacking)} is not running or must be recreated`;
  if (replaced.length === 0 || !isReplaceable(replaced, old))
    return 'the running containers cannot be replaced side by side';
  const ct = Object.fromEntries(Object.entries(record.ct).filter(([service]) => services.includes(service)));
  if (!canStandIn({ caddyfile: record.caddyfile, ct }))
    return 'a site does not use plain HTTP to reach its container';
  const ids = replaced.map(({ id }) => id);
  return { before: existing, services, old: ids, ct, isPart: kept.length > 0 };
}

/** Explains why a deploy is not start-first although a label requests it. */
export function startFirstWarnings(
  { release: { swap } }: DeployInput,
  startFirst: ReturnType<typeof startFirstOf>,
): Problem[] {
  if (!swap?.asked || typeof startFirst !== 'string') return [];
  const services = swap.services.join(', ');
  const message = `The app is stopped for this deploy. Start-first is not possible for ${services}, because ${startFirst}.`;
  return [createWarning('start-first-unavailable', { message })];
}

/** None is to be made, and none goes. */
function hasSameVolumes(old: AppRecord, { record, release, survey, spared = [] }: DeployInput): boolean {
  const [before, after] = [old, record].map(({ volumes }) =>
    volumes
      .filter((volume) => !spared.includes(volume))
      .toSorted()
      .join(' '),
  );
  return before === after && release.volumes.every(({ full }) => survey.volumes.includes(full));
}

type Containers = Survey['containers'];

/** There is one of each service, by the name that routes know. */
function isReplaceable(containers: Containers, old: AppRecord): boolean {
  const services = new Set(containers.map(({ service }) => service));
  return services.size === containers.length && containers.every((each) => each.spare && isCalled(each, old));
}

const isCalled = ({ service, name }: Pick<Containers[number], 'service' | 'name'>, { ct }: AppRecord) =>
  (ct[service] ?? name) === name;

/** Starts it, up to what comes before the commit. */
export function addStartFirst(
  steps: Steps,
  input: DeployInput,
  startFirst: StartFirst,
): ReleaseSources['data'] {
  const { identity, folder, record, survey } = input;
  const { old, ct, before } = startFirst;
  const { name, project } = identity;
  const { master, volumes } = record;
  const here = { folder, project };
  const keep = { kind: 'keep', volumes } as const;
  const kept = volumes.length > 0 ? steps.add(master, 'take a snapshot of each volume', keep) : '';
  const had = new Set(survey.containers.map(({ service }) => service));
  const counts = startFirst.services.map((service) => [service, had.has(service) ? 2 : 1]);
  const scale = Object.fromEntries(counts);
  const there = survey.containers.map(({ id }) => id);
  const what = startFirst.isPart ? `new containers of ${startFirst.services.join(', ')}` : 'new containers';
  steps.add(master, `start the ${what} alongside the old ones`, {
    kind: 'beside',
    ...here,
    old: there,
    scale,
  });
  // What runs on may have been restarted often enough in its time to be taken for broken.
  const sites = upstreamsOf(record);
  steps.add(master, 'wait until the containers are healthy', {
    kind: 'health',
    ...here,
    sites,
    except: there,
  });
  steps.add(master, 'register the Consul health checks', registerAction(name, record, before.record));
  const { index } = before;
  const standIn = { kind: 'stand-in', name, project, old, ct, index } as const;
  steps.add(master, 'prepare to route requests to the new containers', standIn);
  return { from: kept, snapshots: {} };
}

/** After the commit. */
export function addRetire(
  steps: Steps,
  { identity, record }: DeployInput,
  { old, ct, before }: StartFirst,
): void {
  const { name, project } = identity;
  const retire = { kind: 'retire', name, project, old, ct, index: before.index } as const;
  steps.add(record.master, 'drain and remove the old containers', retire);
}
