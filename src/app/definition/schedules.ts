import { z } from 'zod';
import { formatDuration, parseInterval, parseRetention } from '../../lib/durations.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Problem } from '../../lib/problem.ts';
import { createWarning } from '../../lib/warnings.ts';
import type { Release, Volume } from '../release.ts';
import { type Balanced, ownVolumesOn } from './balanced.ts';
import { takeoverBounds } from './takeover.ts';
import { told } from './told.ts';

/** Labels of a volume: how often it is replicated and snapshotted, which snapshots stay. */
const LABELS = { replicate: 'covey.replicate', snapshot: 'covey.snapshot', retention: 'covey.retention' };

const DEFAULTS = { replicate: '60m', snapshot: '60m', retention: '1h:1d:1w:4w:1y' };

const PARSERS = { replicate: parseInterval, snapshot: parseInterval, retention: parseRetention };

const KINDS = ['replicate', 'snapshot', 'retention'] as const;

/** One volume's labels. The record has a list: its keys have to be plain identifiers. */
export const scheduleSchema = z.looseObject({
  /** Full name of the volume. */
  volume: z.string(),
  replicate: z.string().superRefine(told(PARSERS.replicate)).optional(),
  snapshot: z.string().superRefine(told(PARSERS.snapshot)).optional(),
  retention: z.string().superRefine(told(PARSERS.retention)).optional(),
});

export type Schedule = z.output<typeof scheduleSchema>;

interface Scheduled {
  slave: string | null;
  schedules?: readonly Schedule[] | null | undefined;
  balanced?: Balanced | null | undefined;
}

/** Of a record, where its volumes are. */
interface Placed extends Scheduled {
  master: string;
  volumes: readonly string[];
}

/** Our labels of a volume that is on BTRFS, as they say it. */
function labelsOf({ replicated, ofEach, labels }: Volume): [(typeof KINDS)[number], string][] {
  const own = KINDS.map((kind) => [kind, labels[LABELS[kind]]] as const);
  return own.flatMap(([kind, text]) => ((replicated || ofEach) && text !== undefined ? [[kind, text]] : []));
}

/** Whether a volume of any driver says that it holds nothing which anybody would miss. */
export const wantsNoSnapshots = (labels: Readonly<Record<string, string>>): boolean =>
  labels[LABELS.snapshot]?.trim().toLowerCase() === 'off';

/** The schedules that a release asks for: only volumes that have a label of ours are named. */
export function schedulesOf(volumes: readonly Volume[]): Schedule[] {
  const labelled = volumes.filter((volume) => labelsOf(volume).length > 0);
  return labelled.map((volume) => ({ volume: volume.full, ...Object.fromEntries(labelsOf(volume)) }));
}

