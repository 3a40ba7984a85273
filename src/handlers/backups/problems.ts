import { backupIntervalMs } from '../../app/definition/backup.ts';
import { msOutsideHours } from '../../app/hours.ts';
import { CLUSTER_APP_NAME } from '../../app/keys.ts';
import { parseDeployDate } from '../../app/record.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import { DAY_MS, formatDuration } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import type { ProblemSource } from '../feature.ts';
import type { BackupState, LastBackups } from './backup-state.ts';
import type { UpkeepState } from './store/upkeep-state.ts';

/** A single failure may be transient, so a backup is reported as failing only after this many. */
const FAILURE_THRESHOLD = 2;

const PRUNE_GRACE_MS = 3 * DAY_MS;

/**
 * Returns a problem for each backup that is failing, is older than twice its interval, or is
 * configured but not scheduled.
 */
export function backupProblems(
  state: BackupState | undefined,
  records: readonly ExistingRecord[],
  now: number,
): Problem[] {
  if (state?.readOnly)
    return [
      statusProblem('backup-not-scheduled', {
        message: 'No app is backed up, because the cluster only reads the backup store of another cluster.',
        fix: 'Run `covey backup store URL` with a store of its own, or `covey backup store --adopt` if the other cluster no longer exists.',
      }),
    ];
  const { every: defaultIntervalMs = 0, since: configuredAt = 0, hours, last } = state ?? {};
  const outsideHoursMs = hours ? msOutsideHours(hours) : 0;
  /** `app` is undefined for the backup of Consul's data. */
  const check = (
    app: string | undefined,
    { good, failed }: LastBackups,
    every: number,
    from: number,
  ): Problem[] => {
    const since = good?.at ?? from;
    const isFailing = (failed?.tries ?? 0) >= FAILURE_THRESHOLD;
    if (!isFailing && now - since <= 2 * every + outsideHoursMs) return [];
    const newest = good
      ? `The last successful backup is ${formatDuration(now - good.at)} old.`
      : 'There is no successful backup yet.';
    return [
      statusProblem(isFailing ? 'backup-failing' : 'backup-late', {
        ...(app ? { app } : { subject: 'consul' }),
        message: `The backup of ${app ?? "Consul's data"} is ${isFailing ? 'failing' : 'late'}. ${newest}${lastError(failed)}`,
        fix: app
          ? `Run \`covey backup create ${app}\` to retry now.`
          : 'Run `covey backup store` to check the backup store.',
      }),
    ];
  };
  const apps = records.flatMap(({ name, record }) => {
    const every = backupIntervalMs(record, defaultIntervalMs);
    const declared = record.backup?.every ?? 'off';
    if (state && defaultIntervalMs === 0 && declared !== 'off') {
      return statusProblem('backup-not-scheduled', {
        app: name,
        message: `${name} is configured for a backup every ${declared}, but the cluster has no backup schedule.`,
        fix: `Run \`covey backup store${configuredAt === 0 ? ' URL' : ''} --every 1d\`.`,
      });
    }
    if (every === 0 || record.importing) return [];
    const from = Math.max(configuredAt, parseDeployDate(record.deploy_date) ?? 0);
    return check(name, last?.get(name) ?? {}, every, from);
  });
  // During an upgrade, there may be no backup of Consul's data yet.
  const clusterBackups = last?.get(CLUSTER_APP_NAME);
  const consul =
    defaultIntervalMs === 0 || clusterBackups === undefined
      ? []
      : check(undefined, clusterBackups, DAY_MS, now);
  return [...apps, ...consul, ...upkeepProblems(state?.upkeep ?? {}, now)];
}

/** A failed check is a problem at once. A failed prune only costs space, so it gets some days. */
function upkeepProblems({ check, prune }: UpkeepState, now: number): Problem[] {
  const problems: Problem[] = [];
  const fix = 'See docs/reference/backups.md, "Repository maintenance".';
  if (check?.failed) {
    const message = `The check of the backup repository failed: ${check.failed.error}`;
    problems.push(statusProblem('backup-check-failed', { message, fix }));
  }
  if (prune?.failed && now - prune.failed.since >= PRUNE_GRACE_MS) {
    const message = `Old backups cannot be removed: ${prune.failed.error}`;
    problems.push(statusProblem('backup-prune-failing', { message, fix }));
  }
  return problems;
}

/**
 * Returns a problem for each app whose last verification failed, including a manual one. If
 * verification is scheduled, it also reports apps that were not verified for twice the interval.
 */
export function verificationProblems(
  state: BackupState | undefined,
  records: readonly ExistingRecord[],
  now: number,
): Problem[] {
  const { prove = 0, since: configuredAt = 0, last, proofs } = state ?? {};
  return records.flatMap(({ name, record }) => {
    const { good, failed } = proofs?.get(name) ?? {};
    const since = good?.when ?? Math.max(configuredAt, parseDeployDate(record.deploy_date) ?? 0);
    const isLate = prove > 0 && last?.get(name)?.good && now - since > 2 * prove;
    if (!failed && !isLate) return [];
    const newest = good
      ? `The newest verified backup is ${formatDuration(now - good.at)} old.`
      : 'No backup has been verified yet.';
    return statusProblem(failed ? 'verification-failed' : 'verification-late', {
      app: name,
      message: `The verification of the backup of ${name} ${failed ? 'failed' : 'is late'}. ${newest}${lastError(failed)}`,
      fix: `Run \`covey backup verify ${name}\` to retry now.`,
    });
  });
}

const lastError = (failed: { error: string } | null | undefined): string =>
  failed ? ` Last error: ${failed.error}` : '';

export const backupProblemSource =
  (state: () => BackupState | undefined): ProblemSource =>
  ({ apps, now }) => [[...backupProblems(state(), apps, now), ...verificationProblems(state(), apps, now)]];
