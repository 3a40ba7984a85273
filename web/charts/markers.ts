import type { PastOperation__Output as PastOperation } from '../../src/generated/covey/v1/PastOperation.ts';
import { t } from '../i18n.ts';

/** An event on a time axis. */
export interface ChartMarker {
  at: number;
  label: string;
  description: string;
}

export interface PlacedMarker extends ChartMarker {
  /** From 0 at the start of the axis to 1 at its end. */
  position: number;
  /** The index of the nearest value. */
  index: number;
}

/** Returns a marker for each successful deploy, move and rollback. */
export const markersOf = (operations: readonly PastOperation[]): ChartMarker[] =>
  operations.flatMap((operation) => {
    const texts = operation.outcome === 'done' && describe(operation);
    return texts ? [{ at: operation.ended, ...texts }] : [];
  });

function describe({ operation, fromMaster, toMaster, takeover, commit }: PastOperation) {
  const texts = (label: string, detail: string) => ({ label, description: `${label} ${detail}`.trim() });
  if (operation === 'rollback') return texts(t('Rolled back'), commit.slice(0, 7));
  if (fromMaster && toMaster && fromMaster !== toMaster)
    return texts(takeover ? t('Failed over') : t('Moved'), `${fromMaster} → ${toMaster}`);
  return ['deploy', 'update'].includes(operation) && texts(t('Deployed'), commit.slice(0, 7));
}

/** Returns the markers that are on the axis, or within one interval of it. */
export function placeMarkers(markers: readonly ChartMarker[], times: readonly number[]): PlacedMarker[] {
  const [first = 0, second = 0] = times;
  const lastIndex = times.length - 1;
  return markers.flatMap((marker) => {
    const offset = (marker.at - first) / (second - first);
    if (offset < -1 || offset > lastIndex + 1) return [];
    const clamped = Math.min(lastIndex, Math.max(0, offset));
    return [{ ...marker, position: clamped / lastIndex, index: Math.round(clamped) }];
  });
}

/** The part of the axis that a label needs on the narrowest chart. */
const LABEL_WIDTH = 0.3;

/** Returns the markers whose labels do not overlap. Newer ones take precedence. */
export function labelledMarkers(markers: readonly PlacedMarker[]): PlacedMarker[] {
  const labelled: PlacedMarker[] = [];
  for (const marker of markers.toReversed())
    if (labelled.every(({ position }) => position - marker.position >= LABEL_WIDTH)) labelled.push(marker);
  return labelled;
}
