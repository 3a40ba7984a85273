import type { FailoverSettings__Output as FailoverSettings } from '../../src/generated/covey/v1/FailoverSettings.ts';
import {
  DURABLE_LIMITS_TEXT,
  FAILOVER_STOP_TEXT,
  FAILOVER_SUSPENSION_TEXTS,
} from '../../src/lib/failover-texts.ts';
import { formatTimeSpan } from '../format.ts';
import { t, translateTerm } from '../i18n.ts';

export const FAILOVER_COST = `${t('A failover loses the writes since the last replication.')} ${translateTerm(FAILOVER_STOP_TEXT)}`;

/** Returns undefined if the app has no durable writes. */
export function describeDurable({ durable }: FailoverSettings): string | undefined {
  if (!durable) return undefined;
  const mode =
    durable === 'strict'
      ? t('Writes wait for the replica, and are rejected without it.')
      : t('Writes wait for the replica while it is available.');
  return `${mode} ${translateTerm(DURABLE_LIMITS_TEXT)}`;
}

/** Describes what happens if the app's master is lost. */
export function describeFailoverSettings({ automatic, suspension, afterMs }: FailoverSettings): string {
  if (suspension) return translateTerm(FAILOVER_SUSPENSION_TEXTS[suspension] ?? suspension);
  if (!automatic) return t('If the master is lost, the app is down until you fail over.');
  return `${t('The replica starts the app {} after the master is lost.', formatTimeSpan(afterMs))} ${FAILOVER_COST}`;
}
