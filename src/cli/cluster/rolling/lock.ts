// Keeps two rolling commands from taking two nodes down at once. The lock is a file lock that an SSH
// session holds, so it works with peers of any version, and ends with the CLI.
import { execa } from 'execa';
import { loadFullEnvironment } from '../../../config/cli-environment.ts';
import { CoveyError } from '../../../lib/errors.ts';
import { asRoot, sshArguments, sshConnectionError } from '../ssh.ts';
import { sshSessionOptions } from '../ssh-session.ts';

const BUSY_STATUS = 75;
const HEARTBEAT_MS = 10_000;
/** Releases the lock a minute after the last heartbeat, for example if a laptop is closed. */
const HOLD_LOCK = [
  'flock',
  '--wait',
  '3',
  '--conflict-exit-code',
  `${BUSY_STATUS}`,
  '/run/covey-rolling.lock',
  'bash',
  '-c',
  'echo locked; while read -r -t 60; do :; done',
];

export interface RollingLock {
  /** Acquires the lock on each machine on which it is not held. Errors: `locked`, and those of SSH. */
  acquire(): Promise<void>;
  release(): void;
}

/** @param targets two nodes, so that one holds the lock while the other reboots */
export function createRollingLock(targets: readonly string[], signal: AbortSignal): RollingLock {
  const held = new Map<string, () => void>();

  async function acquireOn(target: string): Promise<void> {
    const options = await sshSessionOptions(target, signal);
    const session = execa('ssh', sshArguments(target, asRoot(HOLD_LOCK), options), {
      env: loadFullEnvironment(),
      cancelSignal: signal,
      reject: false,
    });
    const heartbeat = setInterval(() => session.stdin.write('\n'), HEARTBEAT_MS);
    held.set(target, () => session.kill());
    const ended = session.finally(() => {
      clearInterval(heartbeat);
      held.delete(target);
    });
    const locked = new Promise<undefined>((resolve) => {
      session.stdout.on('data', (chunk) => /^locked$/m.test(`${chunk}`) && resolve(undefined));
    });
    const failure = await Promise.race([locked, ended]);
    signal.throwIfAborted();
    if (failure === undefined) return;
    if (failure.exitCode !== BUSY_STATUS) throw sshConnectionError(target, failure.stderr.trim());
    throw new CoveyError('locked', 'Another `covey cluster upgrade` or `covey cluster reboot` is running.', {
      hint: 'Wait until it has finished. If its machine has lost the connection, the lock expires within a minute.',
    });
  }

  return {
    async acquire() {
      for (const target of targets) if (!held.has(target)) await acquireOn(target);
    },
    release() {
      for (const kill of held.values()) kill();
    },
  };
}
