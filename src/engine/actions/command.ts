import { z } from 'zod';
import type { Engine } from '../../docker/engine.ts';
import { runInService } from '../../docker/run-in-service.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { onNode } from './kind.ts';

const within = { service: z.string(), command: z.array(z.string()) };

/** In milliseconds. No other operation on the app begins meanwhile. */
const LONGEST = 3_600_000;

/** Of what ends it, in an undo: less than that may take. */
const LONGEST_END = 5 * 60_000;

/**
 * Runs a command of the app in a container that runs, and fails as that does. Undo: runs `ends`,
 * whatever had become of the command. One that fails is told of, and not tried for ever: nothing
 * else could be done to the app until it works.
 */
export const command = onNode({
  schema: z.object({
    kind: z.literal('command'),
    project: z.string(),
    /** How people call it. */
    name: z.string(),
    ...within,
    ends: z.object({ name: z.string(), ...within }).optional(),
  }),
  run: async ({ engine }: { engine: Engine }, { kind: _, ends: __, ...what }, { signal }) => {
    await runInService(engine, what, { signal, timeoutMs: LONGEST });
  },
  undo: async ({ engine }, { project, ends }, _result, { signal }) => {
    if (ends === undefined) return [];
    try {
      await runInService(engine, { project, ...ends }, { signal, timeoutMs: LONGEST_END });
      return [];
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'unavailable' || signal.aborted) throw thrown;
      return [`could not take the app out of its backup state: ${message}`];
    }
  },
});
