import { join } from 'node:path';
import { z } from 'zod';
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import { joinSentences } from '../../lib/output-block.ts';
import { openStateFile } from '../../lib/state-file.ts';

/**
 * The highest fencing number seen of each app's lock, on disk: who has lost the lock without
 * knowing it can do nothing more, also after a restart of this peer.
 */
export interface Fences {
  /**
   * A lower number passes only if Consul's leader says that it is the lock's present one: a Consul
   * that was built anew, or restored, counts from a lower index.
   * @throws CoveyError `refused` for any other, `unavailable` where Consul cannot say it, `failed`
   * where it cannot be kept on disk
   */
  pass(app: string, fence: number): Promise<void>;
}

interface FenceDeps {
  /** The lock's index as Consul's leader knows it; it changes when it is taken or given back. */
  lockIndex(app: string): Promise<number | undefined>;
  logger: { error(message: string): void };
}

/**
 * App -> the number that passed last. EARLIER and the app -> the highest one of before Consul
 * counted anew: up to there a number may be of either time. EARLIER alone is for all others.
 */
const stored = z.record(z.string(), z.number());

/** No app's name begins so. */
const EARLIER = '*';

/** @param deps absent: nobody can be asked, and no lower number passes */
export async function openFences(folder: string, deps?: FenceDeps): Promise<Fences> {
  let isLost = false;
  const file = await openStateFile(join(folder, 'fences.json'), {
    schema: stored,
    empty: {},
    loss: {
      unreadable: ({ message }) => {
        isLost = true;
        deps?.logger.error(joinSentences([message, "This node checks each app's lock in Consul instead."]));
      },
    },
    sync: true,
  });
  if (isLost) await file.set({ [EARLIER]: Number.MAX_SAFE_INTEGER });

  const lastOf = (app: string) => file.value()[app] ?? 0;
  const earlierOf = (app: string) => file.value()[`${EARLIER}${app}`] ?? file.value()[EARLIER] ?? 0;
  const isInOrder = (app: string, fence: number) =>
    fence === lastOf(app) || fence > Math.max(lastOf(app), earlierOf(app));

  return {
    pass: async (app, fence) => {
      while (!isInOrder(app, fence)) {
        const last = lastOf(app);
        if ((await presentIndex(app, deps)) !== fence) throw overtaken(app);
        // Where somebody else passed meanwhile, only Consul knows who came later.
        if (lastOf(app) !== last) continue;
        const earlier = Math.max(last, earlierOf(app));
        await file.set({ ...file.value(), [app]: fence, [`${EARLIER}${app}`]: earlier });
        return;
      }
      await file.set({ ...file.value(), [app]: fence });
    },
  };
}

async function presentIndex(app: string, deps: FenceDeps | undefined): Promise<number | undefined> {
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

function overtaken(app: string): CoveyError {
  return new CoveyError(
    'refused',
    `This operation lost its lock, and another operation on ${app} has started since.`,
    {
      hint: `Check the app with \`covey app ${app}\`, then run the command again.`,
    },
  );
}
