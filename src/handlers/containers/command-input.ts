import { z } from 'zod';
import type { ExecSession } from '../../docker/exec.ts';
import type { ExecInput__Output } from '../../generated/covey/v1/ExecInput.ts';
import { CoveyError } from '../../lib/errors.ts';
import { repeatedStartError, type StreamCallName } from './start-message.ts';

/** An argument may contain any character but NUL, which cannot be passed to a program. */
export const commandArgumentSchema = z.string().regex(/^[^\0]*$/u, 'must not contain a NUL character');

const terminalSizeSchema = z.object({
  rows: z.number().int().min(1).max(10_000),
  columns: z.number().int().min(1).max(10_000),
});

/** The fields that the start messages of `Exec` and `Run` share. */
export const commandSettingFields = {
  tty: z.boolean(),
  environment: z.array(
    commandArgumentSchema.regex(/^[A-Za-z_][A-Za-z0-9_]*=/, 'must have the form NAME=value'),
  ),
  user: z.string().regex(/^[A-Za-z0-9._:-]*$/, 'must be a valid user name or ID'),
  size: terminalSizeSchema.nullish(),
};

/** Forwards the caller's input and terminal sizes, no faster than the command reads its input. */
export async function forwardCommandInput(
  inputs: AsyncIterable<Pick<ExecInput__Output, 'stdin' | 'resize'> & { start?: unknown }>,
  session: ExecSession,
  call: StreamCallName,
): Promise<void> {
  for await (const { stdin, resize, start } of inputs) {
    if (start) throw repeatedStartError(call);
    if (resize) await session.resize(parseTerminalSize(resize));
    else if (stdin) await session.write(stdin);
  }
  session.endInput();
}

/** @throws CoveyError `invalid` */
function parseTerminalSize(input: unknown): { rows: number; columns: number } {
  const { success, data } = terminalSizeSchema.safeParse(input);
  if (success) return data;
  throw new CoveyError('invalid', 'Invalid terminal size: rows and columns must be between 1 and 10000.');
}
