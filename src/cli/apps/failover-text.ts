import type { FailoverSettings__Output as FailoverSettings } from '../../generated/covey/v1/FailoverSettings.ts';
import { formatDuration } from '../../lib/durations.ts';
import {
  DURABLE_LIMITS_TEXT,
  FAILOVER_STOP_TEXT,
  FAILOVER_SUSPENSION_TEXTS,
} from '../../lib/failover-texts.ts';
import { sanitizeLine } from '../output.ts';

/** Describes what happens if the app's master is lost, and the cost of an automatic failover. */
export function failoverLines(app: string, settings: FailoverSettings): string[] {
  const { automatic, suspension, rebuild } = settings;
  const details = [
    ...(suspension ? [FAILOVER_SUSPENSION_TEXTS[suspension] ?? suspension] : []),
    ...(automatic ? automaticLines(settings) : []),
    ...(automatic || suspension
      ? []
      : [`If the master is lost, the app is down until you run \`covey failover now ${app}\`.`]),
    ...(isOrBecomesAutomatic(settings) ? costLines(app, settings) : []),
    ...durableLines(settings),
    ...(rebuild ? ['covey replaces a missing replica as soon as another node can store it.'] : []),
  ];
  return [
    `failover: ${automatic ? 'automatic' : 'manual'}`,
    ...details.map((line) => `  ${sanitizeLine(line)}`),
  ];
}

/** Like `failoverLines`, but describes an automatic failover only by its cost. */
export function briefFailoverLines(app: string, settings: FailoverSettings): string[] {
  if (!isOrBecomesAutomatic(settings)) return failoverLines(app, { ...settings, rebuild: false });
  const { automatic, suspension, intervalMs, unreplicated } = settings;
  const loss = intervalMs > 0 ? `, loses ${lossText(settings)}` : '';
  const details = [
    ...missingDataLines(unreplicated),
    ...(suspension ? [FAILOVER_SUSPENSION_TEXTS[suspension] ?? suspension] : []),
    `The app ${automatic ? 'pauses' : 'then pauses'} while its master is cut off. To opt out, run \`covey failover off ${app}\`.`,
  ];
  return [
    `failover: ${automatic ? 'automatic' : 'manual'}${loss}`,
    ...details.map((line) => `  ${sanitizeLine(line)}`),
  ];
}

const isOrBecomesAutomatic = ({ automatic, suspension }: FailoverSettings): boolean =>
  automatic || ['small-cluster', 'importing'].includes(suspension);

function automaticLines({ afterMs, maxAgeMs, intervalMs }: FailoverSettings): string[] {
  const limit = intervalMs > 0 ? `, unless its data is older than ${formatDuration(maxAgeMs)}` : '';
  return [`The replica starts the app ${formatDuration(afterMs)} after the master is lost${limit}.`];
}

function lossText({ intervalMs, followsWrites, durable }: FailoverSettings): string {
  const interval = formatDuration(intervalMs);
  if (durable) return `no confirmed request, and up to ${interval} of other writes`;
  if (followsWrites) return `about a second of occasional requests, and up to ${interval} of other writes`;
  return `the writes since the last replication (every ${interval})`;
}

/** Describes an app's durable writes. Returns nothing if it has none. */
export function durableLines({ durable, durablePaths, durableExcept }: FailoverSettings): string[] {
  if (!durable) return [];
  return [
    DURABLE_LIMITS_TEXT,
    'The response to each request other than GET, HEAD and OPTIONS waits until the replica has its data.',
    ...(durablePaths.length > 0 ? [`So does every response below ${durablePaths.join(', ')}.`] : []),
    ...(durableExcept.length > 0 ? [`No response below ${durableExcept.join(', ')} waits.`] : []),
    durable === 'strict'
      ? 'While the replica is gone, these requests get status 503.'
      : 'While the replica is gone, they are confirmed without it, and the app does not fail over automatically.',
  ].map(sanitizeLine);
}

function costLines(app: string, settings: FailoverSettings): string[] {
  const { intervalMs, unreplicated } = settings;
  return [
    ...(intervalMs > 0 ? [`A failover loses ${lossText(settings)}.`] : []),
    ...missingDataLines(unreplicated),
    FAILOVER_STOP_TEXT,
    `To opt out, run \`covey failover off ${app}\`.`,
  ];
}

const missingDataLines = (paths: readonly string[]): string[] =>
  paths.length > 0 ? [`After a failover, the app runs WITHOUT the data in ${paths.join(', ')}.`] : [];
