import { z } from 'zod';
import { formatDuration, parseInterval, parseRetention } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Release, ReleaseVolume } from '../release.ts';
import { type Balanced, perNodeVolumesOn } from './balanced.ts';
import { isCacheVolume } from './compose.ts';
import { refineWith } from './refine.ts';
import { failoverLimits } from './takeover.ts';

/** The volume labels for the replication interval, the snapshot interval and the retention. */
const LABELS = { replicate: 'covey.replicate', snapshot: 'covey.snapshot', retention: 'covey.retention' };

const DEFAULTS = { replicate: '60m', snapshot: '60m', retention: '1h:1d:1w:4w:1y' };

const PARSERS = { replicate: parseInterval, snapshot: parseInterval, retention: parseRetention };

const KINDS = ['replicate', 'snapshot', 'retention'] as const;

/**
 * One volume's schedule labels. The record stores these in a list, not by volume name, because its
 * keys must be plain identifiers.
 */
export const scheduleSchema = z.looseObject({
  /** Full name of the volume. */
  volume: z.string(),
  replicate: z.string().superRefine(refineWith(PARSERS.replicate)).optional(),
  snapshot: z.string().superRefine(refineWith(PARSERS.snapshot)).optional(),
  retention: z.string().superRefine(refineWith(PARSERS.retention)).optional(),
});

export type VolumeSchedule = z.output<typeof scheduleSchema>;

interface Scheduled {
  slave: string | null;
  schedules?: readonly VolumeSchedule[] | null | undefined;
  balanced?: Balanced | null | undefined;
}

/** The fields of a record that determine where the app's volumes are. */
interface Placement extends Scheduled {
  master: string;
  volumes: readonly string[];
}

/** Returns the schedule labels of a BTRFS volume, with their values as written. */
function labelsOf({ replicated, ofEach, labels }: ReleaseVolume): [(typeof KINDS)[number], string][] {
  const own = KINDS.map((kind) => [kind, labels[LABELS[kind]]] as const);
  return own.flatMap(([kind, text]) => ((replicated || ofEach) && text !== undefined ? [[kind, text]] : []));
}

/** Whether a volume of any driver is labelled as having no data worth a snapshot. */
export const hasSnapshotsOff = (labels: Readonly<Record<string, string>>): boolean =>
  labels[LABELS.snapshot]?.trim().toLowerCase() === 'off';

/** Returns the schedules that a release declares. Volumes without a schedule label are omitted. */
export function schedulesOf(volumes: readonly ReleaseVolume[]): VolumeSchedule[] {
  const labelled = volumes.filter((volume) => labelsOf(volume).length > 0);
  return labelled.map((volume) => ({ volume: volume.full, ...Object.fromEntries(labelsOf(volume)) }));
}

export function scheduleProblems(volume: ReleaseVolume): string[] {
  return labelsOf(volume).flatMap(([kind, text]) => {
    try {
      PARSERS[kind](text);
      return [];
    } catch (thrown) {
      return [`volume ${volume.short}: label \`${LABELS[kind]}\`: ${asCoveyError(thrown).message}`];
    }
  });
}

/**
 * Returns how many snapshots each node may retain of a volume with these labels. Errors: `invalid`.
 */
export function maxRetainedSnapshots(labels: Readonly<Record<string, string>>): number {
  const valueOfLabel = (kind: (typeof KINDS)[number]) => labels[LABELS[kind]] ?? DEFAULTS[kind];
  const every = [parseInterval(valueOfLabel('replicate')), parseInterval(valueOfLabel('snapshot'))].filter(
    (each) => each > 0,
  );
  if (every.length === 0) return 0;
  const ages = parseRetention(valueOfLabel('retention'));
  if (ages.length === 0) return Number.POSITIVE_INFINITY;
  return ages.reduce((sum, age, at) => sum + age / (ages[at - 1] ?? Math.min(...every)), 0);
}

/** The replication interval that `covey up` gives to a volume without the label. */
export const DEFAULT_SET_INTERVAL = '30s';
export const DEFAULT_SET_INTERVAL_MS = parseInterval(DEFAULT_SET_INTERVAL);

