import { z } from 'zod';
import type { RunInput__Output } from '../../../generated/covey/v1/RunInput.ts';
import { commandArgumentSchema, commandSettingFields } from '../command-input.ts';
import { readStartMessage, serviceNameSchema } from '../start-message.ts';

const runSchema = z
  .object({
    app: z.string().min(1),
    service: serviceNameSchema,
    argv: z.array(commandArgumentSchema),
    ...commandSettingFields,
    entrypoint: z.array(commandArgumentSchema),
    workdir: commandArgumentSchema.regex(/^(\/|$)/, 'must be an absolute path'),
  })
  // The service's own command could start a second database server on the same files.
  .refine(({ argv, entrypoint }) => Boolean(argv[0] || entrypoint[0]), {
    path: ['argv'],
    message: 'must name a command',
  });

export type RunRequest = z.output<typeof runSchema>;

/**
 * Reads and validates the first message, which specifies the command.
 * @throws CoveyError `invalid`
 */
export const readRunStart = (inputs: AsyncIterable<RunInput__Output>) =>
  readStartMessage(inputs, runSchema, 'run');
