import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { execa } from 'execa';
import { beforeAll, expect, test } from 'vitest';
import { clusterCredentialDirs } from '../../../../src/config/live-settings.ts';
import { cliPath } from '../../../support/built-package.ts';
import { addMember, certificates, PASSWORD, port, root, startPeer, useSettingsCluster } from './cluster.ts';

useSettingsCluster();
beforeAll(async () => {
  await certificates.of('alice', 'operator');
});

async function config(args: string, input = '') {
  const env = {
    COVEY_TLS_DIR: certificates.dir('alice'),
    COVEY_PEERS: `127.0.0.1:${port}`,
    COVEY_STATE: root,
  };
  const { stdout, stderr, exitCode } = await execa(
    process.execPath,
    [cliPath, 'cluster', 'config', ...args.split(' ')],
    { env, extendEnv: false, reject: false, input },
  );
  expect(stdout + stderr).not.toContain(PASSWORD);
  return { stdout, stderr, exitCode };
}

test('secrets are read from a pipe or a file, and rejected as arguments', async () => {
  const one = await startPeer(1);
  await writeFile(join(root, 'secret'), `${PASSWORD}\n`);
  expect(await config(`set login.client=a=b login.secret --file ${root}/secret`)).toEqual({
    stdout: 'Set login.client, login.secret. Nodes up to date: 1 of 1.',
    stderr: '',
    exitCode: 0,
  });
  expect(one.live.login.get()).toMatchObject({ client: 'a=b', secret: PASSWORD });
  await config('set registry.r.test --user anna', `${PASSWORD}\n`);
  expect(await readFile(`${clusterCredentialDirs(one.config).docker}/config.json`, 'utf8')).toContain(
    btoa(`anna:${PASSWORD}`),
  );
  expect((await config(`set login.secret ${PASSWORD}`)).stderr).toContain('cannot be an argument');
  expect((await config('show login.secret')).stdout).toBe('(secret)');
  await config('remove login.secret');
  expect(JSON.parse((await config('show login.secret --json')).stderr).error.code).toBe('not-found');
});

test('list shows the overrides of other nodes, and the nodes that are unreachable', async () => {
  await startPeer(1);
  for (const number of [2, 3])
    await startPeer(number, { yaml: `acme: { email: own@example.com }\nlogin: { secret: ${PASSWORD} }` });
  await addMember(4);
  expect((await config('set acme.email ops@example.com')).stdout).toContain('node2 overrides acme.email');
  expect((await config('show acme.email')).stdout).toBe('ops@example.com');
  expect((await config('list')).stdout.split('\n')).toEqual([
    'KEY           VALUE            SOURCE',
    'acme.email    ops@example.com  cluster',
    'acme.email    own@example.com  /etc/covey/covey.yml on node2, node3',
    'login.secret  (secret)         /etc/covey/covey.yml on node2, node3',
    '',
    expect.stringMatching(/^node4 is unreachable/),
  ]);
});
