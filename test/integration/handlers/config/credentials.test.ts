import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { aptInstall } from '../../../../lab/host/apt.ts';
import { clusterCredentialDirs } from '../../../../src/config/live-settings.ts';
import { createRegistry } from '../../../../src/docker/images/registry.ts';
import { releasesFeature } from '../../../../src/handlers/releases/feature.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { type Sshd, startSshd } from '../../../support/sshd.ts';
import { cleanup, PASSWORD, root, signal, startPeer, useSettingsCluster } from './cluster.ts';

useSettingsCluster();

const generateKey = (file: string, passphrase = '') =>
  runCommand('ssh-keygen', ['-q', '-t', 'ed25519', '-N', passphrase, '-f', file]);

test("git uses the cluster's key and known hosts, unless the node has its own key", async () => {
  await aptInstall(['openssh-server']);
  const sshd = (await startSshd(root)) as Sshd;
  cleanup.add(sshd.stop);
  const cwd = join(root, 'repository');
  await runCommand('git', ['init', '-b', 'main', cwd]);
  await runCommand(
    'git',
    ['-c', 'user.name=a', '-c', 'user.email=a@example.com', 'commit', '--allow-empty', '-m', 'a'],
    { cwd },
  );
  const commit = (await runCommand('git', ['rev-parse', 'HEAD'], { cwd })).stdout.trim();
  const [one, two] = [await startPeer(1), await startPeer(2)];
  const { git } = releasesFeature(
    two.core,
    { files: {} } as never,
    { tenants: {} } as never,
    {} as never,
    {} as never,
  );
  const resolve = async () =>
    JSON.stringify(await git.resolve(`ssh://root@127.0.0.1:${sshd.port}${cwd}`, 'main'));
  const key = { 'git.key': await readFile(sshd.key, 'utf8') };

  const { settings } = await one.set(key);
  const publicKey = (await readFile(`${sshd.key}.pub`, 'utf8')).split(' ', 2).join(' ');
  expect(settings.find((each) => each.key === 'git.key')?.value).toBe(publicKey);
  await expect(resolve()).rejects.toThrow('Host key verification failed');
  await one.set({
    'git.knownHosts': `# comment\n[127.0.0.1]:${sshd.port} ${publicKey}\n@cert-authority *.test ${publicKey}\n`,
  });
  await two.secrets.files.sweep();
  expect(await resolve()).toContain(commit);
  await one.unset('git.key');
  await expect(resolve()).rejects.toThrow('Permission denied');
  await generateKey(join(two.config.git.ssh, 'id'));
  expect((await one.set(key)).nodes[1]?.overrides).toMatchObject([{ key: 'git.key' }]);
  await expect(resolve()).rejects.toThrow('Permission denied');
});

test('a key with a passphrase, a public key and damaged known hosts are rejected', async () => {
  const one = await startPeer(1);
  await generateKey(join(root, 'id'), PASSWORD);
  const [locked, publicKey] = [
    await readFile(join(root, 'id'), 'utf8'),
    await readFile(join(root, 'id.pub'), 'utf8'),
  ];
  for (const key of ['git.key', 'git.knownHosts'])
    for (const value of [locked, publicKey, `a.test ${publicKey}b.test ssh-ed25519 AAAA`])
      await expect(one.set({ [key]: value })).rejects.toMatchObject({ code: 'invalid' });
});

test("docker pulls with the cluster's login or the node's own, and with neither for a tenant", async () => {
  // The real Docker CLI sends the login to this engine.
  const socket = join(root, 'docker.sock');
  let password: string | undefined;
  const engine = createServer(({ method, headers }, response) => {
    if (method === 'POST')
      password = JSON.parse(
        `${Buffer.from(`${headers['x-registry-auth'] ?? ''}`, 'base64')}` || '{}',
      ).password;
    response.end('{}');
  }).listen(socket);
  await once(engine, 'listening');
  cleanup.add(() => engine.close());
  const [one, { config }] = [await startPeer(1), await startPeer(2)];
  const registry = createRegistry({
    socket,
    dockerConfig: config.docker.config,
    clusterDockerConfig: clusterCredentialDirs(config).docker,
  });
  const passwordFor = async (image: string, tenant?: string) => {
    await registry.pull(image, tenant, signal);
    return password;
  };
  const ownFile = join(config.docker.config, 'config.json');

  await writeFile(ownFile, JSON.stringify({ credsStore: 'covey-absent' }));
  await one.set({ 'registry.r.test:5000': `anna:${PASSWORD}`, 'registry.index.docker.io': 'anna:hub' });
  expect([await passwordFor('r.test:5000/shop'), await passwordFor('anna/shop')]).toEqual([PASSWORD, 'hub']);
  expect(await passwordFor('r.test:5000/shop', 'agency')).toBeUndefined();
  await writeFile(ownFile, JSON.stringify({ auths: { 'https://r.test:5000': { auth: btoa('bob:own') } } }));
  await expect.poll(() => passwordFor('r.test:5000/shop'), { timeout: 20_000, interval: 500 }).toBe('own');
  await one.unset('registry.r.test:5000', 'registry.docker.io');
  expect([await passwordFor('r.test:5000/shop'), await passwordFor('anna/shop')]).toEqual(['own', undefined]);
});
