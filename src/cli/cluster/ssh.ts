import { lookup } from 'node:dns/promises';
import { isIPv6 } from 'node:net';
import type { Readable } from 'node:stream';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { lastLines, runCommand } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';
import { shellQuote } from '../../lib/shell-quote.ts';
import { readSshConfig, sshSessionOptions } from './ssh-session.ts';

/**
 * A machine that the CLI reaches through the local `ssh`, with the user's configuration and keys.
 */
export interface SshMachine {
  /** The destination as the user typed it: `root@server1` or `ssh://root@server1:2222`. */
  readonly target: string;
  /**
   * Runs a command, given as an argument list, on the machine and returns its standard output.
   * @throws CoveyError `unavailable` if SSH cannot connect or loses the connection, and `failed` if
   * the command exits with an error
   */
  run(argv: readonly string[], options: CallOptions): Promise<string>;
}

interface CallOptions {
  /** Names the command at the start of an error message. */
  label: string;
  signal: AbortSignal;
  input?: string | Uint8Array | Readable;
  /** Receives the command's output line by line. If it is set, `run` returns no output. */
  onLine?: (line: string) => void;
  /** Runs the command as the SSH user if sudo is not available. */
  allowsAnyUser?: boolean;
}

export const NOT_ROOT_PROBLEM =
  'The SSH user is not root and has no passwordless sudo. Connect as root, or add `USER ALL=(ALL) NOPASSWD: ALL` to a file in /etc/sudoers.d.';

/** sudo would remove SSH_CONNECTION, which has the address and port that SSH connected to. */
const BECOME_ROOT = `[ "$(id -u)" != 0 ] || exec "$@"; ! sudo -n env true 2> /dev/null || exec sudo -n -H env SSH_CONNECTION="$SSH_CONNECTION" "$@"`;

/** Returns a command that runs `argv` as root, through sudo if necessary. */
export function asRoot(argv: readonly string[], allowsAnyUser = false): string[] {
  const fallback = allowsAnyUser ? 'exec "$@"' : `echo ${shellQuote(NOT_ROOT_PROBLEM)} >&2; exit 1`;
  return ['sh', '-c', `${BECOME_ROOT}; ${fallback}`, 'sh', ...argv];
}

/** The exit status with which `ssh` reports its own failure, as opposed to the command's. */
const SSH_FAILED = 255;
const COMMAND_TIMEOUT_MS = 60 * 60_000;

const TARGET = /^(?:ssh:\/\/)?(?:[A-Za-z0-9_][\w.-]*@)?[A-Za-z0-9_][\w.-]*(?::\d+)?$/;
const USER = /^[A-Za-z0-9_][\w.-]*@/;

/** Never prompt: the caller may be a script, and each of the several calls would prompt again. */
const SETTINGS = ['BatchMode=yes', 'ConnectTimeout=15', 'ServerAliveInterval=10', 'ServerAliveCountMax=6'];

/** Returns the arguments with which `ssh` runs a command, given as an argument list. */
export function sshArguments(
  target: string,
  argv: readonly string[],
  extraOptions: readonly string[] = [],
): string[] {
  const options = ['-T', ...SETTINGS.flatMap((setting) => ['-o', setting]), ...extraOptions];
  return [...options, target, argv.map(shellQuote).join(' ')];
}

/** Like `createSshLogin`, but runs all commands as root, with the keys and connections of the session. */
export function createSshMachine(target: string): SshMachine {
  assertSshDestination(target);
  return {
    target,
    run: async (argv, options) => {
      const login = createSshLogin(target, await sshSessionOptions(target, options.signal));
      return login.run(asRoot(argv, options.allowsAnyUser), options);
    },
  };
}

function assertSshDestination(target: string): void {
  const hasPort = /:\d+$/.test(target);
  // ssh accepts an IPv6 address only without brackets and without a port.
  const isMachine = TARGET.test(target) && (!hasPort || target.startsWith('ssh://'));
  if (isMachine || isIPv6(target.replace(USER, ''))) return;
  throw new CoveyError('invalid', `${JSON.stringify(target)} is not a valid SSH destination.`, {
    hint: 'Use the form `root@server1`, or `ssh://root@server1:2222` for another port.',
  });
}

/**
 * Returns a machine on which commands run as the SSH user.
 * @param extraOptions further arguments for `ssh`
 * @throws CoveyError `invalid` if `target` is not a valid SSH destination
 */
