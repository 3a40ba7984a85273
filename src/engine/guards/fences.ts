import { join } from 'node:path';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { openStateFile } from '../../lib/state-file.ts';

/**
 * Stores the highest fencing number seen for each app's lock on disk. A coordinator that has lost
 * the lock without noticing can then no longer run steps, even after this peer restarts.
 */
export interface Fences {
  /**
   * Accepts and stores a fencing number. A lower number than before is accepted only if the Consul
   * leader confirms that it is the lock's current index, because a rebuilt or restored Consul
   * restarts from a lower index.
   * @throws CoveyError `refused` for any other lower number, `unavailable` if Consul cannot be
   * queried, `failed` if the number cannot be written to disk
   */
  pass(app: string, fence: number): Promise<void>;
  /** Counts the calls of `pass` since this peer started. Each step and each transfer of an operation makes one. */
  passCount(app: string): number;
  /**
   * Call before background work acquires the app's lock. If the lock's index is lower than a number
   * that this process has accepted, a restore of Consul may have interrupted that operation. Its
   * coordinator can rewrite the journal only until the lock is acquired again.
   * @throws CoveyError `locked` for a limited time in that case, `unavailable` if Consul cannot be
   * queried
   */
  assertNoLostJournal(app: string): Promise<void>;
}

/** A coordinator may notice a restore 30 s late, and then tries to rewrite its journal for 30 s. */
const JOURNAL_REWRITE_MS = 60_000;

interface FenceDeps {
  /** Reads the lock's index from the Consul leader. It changes on each acquire and release. */
  lockIndex(app: string): Promise<number | undefined>;
  logger: { error(message: string): void };
}

/**
 * The contents of fences.json:
 * - `APP`: the last accepted number.
 * - `*APP`: the highest number from before Consul's index was reset. Any number up to it may be
 *   from before or after the reset.
 * - `*`: the default for `*APP`.
 */
const fencesSchema = z.record(z.string(), z.number());

/** No app name starts with this prefix. */
const EARLIER_PREFIX = '*';

/** @param deps if absent, Consul cannot be queried, and every lower number is rejected */
export async function openFences(directory: string, deps?: FenceDeps): Promise<Fences> {
  let isLost = false;
  const file = await openStateFile(join(directory, 'fences.json'), {
    schema: fencesSchema,
    empty: {},
    loss: {
      unreadable: ({ message }) => {
        isLost = true;
        deps?.logger.error(joinSentences([message, "This node checks each app's lock in Consul instead."]));
      },
    },
    sync: true,
  });
  if (isLost) await file.set({ [EARLIER_PREFIX]: Number.MAX_SAFE_INTEGER });

  const lastOf = (app: string) => file.value()[app] ?? 0;
  const earlierOf = (app: string) =>
    file.value()[`${EARLIER_PREFIX}${app}`] ?? file.value()[EARLIER_PREFIX] ?? 0;
  const isInOrder = (app: string, fence: number) =>
    fence === lastOf(app) || fence > Math.max(lastOf(app), earlierOf(app));

  /** The last number that this process accepted, and when it first found the lock's index lower. */
  const accepted = new Map<string, { fence: number; lowerSince?: number }>();

  const passCounts = new Map<string, number>();
  const passCount = (app: string) => passCounts.get(app) ?? 0;

  return {
    passCount,
    assertNoLostJournal: async (app) => {
      const last = accepted.get(app);
      if (!last || ((await readLockIndex(app, deps)) ?? 0) >= last.fence) return;
      last.lowerSince ??= performance.now();
      if (performance.now() - last.lowerSince < JOURNAL_REWRITE_MS)
        throw new CoveyError('locked', `A restore of Consul may have interrupted an operation on ${app}.`);
    },
    pass: async (app, fence) => {
      passCounts.set(app, passCount(app) + 1);
      while (!isInOrder(app, fence)) {
        const last = lastOf(app);
        if ((await readLockIndex(app, deps)) !== fence) throw lostLockError(app);
        // If another number was accepted meanwhile, only Consul can tell which one is newer.
        if (lastOf(app) !== last) continue;
        const earlier = Math.max(last, earlierOf(app));
        accepted.set(app, { fence });
        await file.set({ ...file.value(), [app]: fence, [`${EARLIER_PREFIX}${app}`]: earlier });
        return;
      }
      accepted.set(app, { fence });
      await file.set({ ...file.value(), [app]: fence });
    },
  };
}

async function readLockIndex(app: string, deps: FenceDeps | undefined): Promise<number | undefined> {
  try {
    return await deps?.lockIndex(app);
  } catch (thrown) {
    throw new CoveyError(
      'unavailable',
      `This node may have seen a later operation on ${app}, and cannot check in Consul which operation holds the lock: ${asCoveyError(thrown).message}`,
      {
        cause: thrown,
        hint: 'Check Consul with `docker exec covey-consul consul members`, and run the command again when it responds.',
      },
    );
  }
}

function lostLockError(app: string): CoveyError {
  return new CoveyError(
    'refused',
    `This operation lost its lock, and another operation on ${app} has started since.`,
    {
      hint: `Check the app with \`covey app show ${app}\`, then run the command again.`,
    },
  );
}
