// Runs the installer on a machine.
import { asCoveyError, CoveyError } from '../../lib/errors.ts';
import type { NodeFiles } from './files.ts';
import { isPullLimitError, PULL_LIMIT_HINT } from './pull-limit.ts';
import type { SetupProgressListener } from './reporter.ts';
import type { SshMachine } from './ssh.ts';

/** The directory in which the package is installed on a node. */
export const NODE_INSTALL_DIR = '/opt/covey';

/** Unpacks into a temporary directory first, so that a partial package is never installed. */
const UNPACK_SCRIPT = `set -eu
rm -rf "$1.new"
mkdir -p "$1.new"
tar -xzf - -C "$1.new"
echo "$2" > "$1.new/.made-of"
rm -rf "$1"
mv "$1.new" "$1"`;

export async function copyNodeFiles(
  machine: SshMachine,
  files: NodeFiles,
  signal: AbortSignal,
): Promise<void> {
  const argv = ['sh', '-c', UNPACK_SCRIPT, 'sh', NODE_INSTALL_DIR, files.digest];
  await machine.run(argv, { label: 'Unpacking covey', signal, input: files.archive });
}

/** Passes on the installer's own messages, and omits the output of apt and Docker. */
export const installerMessages =
  (onProgress: SetupProgressListener) =>
  (line: string): void => {
    const [, message] = /^install: (.*)$/.exec(line) ?? [];
    if (message !== undefined) onProgress(message);
  };

/**
 * Runs `node/install.sh`, which continues if the connection is lost. Without `bundle`, the node
 * keeps its settings and certificates.
 */
export async function runInstaller(
  machine: SshMachine,
  args: readonly string[],
  { bundle, onProgress, signal }: { bundle?: string; onProgress: SetupProgressListener; signal: AbortSignal },
): Promise<void> {
  const argv = ['sh', `${NODE_INSTALL_DIR}/node/join.sh`, ...(bundle ? [] : ['--same']), ...args];
  let hasHitPullLimit = false;
  const onLine = (line: string) => {
    hasHitPullLimit ||= isPullLimitError(line);
    installerMessages(onProgress)(line);
  };
  try {
    await machine.run(argv, { label: '`node/install.sh`', signal, input: bundle ?? '', onLine });
  } catch (thrown) {
    const { code, message } = asCoveyError(thrown);
    if (!hasHitPullLimit || code !== 'failed') throw thrown;
    // The installer's own error, with a remedy.
    throw new CoveyError(code, message, { cause: thrown, hint: PULL_LIMIT_HINT });
  }
}
