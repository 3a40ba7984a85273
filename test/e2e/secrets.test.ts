import { createHash } from 'node:crypto';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
} from './support.ts';

const HOST = 'secrets.lab';
const VALUES = ['correct-horse-4711', 'battery-staple-0815'] as const;
let app: PublishedApp;

/** The app serves the hash of the secret that it read at startup. */
const compose = `${composeFile(
  HOST,
  `    user: root
    command: ["sh", "-c", "sha256sum < /run/secrets/db-password | cut -c1-64 > /srv/release; exec perl /srv/server.pl"]
    secrets: [db-password]`,
)}secrets:
  db-password: { external: true }
`;
const hashOf = (value: string) => createHash('sha256').update(value).digest('hex');
const expectSecretServed = (value: string) =>
  eventually(
    () => requestVia('node3', { host: HOST, path: '/release' }),
    ({ body }) => body.trim() === hashOf(value),
    180_000,
  );
const set = async (value: string, ...args: string[]) => {
  const set = await lab.exec('node3', ['covey', 'secret', 'set', ...args], { input: value });
  expect([set.exitCode, set.stderr]).toEqual([0, '']);
};

beforeAll(async () => {
  app = await publish('secrets', { compose });
  await destroy(app.http);
  await covey('node1', 'secret', 'remove', app.name, 'db-password', '--force');
});
afterAll(async () => {
  await destroy(app.http);
  await covey('node1', 'secret', 'remove', app.name, 'db-password');
});

it('a deploy with a missing secret is rejected, and the command in the hint sets the secret', async () => {
  const { exitCode, stderr } = await covey('node1', 'deploy', app.http, 'master', '--master', 'node1');
  expect(exitCode).toBe(72);
  const [, pasted = ''] = /^Run `(covey secret set .+)`\.$/m.exec(stderr) ?? [];
  const { stdout } = await lab.exec('node3', ['sh', '-c', pasted], { input: VALUES[0] });
  expect(stdout).toContain(`Saved secret db-password for ${app.name}.`);
});

it('an app receives its secret on the first deploy, and a changed value on the next deploy', async () => {
  await set(VALUES[0], app.http, 'db-password', '--branch', 'master');
  await deploy('node2', app.http, '--master', 'node1', '--slave', 'node2');
  await expectSecretServed(VALUES[0]);
  await set(VALUES[1], app.name, 'db-password');
  await deploy('node2', app.http, '--same-commit');
  await expectSecretServed(VALUES[1]);
  expect(await must('node2', 'covey', 'secret', 'list', app.name)).toMatch(/^db-password .* web$/m);
});

it('a secret moves with its app and is removed from the old master', async () => {
  await must('node1', 'covey', 'move', app.name, '--to', 'node2', '--slave', 'node1', '--same-commit');
  await expectSecretServed(VALUES[1]);
  await eventually(
    () => lab.exec('node1', ['test', '-e', `/run/covey-secrets/${app.project}`]),
    ({ exitCode }) => exitCode === 1,
  );
});

it('a secret is available after a key rotation and a reboot', async () => {
  await must('node1', 'covey', 'secret', 'rotate');
  await lab.kill('node2');
  await lab.start('node2');
  await expectSecretServed(VALUES[1]);
});

it('a secret’s value appears in no log, state file, CLI output or Consul key', async () => {
  const files = '/deploy/*/covey.compose.yml /deploy/*/.env /var/lib/covey/*.json /var/lib/covey/secrets/*';
  const onNodes = NODES.flatMap((node) => [
    must(node, 'sh', '-c', 'docker inspect $(docker ps -aq)'),
    must(node, 'sh', '-c', 'docker logs covey-peer 2>&1'),
    // Some of these files may be missing on a node.
    must(node, 'sh', '-c', `cat ${files} 2>/dev/null; true`),
  ]);
  const cliOutputs = [
    ['history', app.name],
    ['app', app.name],
    ['deploy', app.http, 'master', '--plan'],
  ].map(async (args) => {
    const { stdout, stderr } = await covey('node1', ...args, '--json');
    expect(stdout).toContain(app.name);
    return stdout + stderr;
  });
  const outputs = await Promise.all([
    ...onNodes,
    ...cliOutputs,
    must('node1', 'consul', 'kv', 'get', '-recurse'),
  ]);
  expect(outputs.join('')).toContain('covey/secrets/');
  for (const text of outputs)
    for (const value of VALUES)
      for (const encoded of [value, Buffer.from(value).toString('base64').slice(0, 20)])
        expect(text).not.toContain(encoded);
});
