import { CoveyError } from '../lib/errors.ts';
import type { Problem } from '../lib/problem.ts';
import { createWarning } from '../lib/warnings.ts';
import { indexesOfSitesNeeding } from '../render/caddyfile/site-traits.ts';
import type { AppRecord, NamedRecord } from './record.ts';

/** The fields of a record that determine which services are stopped. */
type StopFields = Pick<AppRecord, 'stopped' | 'ct'>;

type RecordedStop = NonNullable<AppRecord['stopped']>;

export function isServiceStopped({ stopped }: Pick<AppRecord, 'stopped'>, service: string): boolean {
  return Boolean(stopped) && (stopped?.services?.includes(service) ?? true);
}

/** Returns the services that must not run. */
export const stoppedServicesOf = (record: StopFields): string[] =>
  Object.keys(record.ct).filter((service) => isServiceStopped(record, service));

/** Returns those of `services`, by default all of the app's, that should run. */
export const runningServicesOf = (
  record: StopFields,
  services: readonly string[] = Object.keys(record.ct),
): string[] => services.filter((service) => !isServiceStopped(record, service));

/** Returns whether no service of the app may run. */
export const isAppStopped = (record: StopFields): boolean =>
  Boolean(record.stopped) && runningServicesOf(record).length === 0;

/**
 * Returns whether a multi-node service is stopped. Only the master serves the app's sites then,
 * because the load balancer's check of a node covers all of these services.
 */
export const isBalancingSuspended = (record: Pick<AppRecord, 'stopped' | 'balanced'>): boolean =>
  record.balanced?.services.some((service) => isServiceStopped(record, service)) ?? false;

/**
 * Returns the field `only` of a step that starts or waits for containers: those of `services` that
 * should run. The field is absent if nothing is stopped.
 */
export const onlyRunningField = (record: StopFields, services?: readonly string[]): { only?: string[] } =>
  record.stopped ? { only: runningServicesOf(record, services) } : {};

/** Returns the positions in the CADDYFILE of the sites that a stopped service serves. */
export function stoppedSiteIndexes(record: StopFields & Pick<AppRecord, 'caddyfile'>): number[] {
  if (!record.stopped) return [];
  const hosts = stoppedServicesOf(record).flatMap((service) => [service, record.ct[service] ?? service]);
  return indexesOfSitesNeeding(record, hosts);
}

/** Returns the stop after `services` have been stopped too. An empty list means the whole app. */
export function stopAfterStopping(
  record: StopFields,
  services: readonly string[],
  { by, at }: Pick<RecordedStop, 'by' | 'at'>,
): RecordedStop {
  const all = [...new Set([...stoppedServicesOf(record), ...services])].toSorted();
  const isWholeApp = services.length === 0 || Object.keys(record.ct).every((each) => all.includes(each));
  return isWholeApp ? { by, at } : { services: all, by, at };
}

/** Returns the stop that remains after `services` have started. An empty list means the whole app. */
export function stopAfterStarting(record: StopFields, services: readonly string[]): RecordedStop | null {
  const remaining = stoppedServicesOf(record).filter((service) => !services.includes(service));
  if (!record.stopped || services.length === 0 || remaining.length === 0) return null;
  return { ...record.stopped, services: remaining.toSorted() };
}

/** Returns the stop for a release with the services in `ct`. Other services are forgotten. */
export function stopForRelease({ stopped, ct }: StopFields): RecordedStop | null {
  if (!stopped?.services) return stopped ?? null;
  const services = stopped.services.filter((service) => Object.hasOwn(ct, service));
  return services.length === 0 ? null : { ...stopped, services };
}

/**
 * Returns the warning for an operation after which the app, or a part of it, is stopped.
 * @param old the record before a deploy, which may stop the app
 */
export function staysStoppedWarnings({ name, record }: NamedRecord, old?: StopFields): Problem[] {
  if (!record.stopped) return [];
  const fix = `To start the whole app, run \`covey start ${name}\`.`;
  if (old && !isAppStopped(old) && record.stopped.until_up && record.stopped.at !== old.stopped?.at) {
    const message = `This deploy stops ${name} and does not start it again. Its sites show the maintenance page.`;
    return [createWarning('app-stops', { message, fix })];
  }
  if (record.importing) {
    const message = `${name} stays stopped until its import from ${record.importing.source} has finished.`;
    return [createWarning('stays-stopped', { message })];
  }
  const services = stoppedServicesOf(record);
  const subject =
    services.length === 1
      ? `Service ${services.join()} of ${name} stays`
      : `Services ${services.join(', ')} of ${name} stay`;
  return [
    createWarning('stays-stopped', {
      message: `${isAppStopped(record) ? `${name} stays` : subject} stopped.`,
      fix,
    }),
  ];
}

/**
 * @param action what the caller wants to do, such as "start"
 * @throws CoveyError `refused` if the app's volumes may have only a part of its data
 */
export function assertNotImporting({ name, record }: NamedRecord, action: string): void {
  if (!record.importing) return;
  throw new CoveyError(
    'refused',
    `Cannot ${action} ${name}: its import from ${record.importing.source} has not finished, so its data is incomplete.`,
    {
      reason: 'import-unfinished',
      hint: `Run the same \`covey app import\` again to finish it, or \`covey app destroy ${name}\` to abandon it.`,
    },
  );
}

/**
 * A tenant's script runs in one of the app's containers, and no script may run on imported data
 * that is incomplete.
 * @throws CoveyError `refused` if the app's state does not allow the script to run
 */
export function assertScriptCanRun(app: NamedRecord, script: string): void {
  assertNotImporting(app, `run ${script} of`);
  if (!app.record.owner || !isAppStopped(app.record)) return;
  throw new CoveyError('refused', `Cannot run ${script} in a container of ${app.name}: the app is stopped.`, {
    hint: `Run \`covey start ${app.name}\` first. To keep clients away, run \`covey app maintenance on ${app.name}\` before that.`,
  });
}
