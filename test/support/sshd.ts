import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { runCommand } from '../../src/lib/command.ts';
import { freePort } from './free-port.ts';

/** A running SSH server. Its key grants root access. */
export interface Sshd {
  /** The path of a client configuration file that defines this server as the host `bench`. */
  config: string;
  port: number;
  /** The path of the client's private key, which is also the server's host key. */
  key: string;
  stop(): Promise<void>;
}

/**
 * Starts an SSH server on a free port, with a new key and the default ciphers. Returns undefined if
 * sshd is not installed.
 */
export async function startSshd(directory: string, address = '127.0.0.1'): Promise<Sshd | undefined> {
  const sshd = (await runCommand('which', ['sshd'], { accept: [0, 1] })).stdout.trim();
  if (sshd === '') return undefined;
  const key = join(directory, 'ssh-key');
  await runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', key]);
  await writeFile(join(directory, 'authorized'), await readFile(`${key}.pub`), { mode: 0o600 });
  await mkdir('/run/sshd', { recursive: true });
  const port = await freePort();
  const settings = [
    `ListenAddress=${address}`,
    `HostKey=${key}`,
    `AuthorizedKeysFile=${directory}/authorized`,
  ];
  const moreSettings = [
    'StrictModes=no',
    'PidFile=none',
    'UsePAM=no',
    'PermitRootLogin=yes',
    'Subsystem=sftp internal-sftp',
  ];
  const options = [...settings, ...moreSettings].flatMap((option) => ['-o', option]);
  const server = spawn(sshd, ['-D', '-e', '-f', '/dev/null', '-p', `${port}`, ...options], {
    stdio: 'ignore',
  });
  await waitUntilReady(address, port, server);
  const config = join(directory, 'ssh-config');
  const client = [
    `HostName ${address}`,
    `Port ${port}`,
    'User root',
    `IdentityFile ${key}`,
    'LogLevel ERROR',
  ];
  const trust = ['StrictHostKeyChecking no', 'UserKnownHostsFile /dev/null'];
  await writeFile(config, `${['Host bench', ...client, ...trust].join('\n  ')}\n`);
  return {
    config,
    port,
    key,
    stop: async () => {
      server.kill();
      if (server.exitCode === null) await once(server, 'exit');
    },
  };
}

async function waitUntilReady(address: string, port: number, server: ChildProcess): Promise<void> {
  while (server.exitCode === null) {
    const scan = await runCommand('ssh-keyscan', ['-T', '1', '-p', `${port}`, address], { accept: [0, 1] });
    if (scan.stdout !== '') return;
  }
  throw new Error(`sshd exited with status ${server.exitCode}`);
}
