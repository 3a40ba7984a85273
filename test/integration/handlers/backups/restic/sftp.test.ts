import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { aptInstall } from '../../../../../lab/host/apt.ts';
import { gitSshCommand } from '../../../../../src/git/call.ts';
import { runCommand } from '../../../../../src/lib/command.ts';
import { startSshd } from '../../../../support/sshd.ts';
import { repositoryAt, resticFixture, signal } from './stores.ts';

/** Starts an SSH server on a port other than 22. The client has the options of a peer, and no host key. */
async function setUp() {
  const { root, restic } = await resticFixture({
    // The configuration makes the test's server the default, so that nothing connects to port 22.
    ssh: async () => `${await gitSshCommand(root)} -F ${join(root, 'config')}`,
  });
  await aptInstall(['openssh-server']);
  const sshd = await startSshd(root);
  if (sshd === undefined) throw new Error('sshd is not installed.');
  onTestFinished(sshd.stop);
  await writeFile(join(root, 'config'), `Port ${sshd.port}\nIdentityFile ${sshd.key}\n`);
  const exists = (url: string) => restic.exists(repositoryAt(url), signal);
  const hintFor = (url: string) => exists(url).then(String, ({ hint }: { hint: string }) => hint);
  return { root, restic, port: sshd.port, exists, hintFor, knownHosts: join(root, 'known_hosts') };
}

it('suggests a command that adds an unknown host key, and keeps the other keys', async () => {
  const { root, restic, port, hintFor, knownHosts } = await setUp();
  const url = `sftp://root@127.0.0.1:${port}/${root}/store`;
  const [, command] = /`(\(covey .*)`/.exec(await hintFor(url)) ?? [];
  const cli = 'covey() { if [ "$3" = show ]; then echo "# other"; else cat > "$FILE"; fi; }';
  await runCommand('sh', ['-c', `${cli}; ${command}`], { env: { FILE: knownHosts } });
  expect(await readFile(knownHosts, 'utf8')).toMatch(/^# other\n/);
  await restic.create(repositoryAt(url), signal);
  expect(await readdir(join(root, 'store'))).toContain('config');
});

it('distinguishes a changed host key from an unknown one', async () => {
  const { root, port, exists, knownHosts } = await setUp();
  await runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', '', '-f', join(root, 'other')]);
  await writeFile(knownHosts, `[127.0.0.1]:${port} ${await readFile(join(root, 'other.pub'), 'utf8')}`);
  await expect(exists(`sftp://root@127.0.0.1:${port}/store`)).rejects.toMatchObject({
    code: 'denied',
    message: expect.stringContaining('has changed'),
    hint: expect.stringContaining('git.knownHosts'),
  });
});

it.each([
  [':2222/srv/covey', 'sftp://root@127.0.0.1:2222//srv/covey'],
  [':2222:/srv/covey', 'sftp://root@127.0.0.1:2222//srv/covey'],
  [':2222:covey', 'sftp://root@127.0.0.1:2222/covey'],
])('shows the form with a port if a URL ending in %s fails', async (end, corrected) => {
  const { hintFor } = await setUp();
  expect(await hintFor(`sftp:root@127.0.0.1${end}`)).toContain(`\`covey backup store ${corrected}\``);
});
