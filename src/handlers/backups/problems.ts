import { backupEvery } from '../../app/definition/backup.ts';
import { outsideOf } from '../../app/hours.ts';
import { parseDeployDate } from '../../app/record.ts';
import type { KnownBackups, LastBackups } from '../../backups/last.ts';
import { OWN } from '../../backups/store.ts';
import type { UpkeepState } from '../../backups/upkeep-state.ts';
import type { Existing } from '../../cluster/records.ts';
import { formatDuration } from '../../lib/durations.ts';
import type { Problem } from '../../lib/problem.ts';
import { statusProblem } from '../status/reasons.ts';

/** One try may fail for a reason that has passed by the next one. */
const TRIES = 2;

const DAY = 24 * 60 * 60_000;

const PRUNE_GRACE_MS = 3 * DAY;

/** The apps whose backups fail, are later than twice the interval, or are wanted and not made. */
export function backupProblems(
  known: KnownBackups | undefined,
  records: readonly Existing[],
  now: number,
): Problem[] {
  const { every: usual = 0, since: set = 0, hours, last } = known ?? {};
  const closed = hours ? outsideOf(hours) : 0;
  /** `app` is undefined for the backup of Consul's data. */
  const judge = (
    app: string | undefined,
    { good, failed }: LastBackups,
    every: number,
    from: number,
  ): Problem[] => {
    const since = good?.at ?? from;
    const isFailing = (failed?.tries ?? 0) >= TRIES;
    if (!isFailing && now - since <= 2 * every + closed) return [];
    const newest = good
      ? `The last successful backup is ${formatDuration(now - good.at)} old.`
      : 'There is no successful backup yet.';
    return [
      statusProblem(isFailing ? 'backup-failing' : 'backup-late', {
        ...(app ? { app } : { subject: 'consul' }),
        message: `The backup of ${app ?? "Consul's data"} is ${isFailing ? 'failing' : 'late'}. ${newest}${lastError(failed)}`,
        fix: app
          ? `Run \`covey backup ${app}\` to retry now.`
          : 'Run `covey backup-store` to check the backup store.',
      }),
    ];
  };
  const apps = records.flatMap(({ name, record }) => {
    const every = backupEvery(record, usual);
    const wanted = record.backup?.every ?? 'off';
    if (known && usual === 0 && wanted !== 'off') {
      return statusProblem('backup-not-scheduled', {
        app: name,
        message: `${name} is configured for a backup every ${wanted}, but the cluster has no backup schedule.`,
        fix: `Run \`covey backup-store${set === 0 ? ' URL' : ''} --every 1d\`.`,
      });
    }
    if (every === 0) return [];
    const from = Math.max(set, parseDeployDate(record.deploy_date) ?? 0);
    return judge(name, last?.get(name) ?? {}, every, from);
  });
  // While nodes are upgraded there may be none yet.
  const own = last?.get(OWN);
  const consul = usual === 0 || own === undefined ? [] : judge(undefined, own, DAY, now);
  return [...apps, ...consul, ...upkeepProblems(known?.upkeep ?? {}, now)];
}

/** A failed check is a problem at once. A failed prune only costs space, so it gets some days. */
function upkeepProblems({ check, prune }: UpkeepState, now: number): Problem[] {
  const problems: Problem[] = [];
  const fix = 'See docs/guides/backup-repository.md.';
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
 * The apps whose newest backup did not come back when it was tried, also by hand; and where a
 * schedule is set, those that nobody has proven for twice the interval.
 */
export function proofProblems(
  known: KnownBackups | undefined,
  records: readonly Existing[],
  now: number,
): Problem[] {
  const { prove = 0, since: set = 0, last, proofs } = known ?? {};
  return records.flatMap(({ name, record }) => {
    const { good, failed } = proofs?.get(name) ?? {};
    const since = good?.when ?? Math.max(set, parseDeployDate(record.deploy_date) ?? 0);
    const isLate = prove > 0 && last?.get(name)?.good && now - since > 2 * prove;
    if (!failed && !isLate) return [];
    const newest = good
      ? `The newest verified backup is ${formatDuration(now - good.at)} old.`
      : 'No backup has been verified yet.';
    return statusProblem(failed ? 'verification-failed' : 'verification-late', {
      app: name,
      message: `The verification of the backup of ${name} ${failed ? 'failed' : 'is late'}. ${newest}${lastError(failed)}`,
      fix: `Run \`covey verify ${name}\` to retry now.`,
    });
  });
}

const lastError = (failed: { error: string } | null | undefined): string =>
  failed ? ` Last error: ${failed.error}` : '';
