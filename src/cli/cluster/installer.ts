// Runs the installer on a machine.
import type { NodeFiles } from './files.ts';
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
  await machine.run(['sh', `${NODE_INSTALL_DIR}/node/join.sh`, ...(bundle ? [] : ['--same']), ...args], {
    label: '`node/install.sh`',
    signal,
    input: bundle ?? '',
    onLine: installerMessages(onProgress),
  });
}
