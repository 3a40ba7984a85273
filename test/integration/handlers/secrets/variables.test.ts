import { randomBytes } from 'node:crypto';
import { mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { dockerTools, TINY_IMAGE } from '../../../support/docker-tools.ts';
import { cleanup, logLines, startNode, useNodes } from './secret-nodes.ts';

useNodes();

const { signal } = new AbortController();
/** Values with characters that compose might interpret. */
const VALUES = {
  PLAIN: 'correct horse',
  QUOTES: `it's "5 $$" \${HOME} $HOME # no comment`,
  LINES: 'one\ntwo\r\n\n three \\n \\\\ \\$x\t',
  KEY: '-----BEGIN KEY-----\nab+/=\n-----END KEY-----\n',
  EQUALS: ' =a=b ',
};

it('a variable without a value gets its secret verbatim, also with a manual `docker compose up`', {
  timeout: 240_000,
}, async () => {
  const { dockerConfig } = await dockerTools();
  const node = await startNode('node1');
  const project = `coveytest${randomBytes(3).toString('hex')}`;
  const root = await mkdtemp(join(tmpdir(), 'covey-deploy-'));
  cleanup.add(() => rm(root, { recursive: true }));
  const dir = join(root, `${project}-1`);
  await mkdir(dir);
  const unsetVariables = [...Object.keys(VALUES), 'NOWHERE'].map((name) => `      ${name}:`).join('\n');
  const web = `image: ${TINY_IMAGE}\n    command: [/bin/sleep, "600"]\n    stop_grace_period: 0s`;
  await writeFile(
    join(dir, 'compose.yml'),
    `services:\n  web:\n    ${web}\n    environment:\n      MODE: fast\n${unsetVariables}\n`,
  );
  const compose = createCompose({ dockerConfig, secrets: node.files });
  cleanup.add(() => compose.down(dir, project));
  for (const [name, value] of Object.entries(VALUES))
    await node.vault.set({ app: project, name }, Buffer.from(value), 'alice', signal);

  const declared = await compose.config(dir, project);
  await compose.pin(dir, project, { images: { web: TINY_IMAGE }, logLimits: undefined });
  expect(await compose.config(dir, project)).toEqual(declared);
  await compose.up(dir, project);
  expect(await compose.config(dir, project)).toEqual(declared);

  const inspect = async () => {
    const { stdout } = await runCommand('docker', ['inspect', `${project}-web-1`]);
    const [{ Id: id, Config }] = JSON.parse(stdout) as [{ Id: string; Config: { Env: string[] } }];
    return { id, env: Config.Env };
  };
  const started = await inspect();
  const expected = Object.entries(VALUES).map(([name, value]) => `${name}=${value}`);
  expect(started.env).toEqual(expect.arrayContaining(['MODE=fast', ...expected]));
  expect(started.env.some((each) => each.startsWith('NOWHERE='))).toBe(false);
  await runCommand('docker', ['compose', 'up', '--detach'], {
    cwd: dir,
    env: { DOCKER_CONFIG: dockerConfig },
  });
  expect(await inspect()).toEqual(started);

  // Start the service as an additional node of the app would, which has none of the secret files
  // yet.
  await compose.down(dir, project);
  await rm(join(node.files.directory, project), { recursive: true });
  await compose.up(dir, project, { services: ['web'] });
  expect((await inspect()).env).toEqual(expect.arrayContaining(expected));

  const pinnedCompose = await readFile(join(dir, 'covey.compose.yml'), 'utf8');
  for (const text of [pinnedCompose, ...logLines]) expect(text).not.toContain(VALUES.PLAIN);

  await node.vault.set({ app: project, name: 'PLAIN' }, Buffer.from([0xff]), 'alice', signal);
  await expect(
    node.files.findStored({ dir, project, owner: undefined }, ['PLAIN'], signal),
  ).rejects.toMatchObject({
    code: 'invalid',
    message: 'The secret PLAIN cannot be used as an environment variable because its value is not text.',
  });
});
