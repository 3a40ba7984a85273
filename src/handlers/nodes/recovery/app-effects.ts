import { additionalNodes } from '../../../app/definition/balanced.ts';
import { snapshottedVolumes } from '../../../app/definition/schedules.ts';
import { automaticFailoverOf } from '../../../app/protection-goal.ts';
import { isAppStopped } from '../../../app/stopped.ts';
import type { RecordedApp, ViewedApp } from '../../../cluster/view.ts';
import type { RecoveredApp__Output as RecoveredApp } from '../../../generated/covey/v1/RecoveredApp.ts';
import { shellQuote } from '../../../lib/shell-quote.ts';

/** Describes what a recovery with these survivors means for an app, and the next step. */
export function describeRecoveredApp(app: ViewedApp, survivors: readonly string[]): RecoveredApp {
  if (!('record' in app))
    return {
      app: app.name,
      state: 'unknown',
      effect: 'Its record is unreadable.',
      fix: 'Run `covey status`.',
    };
  const described = survivors.includes(app.record.master)
    ? withMaster(app, survivors)
    : withoutMaster(app, survivors);
  const missing = additionalNodes(app.record).filter((node) => !survivors.includes(node));
  const services = missing.length > 0 ? ` Its services on ${missing.join(', ')} are lost.` : '';
  return { app: app.name, ...described, effect: `${described.effect}${services}` };
}

type Description = Omit<RecoveredApp, 'app'>;

function withMaster({ name, record }: RecordedApp, survivors: readonly string[]): Description {
  const { master, slave } = record;
  const isSlaveLost = slave !== null && !survivors.includes(slave);
  // Without a majority, only the slave can confirm the lease that the app needs.
  const running =
    isSlaveLost && automaticFailoverOf(record)
      ? `Is down until the recovery, and then starts again automatically on ${master}.`
      : `Keeps running on ${master}.`;
  const effect = isAppStopped(record) ? `Stays stopped on ${master}.` : running;
  if (!isSlaveLost) return { state: 'intact', effect, fix: '' };
  return {
    state: 'replica-lost',
    effect: `${effect} Its replica on ${slave} is lost.`,
    fix: `Unless covey rebuilds it, add a new replica with \`covey move ${shellQuote(name)} --to ${master} --replica NODE\`.`,
  };
}

function withoutMaster({ name, record }: RecordedApp, survivors: readonly string[]): Description {
  const { master, slave } = record;
  const app = shellQuote(name);
  if (slave !== null && survivors.includes(slave))
    return {
      state: 'needs-failover',
      effect: `Stays down, because its master ${master} is lost. A failover loses the writes since the last replication.`,
      fix: `Fail over with \`covey failover now ${app}\`.`,
    };
  const lost = `Stays down, because its master ${master} is lost and it has no surviving slave.`;
  const restore =
    snapshottedVolumes(record).length > 0
      ? 'restore it from a backup (docs/guides/backups.md, "Restore from a backup")'
      : 'deploy it again';
  return {
    state: 'no-replica',
    effect: lost,
    fix: `If ${master} can be repaired, run \`covey cluster rejoin\` there. Otherwise run \`covey app destroy ${app} --lost\` and ${restore}.`,
  };
}
