import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { aptInstall } from '../../lab/host/apt.ts';
import * as lab from '../../lab/lab.ts';
import { run } from '../../lab/run.ts';
import { startSshd } from '../support/sshd.ts';
import { must, NODES, runOn } from './support.ts';

/**
 * Starts an SFTP server on the host that stores backups in `directory`. `admit` makes a node trust
 * the server.
 */
export async function startSftpStore(directory: string) {
  await aptInstall(['openssh-server']);
  const address = (await lab.address('node1')).replace(/\d+$/, '1');
  const sshd = await startSshd(directory, address);
  if (!sshd) throw new Error('There is no sshd.');
  const nodeKeyFile = join(directory, 'node-key');
  await writeFile(nodeKeyFile, await must('node1', 'cat', '/etc/covey/ssh/id'), { mode: 0o600 });
  await writeFile(join(directory, 'authorized'), `${await run(['ssh-keygen', '-y', '-f', nodeKeyFile])}\n`);
  const [type, key] = (await readFile(`${sshd.key}.pub`, 'utf8')).split(' ');
  const knownHostsLine = `[${address}]:${sshd.port} ${type} ${key}`;
  return {
    url: `sftp://root@${address}:${sshd.port}/${directory}/by-sftp`,
    stop: sshd.stop,
    admit: async (node: string) => {
      await must(node, 'sh', '-c', 'echo "$1" >> /etc/covey/ssh/known_hosts', 'sh', knownHostsLine);
    },
  };
}

/** Gives the lab a backup store that all nodes reach. Disposing of the result removes it. */
export async function configureSftpStore(directory: string, ...options: string[]): Promise<AsyncDisposable> {
  await using cleanup = new AsyncDisposableStack();
  const { url, stop, admit } = await startSftpStore(directory);
  cleanup.defer(stop);
  cleanup.defer(async () => void (await must('node2', 'consul', 'kv', 'delete', '-recurse', 'covey/backup')));
  for (const node of NODES) await admit(node);
  const input = 'RESTIC_PASSWORD=correct horse battery staple';
  const { exitCode, stderr } = await runOn('node2', ['covey', 'backup', 'store', url, ...options], { input });
  if (exitCode !== 0) throw new Error(`Cannot set the backup store: ${stderr}`);
  return cleanup.move();
}
