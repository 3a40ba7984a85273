import { isInPeerImage } from '../../config/cli-environment.ts';
import { type CommandOptions, type CommandResult, runCommand } from '../../lib/command.ts';

/**
 * Runs `docker compose`. The Docker CLI starts a plugin twice, first to read its metadata, which
 * doubles the time of a short command. In the peer's image, the plugin is therefore run directly.
 */
export function runCompose(args: readonly string[], options: CommandOptions): Promise<CommandResult> {
  return isInPeerImage()
    ? runCommand('docker-compose', args, options)
    : runCommand('docker', ['compose', ...args], options);
}
