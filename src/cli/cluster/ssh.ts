import { isIPv6 } from 'node:net';
import { loadWholeEnvironment } from '../../config/caller.ts';
import { lastLines, quoted, run } from '../../lib/command.ts';
import { CoveyError } from '../../lib/errors.ts';
import { withOutput } from '../../lib/output-block.ts';

/** A machine as its operator reaches it: by the `ssh` of this one, with its settings and keys. */
export interface Machine {
  /** As it was named: `root@server1`, or `ssh://root@server1:2222`. */
  readonly target: string;
  /**
   * Runs a command there, which is an argument list; returns its standard output.
   * @throws CoveyError `unavailable` where SSH has no way in, or lost it; `failed` where the
   * command did not end well
   */
  run(argv: readonly string[], options: CallOptions): Promise<string>;
}

interface CallOptions {
  /** Names the command at the start of an error message. */
  what: string;
  signal: AbortSignal;
  input?: string | Uint8Array;
  /** Gets what the command prints, line by line; then nothing is returned. */
  onLine?: (line: string) => void;
}

/** Of `ssh` itself, not of the command that it runs. */
const SSH_FAILED = 255;
const LONGEST = 60 * 60_000;

const TARGET = /^(?:ssh:\/\/)?(?:[A-Za-z0-9_][\w.-]*@)?[A-Za-z0-9_][\w.-]*(?::\d+)?$/;
const USER = /^[A-Za-z0-9_][\w.-]*@/;

/** @throws CoveyError `invalid` for what names no machine */
export function machineAt(target: string): Machine {
  const hasPort = /:\d+$/.test(target);
  // ssh takes an address of IPv6 only as it is, without brackets and port.
  const isMachine = TARGET.test(target) && (!hasPort || target.startsWith('ssh://'));
  if (!isMachine && !isIPv6(target.replace(USER, ''))) {
    throw new CoveyError('invalid', `${JSON.stringify(target)} is not a valid SSH destination.`, {
      hint: 'Use the form `root@server1`, or `ssh://root@server1:2222` for another port.',
    });
  }
  // Nobody is asked: who calls may be a script, and each of several calls would ask again.
  const settings = ['BatchMode=yes', 'ConnectTimeout=15', 'ServerAliveInterval=10', 'ServerAliveCountMax=6'];
  const options = ['-T', ...settings.flatMap((setting) => ['-o', setting])];
  return {
    target,
    run: async (argv, { what, signal, input = '', onLine }) => {
      const said: string[] = [];
      const listen = (line: string) => {
        said.push(line);
        onLine?.(line);
      };
      const command = argv.map(quoted).join(' ');
      const { exitCode, stdout, stderr } = await run('ssh', [...options, target, command], {
        env: loadWholeEnvironment(),
        signal,
        input,
        timeoutMs: LONGEST,
        label: `ssh ${target}`,
        accept: Array.from({ length: 256 }, (_, status) => status),
        ...(onLine && { onLine: listen }),
      });
      if (exitCode === 0) return stdout;
      // What the command has said before the connection broke is not the reason.
      if (exitCode === SSH_FAILED) throw noWayIn(target, onLine ? (said.at(-1) ?? '') : stderr.trim());
      const words = lastLines(onLine ? said.join('\n') : stderr || stdout);
      throw new CoveyError(
        'failed',
        withOutput(`${what} failed on ${target} with exit status ${exitCode}.`, words),
      );
    },
  };
}

/** Where `ssh` goes to by its settings, in which a machine may have a name of its own. */
export async function destinationOf(target: string, signal: AbortSignal): Promise<string> {
  const { stdout } = await run('ssh', ['-G', target], { env: loadWholeEnvironment(), signal });
  return /^hostname (.+)$/m.exec(stdout)?.[1] ?? hostOf(target);
}

/** What `ssh` says when it fails, and what to do. */
const REASONS: readonly [RegExp, (target: string) => string][] = [
  [
    /IDENTIFICATION HAS CHANGED/,
    (target) =>
      `The host key has changed. If the machine was reinstalled, remove the old key with \`ssh-keygen -R ${knownAs(target)}\`.`,
  ],
  [
    /Host key verification failed/,
    (target) => `Run \`ssh ${target}\` once, compare the fingerprint, and accept the host key.`,
  ],
  [
    /Permission denied|Too many authentication failures/,
    (target) =>
      `Install your key with \`ssh-copy-id ${target}\`. If the key has a passphrase, run \`ssh-add\` first. covey does not prompt for passwords.`,
  ],
  [/Could not resolve/, () => 'Check the host name, or use the IP address, such as `root@10.0.0.1`.'],
  [
    /Connection refused|timed out|No route to host|unreachable/i,
    (target) =>
      `Check that the machine is running and that its firewall allows SSH. Test with \`ssh ${target}\`.`,
  ],
];

/** The error of an `ssh` that has no connection, or lost it. */
export function noWayIn(target: string, said: string): CoveyError {
  const hint = REASONS.find(([words]) => words.test(said))?.[1](target);
  const message = said
    ? withOutput(`The SSH connection to ${target} failed.`, said)
    : `The SSH connection to ${target} was interrupted.`;
  return new CoveyError('unavailable', message, {
    hint: hint ?? `Check that \`ssh ${target}\` works, then run the command again to resume.`,
  });
}

/** The machine's name without user, port and scheme. */
export function hostOf(target: string): string {
  const host = target.replace(/^ssh:\/\//, '').replace(/^[^@]*@/, '');
  return isIPv6(host) ? host : host.replace(/:\d+$/, '');
}

/** As the file with the keys of machines has it. */
function knownAs(target: string): string {
  const port = target.startsWith('ssh://') ? /:(\d+)$/.exec(target)?.[1] : undefined;
  return port === undefined || port === '22' ? hostOf(target) : quoted(`[${hostOf(target)}]:${port}`);
}
