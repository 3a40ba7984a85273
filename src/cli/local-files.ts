import { isInPeerImage } from '../config/cli-environment.ts';
import { CoveyError } from '../lib/errors.ts';

/**
 * Rejects a command that uses the user's files if it runs in the peer's image, as it does through
 * `docker exec` or an outdated `node/covey`. A download would otherwise stay in the container.
 * @throws CoveyError `refused`
 */
export function assertSeesLocalFiles(command: string): void {
  if (!isInPeerImage()) return;
  const message = `Cannot run \`covey ${command}\` in covey's container, which does not see the node's files.`;
  throw new CoveyError('refused', message, {
    hint: "Run it with the node's `covey` command, or on your own machine. If you did, update that command by running `/opt/covey/node/install.sh`.",
  });
}
