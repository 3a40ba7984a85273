import type { FailoverSettings__Output as FailoverSettings } from '../../src/generated/covey/v1/FailoverSettings.ts';
import { formatTimeSpan } from '../format.ts';
import { t } from '../i18n.ts';

const SUSPENSIONS: Readonly<Record<string, string>> = {
  'small-cluster': t('Failover becomes automatic when the cluster has three nodes.'),
  'slave-declined': t('Failover becomes automatic when the app has a slave.'),
  'replication-off': t('Failover cannot be automatic while replication is off for a volume.'),
  importing: t('Failover becomes automatic when the import has finished.'),
};

export const FAILOVER_COST = t(
  'A failover loses the writes since the last replication. The app stops while its master reaches neither its slave nor a majority of the nodes.',
);

/** Describes what happens if the app's master is lost. */
export function describeFailoverSettings({ automatic, suspension, afterMs }: FailoverSettings): string {
  if (suspension) return SUSPENSIONS[suspension] ?? suspension;
  if (!automatic) return t('If the master is lost, the app is down until you fail over.');
  return `${t('The slave starts the app {} after the master is lost.', formatTimeSpan(afterMs))} ${FAILOVER_COST}`;
}
