import type { App__Output as App } from '../../src/generated/covey/v1/App.ts';
import type { AppRisk__Output as AppRisk } from '../../src/generated/covey/v1/AppRisk.ts';
import { formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';

/** Returns whether an app would run again with all its data, and without an operator, if its master failed. */
export const survivesNodeFailure = (risk: AppRisk | undefined): boolean =>
  risk?.failover === 'automatic' && risk.unreplicated.length === 0 && !risk.capacity.startsWith('no-');

/** Returns in a few words what happens to an app if its master fails. */
export function describeFailover(risk: AppRisk | undefined): string {
  if (!risk) return '';
  if (risk.failover === 'none') return t('Cannot fail over');
  if (risk.capacity.startsWith('no-')) return t('No capacity for a failover');
  if (risk.unreplicated.length > 0) return t('Some data is not replicated');
  return risk.failover === 'automatic' ? t('Automatic failover') : t('Manual failover');
}

/** Returns the age of the app's replica in seconds, or -1 if it has no data or no complete replica. */
export const replicaLagOf = (app: App, risk: AppRisk | undefined): number =>
  risk && app.volumes.length > 0 ? risk.atRiskSeconds : -1;

export const formatLag = (seconds: number): string => (seconds < 0 ? '–' : formatTimeSpan(seconds * 1_000));
