import { projectOf } from '../../app/identity.ts';
import { lockKey } from '../../app/keys.ts';
import { recordedIn, type View } from '../../cluster/view.ts';
import type { Locks } from '../../consul/lock.ts';
import type { Container, Engine } from '../../docker/engine.ts';
import { firstName, settleNames } from '../../engine/actions/names.ts';
import { asCoveyError } from '../../lib/errors.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Watched } from '../../lib/watched.ts';

interface NamesDeps {
  node: string;
  engine: Pick<Engine, 'containers' | 'renameContainer'>;
  locks: Pick<Locks, 'holder'>;
  view(): View | undefined;
  /** All of the machine. */
  containers: Pick<Watched<readonly Container[]>, 'changes'>;
  logger: Logger;
}

/**
 * Gives containers the names by which routes lead to them, where somebody has had compose make them
 * anew: one that has come beside another keeps its number, and compose names by that. Ends by the
 * signal.
 */
export async function tendNames(deps: NamesDeps, signal: AbortSignal): Promise<void> {
  const { node, engine, locks, view, logger } = deps;

  async function tend(app: string, project: string): Promise<void> {
    try {
      // An operation sees to its own.
      if ((await locks.holder(lockKey(app), signal)) === undefined)
        await settleNames(engine, project, signal);
    } catch (thrown) {
      // The next change, or the next operation, tries again.
      if (!signal.aborted)
        logger.warn(
          { app },
          `Cannot rename a container to the name that the routes use: ${asCoveyError(thrown).message}`,
        );
    }
  }

  for await (const containers of deps.containers.changes(signal)) {
    for (const { name: app, record } of recordedIn(view() ?? { apps: [] })) {
      if (record.master !== node) continue;
      const project = projectOf(app);
      const known = Object.values(record.ct);
      const own = containers.filter((each) => each.project === project);
      const names = own.map(({ name }) => name);
      const isMissed = own.some((each) => {
        const name = firstName(each);
        return known.includes(name) && !names.includes(name);
      });
      if (isMissed && !signal.aborted) await tend(app, project);
    }
  }
}