export function createSshLogin(target: string, extraOptions: readonly string[] = []): SshMachine {
  assertSshDestination(target);
  return {
    target,
    run: async (argv, { label, signal, input = '', onLine }) => {
      const outputLines: string[] = [];
      const recordLine = (line: string) => {
        outputLines.push(line);
        onLine?.(line);
      };
      const args = sshArguments(target, argv, extraOptions);
      const { exitCode, stdout, stderr } = await runCommand('ssh', args, {
        env: loadFullEnvironment(),
        signal,
        input,
        timeoutMs: COMMAND_TIMEOUT_MS,
        label: `ssh ${target}`,
        accept: Array.from({ length: 256 }, (_, status) => status),
        ...(onLine && { onLine: recordLine }),
      });
      if (exitCode === 0) return stdout;
      // Earlier lines are the command's own output, and do not explain the lost connection.
      if (exitCode === SSH_FAILED)
        throw sshConnectionError(target, onLine ? (outputLines.at(-1) ?? '') : stderr.trim());
      const outputTail = lastLines(onLine ? outputLines.join('\n') : stderr || stdout);
      throw new CoveyError(
        'failed',
        withOutput(`${label} failed on ${target} with exit status ${exitCode}.`, outputTail),
      );
    },
  };
}

/** Where `ssh` connects to. */
export interface SshHost {
  /** Undefined if the host has no IPv4 address that the CLI can resolve. */
  address: string | undefined;
  /** False with a proxy or another port than 22, because the address may then be that of a gateway. */
  isDirect: boolean;
}

/** The target may be an alias in the configuration of `ssh`. */
export async function resolveSshHost(target: string, signal: AbortSignal): Promise<SshHost> {
  const configured = await readSshConfig(target, signal);
  const [host = sshHostOf(target)] = configured('hostname');
  // A failed lookup is ignored: the name may resolve only on an SSH proxy.
  const resolved = isIPv6(host) ? undefined : await lookup(host, { family: 4 }).catch(() => undefined);
  const hasProxy = [...configured('proxycommand'), ...configured('proxyjump')].length > 0;
  return { address: resolved?.address, isDirect: !hasProxy && configured('port').includes('22') };
}

/** Patterns in the error messages of `ssh`, with a hint for each. */
const HINTS: readonly [RegExp, (target: string) => string][] = [
  [
    /IDENTIFICATION HAS CHANGED/,
    (target) =>
      `The host key has changed. If the machine was reinstalled, remove the old key with \`ssh-keygen -R ${shellQuote(knownHostsName(target))}\`.`,
  ],
  [
    /Host key verification failed/,
    (target) => `Run \`ssh ${shellQuote(target)}\` once, compare the fingerprint, and accept the host key.`,
  ],
  [
    /UNPROTECTED PRIVATE KEY FILE/,
    () => 'ssh ignores a key that other users can read. Run `chmod 600 KEY` on the file that it names.',
  ],
  [
    /Permission denied|Too many authentication failures/,
    (target) =>
      `Load your key with \`ssh-add KEY\`, pass it with \`--identity KEY\` if the command has that option, or install it with \`ssh-copy-id ${shellQuote(target)}\`. A key with a passphrase needs \`ssh-add\`, because covey does not prompt for passwords.`,
  ],
  [/Could not resolve/, () => 'Check the host name, or use the IP address, such as `root@10.0.0.1`.'],
  [
    /Connection refused|timed out|No route to host|unreachable/i,
    (target) =>
      `Check that the machine is running and that its firewall allows SSH. Test with \`ssh ${shellQuote(target)}\`.`,
  ],
];

/** Returns the error for an SSH connection that failed or was lost. */
export function sshConnectionError(target: string, output: string): CoveyError {
  const hint = HINTS.find(([pattern]) => pattern.test(output))?.[1](target);
  const message = output
    ? withOutput(`The SSH connection to ${target} failed.`, output)
    : `The SSH connection to ${target} was interrupted.`;
  return new CoveyError('unavailable', message, {
    hint: hint ?? `Check that \`ssh ${shellQuote(target)}\` works, then run the command again to resume.`,
  });
}

/** Returns the host of an SSH destination, without user, port and scheme. */
export function sshHostOf(target: string): string {
  const host = target.replace(/^ssh:\/\//, '').replace(/^[^@]*@/, '');
  return isIPv6(host) ? host : host.replace(/:\d+$/, '');
}

/** Returns the name under which the machine appears in `known_hosts`. */
function knownHostsName(target: string): string {
  const port = target.startsWith('ssh://') ? /:(\d+)$/.exec(target)?.[1] : undefined;
  return port === undefined || port === '22' ? sshHostOf(target) : `[${sshHostOf(target)}]:${port}`;
}