/** Returns how often a volume is replicated to the slave, in milliseconds. 0 means never. */
export function replicationIntervalMs(record: Scheduled, volume: string): number {
  if (record.slave === null) return 0;
  return parseInterval(scheduleOf(record, volume)?.replicate ?? DEFAULTS.replicate);
}

/**
 * Returns the per-node volumes that are on BTRFS. They are the only per-node volumes with a
 * schedule, because a schedule label is what makes a BTRFS volume per-node.
 */
export const perNodeBtrfsVolumes = (record: Scheduled): string[] =>
  (record.balanced?.volumes ?? []).filter((volume) => scheduleOf(record, volume) !== undefined);

/** Returns all volumes of the app that have snapshots on any node. */
export const snapshottedVolumes = (record: Placement): string[] => [
  ...record.volumes,
  ...perNodeBtrfsVolumes(record),
];

/** Returns the volumes with snapshots that the app writes to on the given node. */
export function volumesWrittenOn(node: string, record: Placement): string[] {
  const own = perNodeBtrfsVolumes(record).filter((volume) => perNodeVolumesOn(node, record).includes(volume));
  return [...(record.master === node ? record.volumes : []), ...own];
}

/**
 * Returns how often a volume is snapshotted on the node that writes to it, in milliseconds. 0 means
 * never. A volume that has a slave is snapshotted only if it has the label `covey.snapshot`.
 */
export function snapshotIntervalMs(record: Scheduled, volume: string): number {
  const label = scheduleOf(record, volume)?.snapshot;
  if (label === undefined && record.slave !== null && !perNodeBtrfsVolumes(record).includes(volume)) return 0;
  return parseInterval(label ?? DEFAULTS.snapshot);
}

export interface VolumeRetention {
  pattern: string;
  /** The node that the volume is replicated to or from. Null if it is not replicated. */
  partner: string | null;
}

/**
 * Returns how a node purges a volume's snapshots. Returns null if the record makes the node neither
 * a writer of the volume nor its slave.
 */
export function retentionOn(node: string, record: Placement, volume: string): VolumeRetention | null {
  const { master, slave } = record;
  const isReplica = slave === node && record.volumes.includes(volume);
  if (!isReplica && !volumesWrittenOn(node, record).includes(volume)) return null;
  const pattern = scheduleOf(record, volume)?.retention ?? DEFAULTS.retention;
  return {
    pattern,
    partner: replicationIntervalMs(record, volume) === 0 ? null : master === node ? slave : master,
  };
}

function scheduleOf({ schedules }: Scheduled, volume: string): VolumeSchedule | undefined {
  return schedules?.find((schedule) => schedule.volume === volume);
}

/**
 * Returns warnings about why the release's automatic failover may fail or lose data.
 * @param slave null if the app has no slave
 */
export function failoverWarnings(
  { takeover, volumes }: Pick<Release, 'takeover' | 'volumes'>,
  slave: string | null,
): Problem[] {
  const limits = failoverLimits({ takeover });
  if (limits === undefined) return [];
  const schedules = schedulesOf(volumes);
  const needsSlave = createWarning('failover-no-slave', {
    message: 'Automatic failover is not possible, because the app has no replica.',
    fix: 'Deploy with `--replica NODE`.',
  });
  const slaveWarnings = slave === null ? [needsSlave] : [];
  const volumeWarnings = volumes.flatMap(({ full: volume, replicated, labels }) => {
    if (isCacheVolume(labels)) return [];
    if (!replicated) {
      const message = `Volume ${volume} is not replicated, so it starts empty after an automatic failover.`;
      return createWarning('failover-volume-empty', { volume, message });
    }
    const every = replicationIntervalMs({ slave: 'any', schedules }, volume);
    if (every === 0)
      return createWarning('failover-no-replica', {
        volume,
        message: `Automatic failover is not possible, because replication is off for volume ${volume}.`,
        fix: 'Set an interval in the label `covey.replicate`.',
      });
    if (every < limits.maxAge) return [];
    return createWarning('failover-replica-interval', {
      volume,
      message: `Volume ${volume} is replicated every ${formatDuration(every)}, but automatic failover requires data newer than ${formatDuration(limits.maxAge)}, so it will often be refused.`,
      fix: 'Set a shorter interval in the label `covey.replicate`.',
    });
  });
  return [...slaveWarnings, ...volumeWarnings];
}
