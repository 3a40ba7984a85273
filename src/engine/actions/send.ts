import { z } from 'zod';
import type { Store } from '../../volumes/store.ts';
import { worthAnotherRound } from '../planner/rounds.ts';
import { snapshotResult } from '../results.ts';
import type { ActionOptions, Report } from './action.ts';
import { onNode, withSnapshots } from './kind.ts';

/** Sends a volume, or a snapshot of it. Resolves once the other node has stored it. */
export type HandOff = (
  volume: string,
  to: string,
  options: ActionOptions & { snapshot?: string | undefined; passing?: boolean | undefined },
) => Promise<{ snapshot: string; bytes: number }>;

interface DropDeps {
  store: Store;
  /** Returns whether a running or future transfer needs the snapshot. */
  isPinned(snapshot: string): boolean;
}

const snapshots = z.record(z.string(), z.string());

const schema = z.object({
  kind: z.literal('send'),
  volumes: z.array(z.string()),
  to: z.string(),
  /** How often at most: each round sends what was written meanwhile, as long as that gets less. */
  rounds: z.int().positive(),
  /** Volume -> snapshot that is sent instead; filled in from the step `from`. */
  snapshots: snapshots.optional(),
  from: z.string().optional(),
  /** It is kept there for one operation only, so neither side pins it as common. */
  passing: z.boolean().optional(),
  /** The operation that it lands for, where that is another app's; filled in by the coordinator. */
  landsFor: z.object({ app: z.string(), fence: z.number() }).optional(),
});

/**
 * Sends volumes to another node, in rounds; the newest snapshot that both have decides how much
 * crosses. Each round sends all, since one changes while others go. Result: the snapshots of the
 * last round as in `snapshotResult`, and the `bytes` of all.
 */
export const send = onNode({
  schema,
  leftToOthers: true, // the next replication sends it
  bytes: (result) => z.object({ bytes: z.number() }).safeParse(result).data?.bytes ?? 0,
  fill: (action, given) => {
    const { landsFor } = given;
    return { ...withSnapshots(action, given), ...(landsFor && { landsFor }) };
  },
  run: async (
    { handOff }: { handOff: HandOff },
    { volumes, to, rounds, snapshots: given = {}, passing, landsFor = {} },
    options,
  ) => {
    const mandate = { ...options.mandate, ...landsFor };
    const snapshots: Record<string, string> = {};
    const sent: number[] = [];
    do {
      const round = rounds === 1 ? '' : `round ${sent.length + 1}, `;
      const report: Report = (percent, detail) => options.report(percent, `${round}${detail}`);
      let bytes = 0;
      for (const volume of volumes) {
        const more = { report, mandate, passing, snapshot: given[volume] };
        const landed = await handOff(volume, to, { ...options, ...more });
        snapshots[volume] = landed.snapshot;
        bytes += landed.bytes;
      }
      sent.push(bytes);
      report(-1, `${(bytes / 1_000_000).toFixed(1)} MB sent`);
    } while (worthAnotherRound(sent, rounds));
    return { snapshots, bytes: sent.reduce((sum, bytes) => sum + bytes, 0) };
  },
  undo: null, // what lands there is snapshots, which do no harm
});

/** Announces another app's snapshots. Undo: removes those that came. Result: `snapshotResult`. */
export const expect = onNode({
  schema: z.object({
    kind: z.literal('expect'),
    /** Filled in from the result of the step `from`. */
    snapshots,
    from: z.string(),
  }),
  fill: withSnapshots,
  run: async (_deps: DropDeps, { snapshots }) => ({ snapshots }),
  undo: async (deps, _action, result, options) => {
    // Without a result nothing has been sent yet.
    if (result !== undefined) await remove(deps, snapshotResult.parse(result).snapshots, options);
  },
});

/** Removes what came for this operation alone, filled in as in `expect`. */
export const drop = onNode({
  schema: z.object({ kind: z.literal('drop'), snapshots, from: z.string() }),
  fill: withSnapshots,
  run: async (deps: DropDeps, { snapshots }, options) => remove(deps, snapshots, options),
  undo: null, // it comes after the commit
});

async function remove(
  { store, isPinned }: DropDeps,
  snapshots: Readonly<Record<string, string>>,
  { signal, report }: ActionOptions,
): Promise<void> {
  for (const name of Object.values(snapshots)) {
    // The other app has moved here meanwhile: it is its own, and its purge sees to it.
    if (isPinned(name)) continue;
    report(-1, name);
    await store.removeSnapshot(name, { signal });
  }
}
