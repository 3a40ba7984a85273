import { restoreCommandOf } from '../../app/suggested-commands.ts';
import type { ExistingRecord } from '../../cluster/records.ts';
import { statusProblem } from '../../cluster/status-reasons.ts';
import type { NodeStatus } from '../../generated/covey/v1/NodeStatus.ts';
import type { VolumeStatus } from '../../generated/covey/v1/VolumeStatus.ts';
import type { Problem } from '../../lib/problem.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import {
  BEFORE_ROLLBACK_LABEL,
  DISCARDED_LABEL,
  MISMATCH_LABEL,
  parseSnapshotName,
  REMOVED_LABEL,
  UNDONE_LABEL,
} from '../../volumes/snapshot-name.ts';

/** A node's report about one volume. */
type VolumeReport = VolumeStatus & { node: string; volume: string };

/** A volume, with the reports of all nodes. The master's report is the first. */
interface ReportedVolume {
  volume: string;
  /** The app that has or had the volume, if it still exists. */
  app: string | undefined;
  /** Undefined if no app declares the volume. */
  master: string | undefined;
  reports: VolumeReport[];
}

const SAFETY_SNAPSHOTS = [
  { label: REMOVED_LABEL, reason: 'removed-data', event: 'before the volume was removed' },
  { label: BEFORE_ROLLBACK_LABEL, reason: 'rolled-back-data', event: 'before a rollback' },
  { label: UNDONE_LABEL, reason: 'undone-data', event: 'before an operation was undone' },
  {
    label: DISCARDED_LABEL,
    reason: 'discarded-writes',
    event: 'before an undo. The app may have confirmed those writes, and no longer has them',
  },
  { label: MISMATCH_LABEL, reason: 'mismatched-data', event: 'a replica that did not match its master' },
] as const;

/** The most snapshots that the command in one notice names. */
const MAX_NAMED_SNAPSHOTS = 5;

/** An operation saves its volumes one after another, within this time. */
const SAME_OPERATION_MS = 15_000;

/**
 * Returns a notice for each safety snapshot that may be the only copy of some data, however many
 * nodes have it, and for each volume that a master has lost. Discarded writes are a problem instead.
 */
export function safetySnapshotNotices(
  records: readonly ExistingRecord[],
  nodes: readonly NodeStatus[],
): Problem[] {
  const all = reportedVolumes(records, nodes);
  const byApp = Map.groupBy(
    all.filter(({ master }) => master !== undefined),
    ({ app }) => app,
  );
  return all.flatMap((reported) => {
    const notices = [
      ...divergedNotices(reported),
      ...savedDataNotices(reported, byApp.get(reported.app) ?? []),
    ];
    const { volume, app, master, reports } = reported;
    const { node, live, trouble, newest = '' } = reports[0] ?? {};
    // An older snapshot is from an earlier volume of that name.
    const wasRemoved = notices.some(
      ({ reason, subject = '' }) => reason === 'removed-data' && subject > newest,
    );
    if (node !== master || live !== false || trouble || wasRemoved || newest === '') return notices;
    const message = `Volume ${volume} of ${app} is missing on its master ${node}.`;
    const fix = recoveryFix(reported, [newest]);
    return [...notices, statusProblem('volume-missing', { app, node, volume, message, fix })];
  });
}

function reportedVolumes(records: readonly ExistingRecord[], nodes: readonly NodeStatus[]): ReportedVolume[] {
  const owners = Map.groupBy(
    records.flatMap(({ name, record }) =>
      record.volumes.map((volume) => ({ name, volume, master: record.master })),
    ),
    ({ volume }) => volume,
  );
  const all = nodes.flatMap(({ name: node = '', volumes = [] }) =>
    volumes
      .filter(
        ({ kept, diverged, restored, live }) => kept?.length || diverged?.length || restored?.length || !live,
      )
      .map((status): VolumeReport => ({ ...status, node, volume: status.volume ?? '' })),
  );
  return [...Map.groupBy(all, ({ volume }) => volume)].map(([volume, reports]) => {
    const { name, master } = owners.get(volume)?.[0] ?? {};
    return {
      volume,
      app: name ?? reports.find(({ app }) => app)?.app,
      master,
      reports: reports.toSorted((a, b) => Number(b.node === master) - Number(a.node === master)),
    };
  });
}

