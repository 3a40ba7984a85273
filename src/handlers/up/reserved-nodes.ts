// The nodes that running first deploys have chosen. Their apps have no record yet, so concurrent deploys
// would otherwise all choose the same ones.
import { z } from 'zod';
import { PLACEMENTS_KEY } from '../../app/keys.ts';
import type { ClusterContext } from '../../cluster/context.ts';
import { ifAvailable } from '../../cluster/memory.ts';
import { updateKey } from '../../consul/update-key.ts';
import { readJson } from '../../lib/json.ts';
import type { AppNodes } from '../../placement/candidates.ts';
import { createKeyedLock } from '../../volumes/keyed-lock.ts';

const reservationsSchema = z.array(
  z.object({ app: z.string(), master: z.string(), slave: z.string(), at: z.number() }),
);

/** This node may learn of another deploy's lock this late. */
const LOCK_DELAY_MS = 10_000;

/** The deploys of one peer take turns, so that they do not retry their writes. */
const lock = createKeyedLock();

/**
 * Calls `choose` with the nodes of the other first deploys, and stores its result for them. It may be called
 * several times.
 * @param recorded the apps whose records `choose` already counts
 */
export async function reserveNodes(
  { kv, memory }: Pick<ClusterContext, 'kv' | 'memory'>,
  { app, recorded }: { app: string; recorded: readonly string[] },
  choose: (reserved: readonly AppNodes[]) => AppNodes,
  signal: AbortSignal,
): Promise<void> {
  const isRunning = ({ app: other, at }: z.output<typeof reservationsSchema>[number]) =>
    Math.abs(Date.now() - at) < LOCK_DELAY_MS || Boolean(ifAvailable(() => memory.operation(other)));
  const update = (text: string) => {
    const others = (readJson(text, reservationsSchema) ?? []).filter(
      (each) => each.app !== app && isRunning(each),
    );
    const { master, slave } = choose(others.filter((each) => !recorded.includes(each.app)));
    return JSON.stringify([...others, { app, master, slave, at: Date.now() }]);
  };
  await lock(PLACEMENTS_KEY, () =>
    updateKey(kv, PLACEMENTS_KEY, (entry) => update(entry?.value ?? ''), { signal }),
  );
}
