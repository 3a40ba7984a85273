import type { Compose } from './compose/compose.ts';
import type { Engine } from './engine.ts';

/** One container that is about to be removed, or a project that compose may recreate from `dir`. */
export type RemovalTarget = { id: string } | { project: string; dir: string };

/** Is awaited before containers are removed. It must return soon, and must never reject. */
export type RemovalHook = (target: RemovalTarget) => Promise<unknown>;

export function engineWithRemovalHook(engine: Engine, hook: RemovalHook): Engine {
  return {
    ...engine,
    removeContainer: async (id, options) => {
      await hook({ id });
      return engine.removeContainer(id, options);
    },
  };
}

export function composeWithRemovalHook(compose: Compose, hook: RemovalHook): Compose {
  return {
    ...compose,
    up: async (dir, project, options) => {
      await hook({ project, dir });
      return compose.up(dir, project, options);
    },
  };
}
