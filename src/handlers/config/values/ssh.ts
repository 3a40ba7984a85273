import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../../lib/command.ts';
import { invalidSettingError } from './parse.ts';

const KEYGEN_OPTIONS = { accept: [0, 1, 255], timeoutMs: 10_000 };

/** Returns the public key of a private key that ssh can use without a prompt. Errors: `invalid`. */
export async function derivePublicSshKey(privateKey: string, signal: AbortSignal): Promise<string> {
  // ssh-keygen reads a private key only from a file. This directory is in memory.
  const directory = await mkdtemp('/dev/shm/covey-key-');
  try {
    const file = join(directory, 'id');
    await writeFile(file, `${privateKey}\n`, { mode: 0o600 });
    const args = ['-y', '-P', '', '-f', file];
    const { exitCode, stdout } = await runCommand('ssh-keygen', args, { ...KEYGEN_OPTIONS, signal });
    if (exitCode !== 0) throw invalidSettingError('git.key', 'a private SSH key without a passphrase');
    return stdout.trim().split(' ', 2).join(' ');
  } finally {
    await rm(directory, { recursive: true });
  }
}

/** Checks that every line is a comment or has a host and a valid key. Errors: `invalid`. */
export async function assertKnownHosts(text: string, signal: AbortSignal): Promise<void> {
  const keys = text
    .split('\n')
    .filter((line) => !/^\s*(#|$)/.test(line))
    .map((line) => /^\s*(?:@(?:cert-authority|revoked)\s+)?\S+\s+(\S+\s+\S+)/.exec(line)?.[1] ?? '');
  const options = { ...KEYGEN_OPTIONS, signal, input: `${keys.join('\n')}\n` };
  // It prints one line for each valid key, and skips the others.
  const { exitCode, stdout } = await runCommand('ssh-keygen', ['-l', '-f', '-'], options);
  if (exitCode !== 0 || stdout.trim().split('\n').length !== keys.length)
    throw invalidSettingError(
      'git.knownHosts',
      'lines of the form HOST TYPE KEY, as `ssh-keyscan` prints them',
    );
}
