// The SSH settings that apply to all connections of one `covey cluster` command.

import { rmSync } from 'node:fs';
import { mkdtemp } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { loadFullEnvironment } from '../../config/cli-environment.ts';
import { runCommand } from '../../lib/command.ts';

interface SshSession {
  /** The paths of private keys to offer in addition to the user's own. */
  identities: readonly string[];
  /** Created for the first shared connection. */
  socketDir?: Promise<string>;
  /** The position of a destination is the name of its socket. */
  targets: string[];
}

/** ufw's `limit` rejects the sixth connection within this time. */
const IDLE_SECONDS = 30;

let session: SshSession | undefined;

/** From now on, this process offers these keys, and its calls to a machine share one connection. */
export function startSshSession(identities: readonly string[]): void {
  session = { identities, targets: [] };
}

/** A socket's path has at most 104 bytes, and ssh splits it at spaces and expands `%`. */
const USABLE_SOCKET_PARENT = /^[\w./-]{1,60}$/;

/** Creates a directory for the control sockets of `ssh`, which is removed when the process exits. */
export async function createSshSocketDir(): Promise<string> {
  const parent = USABLE_SOCKET_PARENT.test(tmpdir()) ? tmpdir() : '/tmp';
  const socketDir = await mkdtemp(join(parent, 'covey-ssh-'));
  // The connections close when they are idle.
  process.once('exit', () => rmSync(socketDir, { recursive: true, force: true }));
  return socketDir;
}

/** Returns a function that looks up the values of a setting, such as `hostname`, that `ssh` uses for a destination. */
export async function readSshConfig(target: string, signal: AbortSignal): Promise<(key: string) => string[]> {
  // If the configuration is invalid, the connection itself reports that.
  const options = { env: loadFullEnvironment(), signal, accept: [0, 255] };
  const lines = (await runCommand('ssh', ['-G', target], options)).stdout.split('\n');
  return (key) => lines.flatMap((line) => (line.startsWith(`${key} `) ? [line.slice(key.length + 1)] : []));
}

/** Returns the session's arguments for `ssh`. With `isShared: false`, they open a new connection. */
export async function sshSessionOptions(
  target: string,
  signal: AbortSignal,
  { isShared = true } = {},
): Promise<string[]> {
  const settings = isShared ? [] : ['ControlPath=none'];
  if (session) {
    const { identities, targets } = session;
    const configured = await readSshConfig(target, signal);
    // ssh stops offering its default keys once a key is named, and other nodes may need them.
    const keys = [...identities.map((path) => path.replaceAll('%', '%%')), ...configured('identityfile')];
    if (identities.length > 0) settings.push(...keys.map((path) => `IdentityFile="${path}"`));
    if (!targets.includes(target)) targets.push(target);
    // The user's own shared connection may be the only way in, for example with a second factor.
    if (isShared && configured('controlpath').length === 0) {
      session.socketDir ??= createSshSocketDir();
      settings.push(
        'ControlMaster=auto',
        `ControlPath=${await session.socketDir}/${targets.indexOf(target)}`,
        `ControlPersist=${IDLE_SECONDS}`,
      );
    }
  }
  return settings.flatMap((setting) => ['-o', setting]);
}