export function scheduleProblems(volume: Volume): string[] {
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
 * How many snapshots there may be of a volume with these labels, on each of its nodes. Errors:
 * `invalid`.
 */
export function mostSnapshots(labels: Readonly<Record<string, string>>): number {
  const said = (kind: (typeof KINDS)[number]) => labels[LABELS[kind]] ?? DEFAULTS[kind];
  const every = [parseInterval(said('replicate')), parseInterval(said('snapshot'))].filter(
    (each) => each > 0,
  );
  if (every.length === 0) return 0;
  const ages = parseRetention(said('retention'));
  if (ages.length === 0) return Number.POSITIVE_INFINITY;
  return ages.reduce((sum, age, at) => sum + age / (ages[at - 1] ?? Math.min(...every)), 0);
}

/** How often a volume of an app goes to its slave, in milliseconds; 0: never. */
export function replicateEvery(record: Scheduled, volume: string): number {
  if (record.slave === null) return 0;
  return parseInterval(ownOf(record, volume)?.replicate ?? DEFAULTS.replicate);
}

/**
 * The volumes on BTRFS of which each of several nodes has its own. These alone of such volumes have
 * a schedule, as they are made what they are by a label.
 */
export const volumesOfEach = (record: Scheduled): string[] =>
  (record.balanced?.volumes ?? []).filter((volume) => ownOf(record, volume) !== undefined);

/** All volumes of an app that have snapshots, on whichever node. */
export const snapshotted = (record: Placed): string[] => [...record.volumes, ...volumesOfEach(record)];

/** Those of them that are written to on that node. */
export function writtenOn(node: string, record: Placed): string[] {
  const own = volumesOfEach(record).filter((volume) => ownVolumesOn(node, record).includes(volume));
  return [...(record.master === node ? record.volumes : []), ...own];
}

/**
 * How often a volume is snapshotted where it is written to, in ms; 0: never. One that has a slave
 * takes the label for it.
 */
export function snapshotEvery(record: Scheduled, volume: string): number {
  const label = ownOf(record, volume)?.snapshot;
  if (label === undefined && record.slave !== null && !volumesOfEach(record).includes(volume)) return 0;
  return parseInterval(label ?? DEFAULTS.snapshot);
}

export interface Retention {
  pattern: string;
  /** The node that the volume goes to or comes from; null where it is not replicated. */
  partner: string | null;
}

/** How a node purges the snapshots of a volume; null where the record gives it no part in that. */
export function retentionOn(node: string, record: Placed, volume: string): Retention | null {
  const { master, slave } = record;
  const isReplica = slave === node && record.volumes.includes(volume);
  if (!isReplica && !writtenOn(node, record).includes(volume)) return null;
  const pattern = ownOf(record, volume)?.retention ?? DEFAULTS.retention;
  return { pattern, partner: replicateEvery(record, volume) === 0 ? null : master === node ? slave : master };
}

function ownOf({ schedules }: Scheduled, volume: string): Schedule | undefined {
  return schedules?.find((schedule) => schedule.volume === volume);
}

/** Why a takeover that a release asks for may fail or lose data. `slave` null: there is none. */
export function takeoverCaveats(
  { takeover, volumes }: Pick<Release, 'takeover' | 'volumes'>,
  slave: string | null,
): Problem[] {
  const bounds = takeoverBounds({ takeover });
  if (bounds === undefined) return [];
  const schedules = schedulesOf(volumes);
  const needsSlave = createWarning('failover-no-slave', {
    message: 'Automatic failover is not possible, because the app has no slave.',
    fix: 'Deploy with `--slave NODE`.',
  });
  const none = slave === null ? [needsSlave] : [];
  const each = volumes.flatMap(({ full: volume, replicated }) => {
    if (!replicated) {
      const message = `Volume ${volume} is not replicated, so it starts empty after an automatic failover.`;
      return createWarning('failover-volume-empty', { volume, message });
    }
    const every = replicateEvery({ slave: 'any', schedules }, volume);
    if (every === 0)
      return createWarning('failover-no-replica', {
        volume,
        message: `Automatic failover is not possible, because replication is off for volume ${volume}.`,
        fix: 'Set an interval in the label `covey.replicate`.',
      });
    if (every < bounds.maxAge) return [];
    return createWarning('failover-replica-interval', {
      volume,
      message: `Volume ${volume} is replicated every ${formatDuration(every)}, but automatic failover requires replicas newer than ${formatDuration(bounds.maxAge)}, so it will often be refused.`,
      fix: 'Set a shorter interval in the label `covey.replicate`.',
    });
  });
  return [...none, ...each];
}

/** Warns if the app has automatic failover, and Consul would have no majority after a loss. */
export function majorityWarnings(
  { takeover }: Pick<Release, 'takeover'>,
  members: readonly { server: boolean; state: string }[],
): Problem[] {
  const servers = members.filter(({ server, state }) => server && state !== 'left').length;
  if (!takeover || servers - 1 > servers / 2) return [];
  return [
    createWarning('failover-no-majority', {
      message: `Automatic failover is not possible with ${servers} Consul ${servers === 1 ? 'server' : 'servers'}: losing one leaves no majority.`,
      fix: 'Add a witness. See docs/guides/failover.md, "Two nodes and a witness".',
    }),
  ];
}
