import { readdir, readFile } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { appSettingsSchema } from '../../../../src/app/settings/settings.ts';
import type { AppVariable } from '../../../../src/app/settings/variables.ts';
import { createCompose } from '../../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../../src/docker/compose/release-settings.ts';
import type { VariableStore } from '../../../../src/docker/compose/settings/value-files.ts';
import { runCommand } from '../../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../../support/docker-tools.ts';
import { dir, dockerConfig, project, useCompose, write } from '../compose-fixture.ts';

useCompose();

/** Builds service `web` of an upload on a node, and returns the content of /seen in its image. */
async function seenByBuild(variables: AppVariable[], isFromOlderCli = false): Promise<string> {
  const store: VariableStore = {
    read: async () => ({ key: Buffer.alloc(32, 1).toString('base64'), variables }),
    readSecret: () => Promise.reject(new Error('This test has no secrets.')),
    whileStarting: () => Promise.reject(new Error('This test starts no container.')),
  };
  const source = { kind: 'upload', commit: 'c', ...(!isFromOlderCli && { env_in_builds: true }) };
  const settings = appSettingsSchema.parse({ source, variables: { version: 'v', names: [] } });
  await writeReleaseSettings(dir, { app: 'shop', settings });
  const env = { COMPOSE_BAKE: 'false' };
  await createCompose({ dockerConfig, driver: 'ours', variables: store, env }).build(dir, project);
  const image = `${project}-web`;
  onTestFinished(async () => void (await runCommand('docker', ['image', 'rm', image])));
  const run = ['run', '--rm', '--network=none', '--user=1000', '--entrypoint=cat', image, '/seen'];
  return (await runCommand('docker', run)).stdout.trim();
}

const title = (file: string): AppVariable => ({ name: 'TITLE', value: 'correct-horse', file });

it('every kind of instruction gets the stored .env, and the release stays without values', async () => {
  await write('.env', '');
  await write(
    'compose.yml',
    'services: {web: {build: {context: ., network: none, secrets: [env]}}}\nsecrets: {env: {file: .env}}',
  );
  await write(
    'Dockerfile',
    `FROM ${TINY_IMAGE}
COPY .env /copied
ADD .env /added
COPY . /all
RUN --mount=target=/context --mount=type=secret,id=env cat /copied /added /all/.env /context/.env /run/secrets/env > /seen
`,
  );
  expect((await seenByBuild([title('.env')])).split('\n')).toEqual(Array(5).fill('TITLE=correct-horse'));
  expect(await readFile(join(dir, '.env'), 'utf8')).toBe('');
  expect((await readdir(dirname(dir))).filter((name) => name.includes(basename(dir)))).toHaveLength(1);
});

it('a context in a subdirectory gets its env file, and .dockerignore still applies', async () => {
  await write('compose.yml', 'services: {web: {build: ./web, env_file: [web/app.env, web/db.env]}}');
  await write('web/.dockerignore', 'db.env');
  await write('web/Dockerfile', `FROM ${TINY_IMAGE}\nCOPY *.env /all/\nRUN cat /all/* > /seen\n`);
  const variables = [title('web/app.env'), { name: 'PASSWORD', value: 'a', file: 'web/db.env' }];
  expect(await seenByBuild(variables)).toBe('TITLE=correct-horse');
  expect(await readdir(join(dir, 'web'))).toEqual(['.dockerignore', 'Dockerfile']);
});

const COPY_ALL = 'COPY . /all\nRUN cat /all/.env > /seen';

it.each([
  ['`COPY . .` gets a stored .env', COPY_ALL, '.env', false, 'TITLE=correct-horse'],
  ['`COPY .env` gets variables that are set by name', 'COPY .env /seen', '', false, 'TITLE=correct-horse'],
  ['`COPY . .` gets no variables that are only set by name', COPY_ALL, '', false, ''],
  ['`COPY .env` gets the .env of an older upload', 'COPY .env /seen', '.env', true, 'TITLE=correct-horse'],
  ['`COPY . .` gets no values from an older upload', COPY_ALL, '.env', true, ''],
])('%s', async (_, steps, file, isFromOlderCli, expected) => {
  await write('.env', '');
  await write('compose.yml', 'services: {web: {build: .}}');
  await write('Dockerfile', `FROM ${TINY_IMAGE}\n${steps}\n`);
  expect(await seenByBuild([title(file)], isFromOlderCli)).toBe(expected);
});
