import { z } from 'zod';
import { mapInBatches } from '../../lib/batches.ts';
import { formatSize } from '../../lib/bytes.ts';
import type { VolumeStore } from '../../volumes/store.ts';
import { isWorthAnotherRound } from '../planner/rounds.ts';
import { snapshotResult } from '../results.ts';
import type { ActionOptions, ReportStepProgress } from './action.ts';
import { defineNodeStep, fillSnapshots } from './kind.ts';
import type { SnapshotSetDeps } from './snapshots.ts';

/** Sends a volume, or a snapshot of it. Resolves once the other node has stored it. */
export type SendVolumeToNode = (
  volume: string,
  to: string,
  options: ActionOptions & {
    snapshot?: string | undefined;
    passing?: boolean | undefined;
    background?: boolean | undefined;
    /** The app is running, and a later step sends the remaining changes. */
    isPrecopy?: boolean | undefined;
    /** Fails instead of falling back to a full copy. */
    isUrgent?: boolean | undefined;
    /** Receives the message about a fallback in place of `report`. */
    onFallback?: (message: string) => void;
  },
) => Promise<{ snapshot: string; bytes: number }>;

interface DropDeps {
  store: VolumeStore;
  /** Returns whether a running or future transfer needs the snapshot. */
  isPinned(snapshot: string): boolean;
}

const snapshots = z.record(z.string(), z.string());

const schema = z.object({
  kind: z.literal('send'),
  volumes: z.array(z.string()),
  to: z.string(),
  /**
   * The maximum number of rounds. Each sends the writes since the last, while their size shrinks.
   */
  rounds: z.int().positive(),
  /** Volume -> the snapshot to send instead of the live volume. Filled in from the step `from`. */
  snapshots: snapshots.optional(),
  from: z.string().optional(),
  /** The target needs the snapshot only for this operation, so neither side pins it as a base. */
  passing: z.boolean().optional(),
  /** The snapshots are earlier ones. The transfer gives way to all others. */
  background: z.boolean().optional(),
  /** The receiving operation, if it belongs to another app. The coordinator fills it in. */
  landsFor: z.object({ app: z.string(), fence: z.number() }).optional(),
});

/**
 * Sends volumes to another node in rounds, incrementally from the newest snapshot that both nodes
 * have. Each round sends every volume, because one can change while the others are being sent.
 *
 * Result: the last round's snapshots, as in `snapshotResult`, and the total `bytes`.
 */
export const sendStep = defineNodeStep({
  schema,
  leftToOthers: true, // The next replication sends the data.
  bytes: (result) => z.object({ bytes: z.number() }).safeParse(result).data?.bytes ?? 0,
  fill: (action, context) => {
    const { landsFor } = context;
    return { ...fillSnapshots(action, context), ...(landsFor && { landsFor }) };
  },
  run: async (
    { handOff, sets }: { handOff: SendVolumeToNode } & SnapshotSetDeps,
    { volumes, to, rounds, snapshots: sourceSnapshots = {}, passing, background, landsFor = {} },
    options,
  ) => {
    const mandate = { ...options.mandate, ...landsFor };
    const snapshots: Record<string, string> = {};
    const sent: number[] = [];
    const { app } = options.mandate;
    const live = volumes.filter((volume) => sourceSnapshots[volume] === undefined);
    // The last round of a move is such a transfer. The app is down until it ends.
    const isUrgent = rounds === 1 && live.length > 0;
    do {
      const round = rounds === 1 ? '' : `round ${sent.length + 1}, `;
      const report: ReportStepProgress = (detail, percent) => options.report(`${round}${detail}`, percent);
      const isSet = live.length > 0 && sets?.isUsedBy(app);
      const set = isSet ? await sets?.create(app, live, { signal: options.signal, report }) : undefined;
      let bytes = 0;
      const send = async (volume: string) => {
        const overrides = { report, mandate, passing, snapshot: sourceSnapshots[volume] ?? set?.[volume] };
        const received = await handOff(volume, to, {
          ...options,
          ...overrides,
          ...(background && { background }),
          ...(isUrgent && { isUrgent }),
          ...(rounds > 1 && { isPrecopy: true }),
        });
        snapshots[volume] = received.snapshot;
        bytes += received.bytes;
      };
      // In the last round of a move, each volume's fixed latency would add to the pause.
      await mapInBatches(volumes, send, isUrgent ? PARALLEL_VOLUMES : 1);
      sent.push(bytes);
      report(`${formatSize(bytes)} sent`);
    } while (isWorthAnotherRound(sent, rounds));
    return { snapshots, bytes: sent.reduce((sum, bytes) => sum + bytes, 0) };
  },
  undo: null, // The target only receives snapshots, which are harmless.
});

const PARALLEL_VOLUMES = 4;

/**
 * Records that another app's snapshots will arrive. Undo: removes those that did. Result:
 * `snapshotResult`.
 */
export const expectStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('expect'),
    /** Filled in from the result of the step `from`. */
    snapshots,
    from: z.string(),
  }),
  fill: fillSnapshots,
  run: async (_deps: DropDeps, { snapshots }) => ({ snapshots }),
  undo: async (deps, _action, result, options) => {
    // If there is no result, nothing has been sent yet.
    if (result !== undefined) await removeSnapshots(deps, snapshotResult.parse(result).snapshots, options);
  },
});

/** Removes the snapshots that were sent only for this operation. It is filled in like `expect`. */
export const dropStep = defineNodeStep({
  schema: z.object({ kind: z.literal('drop'), snapshots, from: z.string() }),
  fill: fillSnapshots,
  run: async (deps: DropDeps, { snapshots }, options) => removeSnapshots(deps, snapshots, options),
  undo: null, // The sender still has the snapshots.
});

async function removeSnapshots(
  { store, isPinned }: DropDeps,
  snapshots: Readonly<Record<string, string>>,
  { signal, report }: ActionOptions,
): Promise<void> {
  for (const name of Object.values(snapshots)) {
    // The other app has moved here meanwhile, so its own retention handles the snapshot.
    if (isPinned(name)) continue;
    report(name);
    await store.removeSnapshot(name, { signal });
  }
}
