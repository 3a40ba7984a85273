import { z } from 'zod';
import type { Compose } from '../../docker/compose/compose.ts';
import type { Engine } from '../../docker/engine.ts';
import { commandOutputFilter, runInService } from '../../docker/run-in-service.ts';
import { asCoveyError } from '../../lib/errors.ts';
import { defineNodeStep } from './kind.ts';

interface CommandDeps {
  engine: Engine;
  compose: Pick<Compose, 'redactor'>;
}

const commandFields = { service: z.string(), command: z.array(z.string()) };

/** No other operation on the app can start while the command runs. */
const COMMAND_TIMEOUT_MS = 3_600_000;

/** The timeout of the `ends` command. It is shorter than the timeout of an undo. */
const END_COMMAND_TIMEOUT_MS = 5 * 60_000;

/**
 * Runs one of the app's commands in a running container, and fails if the command fails.
 * Undo: runs `ends`, whatever the outcome of the command was. If `ends` fails, the failure is
 * reported and not retried, because retrying would block all other operations on the app.
 */
export const commandStep = defineNodeStep({
  schema: z.object({
    kind: z.literal('command'),
    project: z.string(),
    /** The directory of the release whose variables are removed from the output, if it has any. */
    variablesOf: z.string().optional(),
    /** The command's name in messages. */
    name: z.string(),
    ...commandFields,
    ends: z.object({ name: z.string(), ...commandFields }).optional(),
  }),
  run: async ({ engine, compose }: CommandDeps, action, { signal }) => {
    const filter = await commandOutputFilter(
      compose,
      { releaseDir: action.variablesOf, project: action.project },
      signal,
    );
    await runInService(engine, action, { signal, timeoutMs: COMMAND_TIMEOUT_MS, filter });
  },
  undo: async ({ engine, compose }, { project, variablesOf, ends }, _result, { signal }) => {
    if (ends === undefined) return [];
    const filter = await commandOutputFilter(compose, { releaseDir: variablesOf, project }, signal);
    try {
      await runInService(engine, { project, ...ends }, { signal, timeoutMs: END_COMMAND_TIMEOUT_MS, filter });
      return [];
    } catch (thrown) {
      const { code, message } = asCoveyError(thrown);
      if (code === 'unavailable' || signal.aborted) throw thrown;
      return [`could not take the app out of its backup state: ${message}`];
    }
  },
});
