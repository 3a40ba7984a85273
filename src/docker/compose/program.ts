import { type CommandOptions, type CommandResult, runCommand } from '../../lib/command.ts';

/**
 * Runs Compose as `program`, or else as `docker compose`. The Docker CLI starts a plugin twice, first
 * to read its metadata, which doubles the time of a short command.
 */
export function runCompose(
  program: string | undefined,
  args: readonly string[],
  options: CommandOptions,
): Promise<CommandResult> {
  return program ? runCommand(program, args, options) : runCommand('docker', ['compose', ...args], options);
}
