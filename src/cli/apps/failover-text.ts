import type { FailoverSettings__Output as FailoverSettings } from '../../generated/covey/v1/FailoverSettings.ts';
import { formatDuration } from '../../lib/durations.ts';
import { sanitizeLine } from '../output.ts';

const SUSPENSIONS: Readonly<Record<string, string>> = {
  'small-cluster': 'It becomes automatic when the cluster has three nodes, of which one can be a witness.',
  'slave-declined': 'It becomes automatic when you give the app a slave.',
  'replication-off': 'It cannot be automatic while a volume has the label `covey.replicate: "off"`.',
  importing: 'It becomes automatic when the import has finished.',
};

/** Describes what happens if the app's master is lost, and the cost of an automatic failover. */
export function failoverLines(app: string, settings: FailoverSettings): string[] {
  const { automatic, suspension, rebuild } = settings;
  const details = [
    ...(suspension ? [SUSPENSIONS[suspension] ?? suspension] : []),
    ...(automatic ? automaticLines(settings) : []),
    ...(automatic || suspension
      ? []
      : [`If the master is lost, the app is down until you run \`covey failover now ${app}\`.`]),
    ...(automatic || ['small-cluster', 'importing'].includes(suspension) ? costLines(app, settings) : []),
    ...(rebuild ? ['covey replaces a missing replica as soon as another node can store it.'] : []),
  ];
  return [
    `failover: ${automatic ? 'automatic' : 'manual'}`,
    ...details.map((line) => `  ${sanitizeLine(line)}`),
  ];
}

function automaticLines({ afterMs, maxAgeMs, intervalMs }: FailoverSettings): string[] {
  const limit = intervalMs > 0 ? `, unless its replica is older than ${formatDuration(maxAgeMs)}` : '';
  return [`The slave starts the app ${formatDuration(afterMs)} after the master is lost${limit}.`];
}

function costLines(app: string, { intervalMs, unreplicated }: FailoverSettings): string[] {
  return [
    ...(intervalMs > 0
      ? [
          `A failover loses the writes since the last replication, which runs every ${formatDuration(intervalMs)}.`,
        ]
      : []),
    ...(unreplicated.length > 0
      ? [`After a failover, the app runs WITHOUT the data in ${unreplicated.join(', ')}.`]
      : []),
    'With automatic failover, the app stops while its master reaches neither its slave nor a majority of the nodes.',
    `To opt out, run \`covey failover off ${app}\`.`,
  ];
}
