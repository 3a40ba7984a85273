import { join } from 'node:path';
import { z } from 'zod';
import type { Logger } from '../../lib/logger.ts';
import { exists } from '../../lib/release-dirs.ts';
import { logFailedWrite, logStateLoss, openStateFile } from '../../lib/state-file.ts';

/**
 * Stores which releases this node has stopped for a move. The move can commit while the node is off
 * or cut off, so after a restart its stored records may wrongly name it as the master.
 */
export interface OutgoingMoves {
  /** Errors: `failed` if the move cannot be written to disk. */
  begin(releaseDir: string, newMaster: string): Promise<void>;
  /** Call before the release starts here again. Never throws, so that a full disk keeps no app down. */
  end(releaseDir: string): Promise<void>;
  /** Returns the new master, if a move began before this peer started and its outcome is unknown. */
  interrupted(releaseDir: string): string | undefined;
}

export async function openOutgoingMoves(
  directory: string,
  logger: Pick<Logger, 'error'>,
): Promise<OutgoingMoves> {
  const file = await openStateFile(join(directory, 'outgoing-moves.json'), {
    schema: z.record(z.string(), z.string()),
    empty: {},
    loss: logStateLoss(logger, 'an app that was moving away may start here while Consul is unreachable.'),
    sync: true,
  });
  const interrupted = new Set(Object.keys(file.value()));
  const without = (releaseDirs: readonly string[]) =>
    Object.fromEntries(Object.entries(file.value()).filter(([each]) => !releaseDirs.includes(each)));

  return {
    begin: async (releaseDir, newMaster) => {
      // The cleanup after a committed move removes the release directory.
      const finished: string[] = [];
      for (const each of Object.keys(file.value())) if (!(await exists(each))) finished.push(each);
      await file.set({ ...without(finished), [releaseDir]: newMaster });
    },
    end: async (releaseDir) => {
      interrupted.delete(releaseDir);
      if (releaseDir in file.value()) await logFailedWrite(logger, file.set(without([releaseDir])));
    },
    interrupted: (releaseDir) => (interrupted.has(releaseDir) ? file.value()[releaseDir] : undefined),
  };
}