/** Returns each snapshot once, oldest first, with the nodes that have it. */
function withNodes(reports: readonly VolumeReport[], field: 'kept' | 'diverged') {
  const names = [...new Set(reports.flatMap((report) => report[field] ?? []))].sort();
  return names.map((snapshot) => ({
    snapshot,
    nodes: reports.filter((report) => report[field]?.includes(snapshot)).map(({ node }) => node),
  }));
}

function divergedNotices(reported: ReportedVolume): Problem[] {
  const { app, volume, reports } = reported;
  return withNodes(reports, 'diverged').map(({ snapshot, nodes }) =>
    statusProblem('diverged-data', {
      app,
      node: nodes[0],
      volume,
      subject: snapshot,
      message: `Snapshot ${snapshot} on ${nodes.join(' and ')} contains data of ${app} that the current master does not use.`,
      fix: `To recover the data, see docs/guides/recover-files.md. ${deletionFix([snapshot])}`,
    }),
  );
}

/** @param volumes the reported volumes that the same app declares */
function savedDataNotices(reported: ReportedVolume, volumes: readonly ReportedVolume[]): Problem[] {
  const { app, volume, reports } = reported;
  const restored = reports.flatMap((report) => report.restored ?? []);
  const saved = withNodes(reports, 'kept').filter(({ snapshot }) => !restored.includes(snapshot));
  return SAFETY_SNAPSHOTS.flatMap(({ label, reason, event }) => {
    const labeled = saved.filter(({ snapshot }) => snapshot.endsWith(`@+${label}`));
    // An operation that is retried leaves a snapshot each time, so these share the newest one's notice.
    const isShared = label === UNDONE_LABEL;
    return labeled.slice(isShared ? -1 : 0).map(({ snapshot, nodes }) => {
      const names = isShared ? labeled.slice(-MAX_NAMED_SNAPSHOTS).map((each) => each.snapshot) : [snapshot];
      // No retention pattern removes the other snapshots of a destroyed app.
      const deletion =
        app === undefined && label === REMOVED_LABEL
          ? `To delete all snapshots of the volume, run \`covey snapshot remove --all --volume ${shellQuote(volume)}\`.`
          : deletionFix(names);
      return statusProblem(reason, {
        app,
        node: nodes[0],
        volume,
        subject: snapshot,
        message: `Snapshot ${snapshot} on ${nodes.join(' and ')} has the data of volume ${volume}${app ? ` of ${app}` : ''} from ${event}.`,
        fix: `${recoveryFix(reported, snapshotsSavedWith(snapshot, volumes))} ${deletion}`,
      });
    });
  });
}

/** Returns a safety snapshot, and those of the other volumes that the same operation has saved. */
function snapshotsSavedWith(snapshot: string, volumes: readonly ReportedVolume[]): string[] {
  const own = parseSnapshotName(snapshot);
  if (own?.at == null) return [snapshot];
  const { at, mark } = own;
  return volumes.flatMap(({ reports }) => {
    const [closest] = withNodes(reports, 'kept')
      .flatMap((each) => parseSnapshotName(each.snapshot) ?? [])
      .filter((each) => each.mark === mark)
      .map((each) => ({ name: each.name, gapMs: Math.abs((each.at ?? 0) - at) / 1_000 }))
      .sort((one, other) => one.gapMs - other.gapMs);
    return closest && closest.gapMs <= SAME_OPERATION_MS ? [closest.name] : [];
  });
}

const recoveryFix = ({ app = '', master }: ReportedVolume, snapshots: readonly string[]): string =>
  master === undefined
    ? 'To recover the data, see docs/guides/recover-files.md.'
    : `To restore the data, run \`${restoreCommandOf(app, snapshots)}\`.`;

const deletionFix = (snapshots: readonly string[]): string =>
  `To delete ${snapshots.length > 1 ? 'it and the earlier ones' : 'it'}, run \`covey snapshot remove ${snapshots.map(shellQuote).join(' ')}\`.`;
