import { rm } from 'node:fs/promises';
import { execa, type ResultPromise } from 'execa';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { type CommandOptions, runCommand } from '../../lib/command.ts';
import { createSshLogin, sshArguments } from '../cluster/ssh.ts';
import { createSshSocketDir } from '../cluster/ssh-session.ts';

export const STREAM_SETTINGS = {
  stdin: 'pipe',
  stdout: 'pipe',
  stderr: 'pipe',
  encoding: 'buffer',
  buffer: { stdout: false, stderr: true },
  reject: false,
} as const;

/**
 * A command on the remote host, with binary streams. Awaiting it never throws. The result has the
 * exit status, which is `SSH_FAILED` if the connection was lost, and the bytes of standard error.
 */
export type RemoteProcess = ResultPromise<typeof STREAM_SETTINGS>;

interface RemoteCallOptions {
  signal: AbortSignal;
  input?: string | Uint8Array;
  /** Names the command at the start of an error message. The default is its first two words. */
  label?: string;
}

/** The Docker host from which an app is imported. All commands share one SSH connection. */
export interface RemoteHost {
  /** The SSH destination, such as `deploy@old.example.com`. */
  readonly name: string;
  /**
   * Runs a command and returns its standard output.
   * @throws CoveyError `unavailable` if SSH cannot connect or loses the connection, and `failed` if
   * the command exits with an error
   */
  run(argv: readonly string[], options: RemoteCallOptions): Promise<string>;
  spawn(argv: readonly string[], options: { signal: AbortSignal }): RemoteProcess;
  close(): Promise<void>;
}

/** The connection of a CLI that was killed closes after this idle time. */
const IDLE_SECONDS = 120;
const CLOSE_TIMEOUT_MS = 5_000;

/**
 * Returns the ciphers that the user's configuration allows, with AES-GCM first. Processors have instructions for
 * it, so it needs half the time of OpenSSH's default. An invalid configuration has none, and the login reports it.
 */
async function loadCiphersBySpeed(destination: string, options: CommandOptions): Promise<string[]> {
  const { stdout } = await runCommand('ssh', ['-G', '--', destination], { ...options, accept: [0, 255] });
  const { gcm = [], others = [] } = Object.groupBy(
    /^ciphers (\S+)$/m.exec(stdout)?.[1]?.split(',') ?? [],
    (cipher) => (cipher.includes('-gcm') ? 'gcm' : 'others'),
  );
  return [...gcm, ...others];
}

/**
 * Opens the SSH connection. If it breaks, the next command opens a new one.
 * @param options.identity the file of a private key
 * @throws CoveyError `invalid` or `unavailable`
 */
export async function connectRemoteHost(
  destination: string,
  { identity, signal }: { identity?: string | undefined; signal: AbortSignal },
): Promise<RemoteHost> {
  const env = loadFullEnvironment();
  const ciphers = await loadCiphersBySpeed(destination, { env, signal });
  const directory = await createSshSocketDir();
  const settings = [
    ...(ciphers.length > 0 ? [`Ciphers=${ciphers.join()}`] : []),
    'ControlMaster=auto',
    `ControlPath=${directory}/socket`,
    `ControlPersist=${IDLE_SECONDS}`,
  ];
  const options = [
    ...settings.flatMap((setting) => ['-o', setting]),
    ...(identity === undefined ? [] : ['-i', identity]),
  ];
  const removeDirectory = () => rm(directory, { recursive: true, force: true });
  try {
    const machine = createSshLogin(destination, options);
    await machine.run(['true'], { label: 'The login shell', signal });
    return {
      name: destination,
      run: (argv, call) => machine.run(argv, { label: `\`${argv.slice(0, 2).join(' ')}\``, ...call }),
      spawn: (argv, call) =>
        execa('ssh', sshArguments(destination, argv, options), {
          ...STREAM_SETTINGS,
          env,
          cancelSignal: call.signal,
        }),
      close: async () => {
        // The status is 255 if the connection has already closed.
        const closing = { env, accept: [0, 255], timeoutMs: CLOSE_TIMEOUT_MS };
        await runCommand('ssh', [...options, '-O', 'exit', destination], closing).finally(removeDirectory);
      },
    };
  } catch (thrown) {
    await removeDirectory();
    throw thrown;
  }
}
