import { randomBytes } from 'node:crypto';
import { access, mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { beforeAll, expect, it } from 'vitest';
import type { ClusterView } from '../../../../src/cluster/view.ts';
import { type Compose, createCompose } from '../../../../src/docker/compose/compose.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import { cleanup, logLines, startNode, useNodes } from './secret-nodes.ts';

useNodes();

const { signal } = new AbortController();
const project = `coveytest${randomBytes(3).toString('hex')}`;
const container = `${project}-web-1`;
const [FIRST, SECOND] = ['horse-1f0c', 'staple-77ab'];
const secretRef = { app: project, name: 'db-password' };
let dockerConfig: string;
beforeAll(async () => {
  ({ dockerConfig } = await dockerTools());
}, 300_000);

const composeFile = (secretName: string) => `services:
  web:
    image: ${TINY_IMAGE}
    user: "1000"
    restart: always
    stop_grace_period: 0s
    command: [/bin/sh, -c, "cat /run/secrets/db-password /run/own; exec sleep 600"]
    secrets: [db-password, {source: ${secretName}, target: /run/own, uid: "1000"}]
  task: {image: ${TINY_IMAGE}, profiles: [tools], secrets: [later]}
secrets:
  db-password: {external: true}
  later: {external: true}
`;

const docker = (...args: string[]) => runCommand('docker', args, { accept: [0, 1] });
/** Returns the values that the container has printed. It reads two secret files at each start. */
const logs = async () => (await docker('logs', container)).stdout.split('\n');
const twice = (...values: string[]) => values.flatMap((value) => [value, value]);

it('a container reads its secrets, and their values appear in no state file, log, Consul key or Docker metadata', {
  timeout: 240_000,
}, async () => {
  let isConsulDown = false;
  const failIfConsulDown = async () => {
    if (isConsulDown) throw new CoveyError('unavailable', 'Consul does not answer');
  };
  const get: typeof kv.get = async (...args) => failIfConsulDown().then(() => kv.get(...args));
  const node = await startNode('node1', { kv: { ...kv, get } });
  const root = await mkdtemp(join(tmpdir(), 'covey-deploy-'));
  cleanup.add(() => rm(root, { recursive: true }));
  const dir = join(root, `${project}-4f8d2c-1`);
  await mkdir(dir);
  await writeFile(join(dir, 'compose.yml'), composeFile('db-password'));
  const nodeCompose: Compose = createCompose({ dockerConfig, secrets: node.files });
  cleanup.add(() => nodeCompose.down(dir, project));

  const declared = await nodeCompose.config(dir, project);
  await nodeCompose.pin(dir, project, { images: { web: TINY_IMAGE }, logLimits: undefined });
  expect(await nodeCompose.config(dir, project)).toEqual(declared);
  await expect(nodeCompose.up(dir, project)).rejects.toMatchObject({
    code: 'not-found',
    message: `${project} needs the secret db-password, which is not set.`,
    hint: `Run \`covey secret set ${project} db-password\`.`,
  });
  expect(await node.files.missing(project, ['db-password'], signal)).toEqual(['db-password']);

  await node.vault.set(secretRef, Buffer.from(`${FIRST}\n`), 'alice', signal);
  expect(await node.files.missing(project, ['db-password'], signal)).toEqual([]);
  await nodeCompose.up(dir, project);
  await expect.poll(logs).toEqual(twice(FIRST));
  const secretsDirectory = join(node.files.directory, project);
  const modes = async (owner: string) => {
    const { mode, uid } = await stat(join(secretsDirectory, owner, 'db-password'));
    return [(mode & 0o777).toString(8), uid];
  };
  expect([await modes('0-0-444'), await modes('1000-0-400')]).toEqual([
    ['444', 0],
    ['400', 1000],
  ]);
  expect((await stat(secretsDirectory)).mode & 0o777).toBe(0o700);

  // A container keeps the old value until covey starts it again. A restart by Docker is not enough.
  await node.vault.set(secretRef, Buffer.from(`${SECOND}\n`), 'alice', signal);
  await docker('restart', '--time', '0', container);
  await expect.poll(logs).toEqual(twice(FIRST, FIRST));
  await nodeCompose.stop(dir, project);
  await nodeCompose.up(dir, project);
  await expect.poll(logs).toEqual(twice(FIRST, FIRST, SECOND));

  // Simulate a boot: the tmpfs is empty, and Docker starts before the peer.
  await nodeCompose.stop(dir, project);
  await rm(secretsDirectory, { recursive: true });
  const earlyStart = await docker('start', container);
  expect([earlyStart.exitCode, earlyStart.stderr]).toEqual([
    1,
    expect.stringContaining('bind source path does not exist'),
  ]);
  await expect(access(secretsDirectory)).rejects.toThrow('ENOENT');
  isConsulDown = true;
  await nodeCompose.up(dir, project);
  await expect.poll(logs).toEqual(twice(FIRST, FIRST, SECOND, SECOND));
  isConsulDown = false;

  const { stdout: inspected } = await docker('inspect', container);
  const written = await readdir(node.state, { recursive: true, withFileTypes: true });
  const files = [
    ...written.map((each) => [each.parentPath, each.name]),
    [dir, 'covey.compose.yml'],
    [dir, '.env'],
  ];
  const texts = await Promise.all(
    // the entry is a directory
    files.map(([parent = '', name = '']) => readFile(join(parent, name), 'utf8').catch(() => '')),
  );
  const config = JSON.stringify(await nodeCompose.config(dir, project));
  const consul = (await kv.list('')).map(({ value }) => value);
  for (const text of [inspected, ...texts, config, ...consul, ...logLines])
    for (const value of [FIRST, SECOND])
      for (const encoding of [value, Buffer.from(value).toString('base64').slice(0, 12)])
        expect(text).not.toContain(encoding);
  expect(texts.join('')).toContain('"tag"');

  // The secret files stay while the record names this node or a container exists here, and are
  // deleted afterwards.
  const viewWithMaster = (master: string) =>
    ({ apps: [{ name: project, index: 1, record: { master } }] }) as unknown as ClusterView;
  const exists = () =>
    access(secretsDirectory).then(
      () => true,
      () => false, // the directory was deleted
    );
  node.view.now = viewWithMaster('node1');
  await node.files.sweep();
  expect(await exists()).toBe(true);
  node.view.now = viewWithMaster('node2');
  node.running.add(project);
  await node.files.sweep();
  expect(await exists()).toBe(true);
  node.running.clear();
  await node.files.sweep();
  expect([await exists(), await readdir(join(node.state, 'secrets'))]).toEqual([false, []]);
});

it('refuses to write decrypted secrets to a directory on disk', async () => {
  const node = await startNode('node2');
  const { createSecretFiles } = await import('../../../../src/handlers/secrets/secret-files.ts');
  const onDisk = await mkdtemp(join(tmpdir(), 'covey-run-'));
  cleanup.add(() => Promise.all([onDisk, `${onDisk}-secrets`].map((each) => rm(each, { recursive: true }))));
  const files = createSecretFiles({
    node: 'node2',
    run: onDisk,
    state: node.state,
    vault: node.vault,

    view: () => undefined,
    hasContainers: async () => false,
    logger: { warn() {}, error() {}, info() {} } as never,
  });
  const message = `${onDisk}-secrets is on a disk, but decrypted secrets may only be stored in memory.`;
  // The check warns even before any app uses a secret, so that a slave does not first fail when it
  // has to start one.
  expect(await files.check.run(signal)).toEqual({
    state: 'warning',
    found: `apps with secrets cannot start on this node: ${message}`,
    hint: expect.stringContaining(
      'On node2, run `docker compose up -d` with the docker-compose.yml of this version.',
    ),
  });
  await expect(access(files.directory)).rejects.toThrow('ENOENT');
  expect(await node.files.check.run(signal)).toMatchObject({ state: 'ok' });
  await expect(files.missing('shop', ['a'], signal)).rejects.toMatchObject({ code: 'refused', message });
});
