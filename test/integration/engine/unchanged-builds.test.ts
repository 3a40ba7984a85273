import { randomBytes } from 'node:crypto';
import { mkdir, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { appSettingsSchema } from '../../../src/app/settings/settings.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../src/docker/compose/release-settings.ts';
import type { VariableStore } from '../../../src/docker/compose/settings/value-files.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { retainedImageName, retainedImageRepository } from '../../../src/docker/images/image-name.ts';
import { imageVolumesResult } from '../../../src/engine/actions/image-volumes.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';
import { dir, dockerConfig, project, useCompose } from '../docker/compose-fixture.ts';

useCompose();

const driver = 'anybox/buttervolume:latest';
const engine = createDockerEngine();
const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
const key = randomBytes(32).toString('base64');
const from = (instruction = '') => `FROM ${TINY_IMAGE}\n${instruction}\n`;

/** In each version of the variables, VALUE is the name of the version. */
const variables = {
  read: async ({ version = '' }) => ({
    key,
    variables: [
      { name: 'VALUE', value: version, file: '.env' },
      { name: 'SAME', value: 'same', file: '.env' },
    ],
  }),
} as unknown as VariableStore;

/** Creates a running release, and the same source with another value of VALUE. */
async function createReleases(files: Record<string, string>) {
  const compose = createCompose({ dockerConfig, driver, variables, env: { COMPOSE_BAKE: 'false' } });
  const [before, directory] = [path.join(dir, 'one'), path.join(dir, 'two')];
  for (const each of [before, directory]) {
    await mkdir(path.join(each, '.git'), { recursive: true });
    for (const [name, text] of Object.entries(files)) await writeFile(path.join(each, name), text);
    const settings = appSettingsSchema.parse({
      source: { kind: 'upload', commit: 'c', env_in_builds: true },
      variables: { version: path.basename(each), names: [] },
    });
    await writeReleaseSettings(each, { app: 'shop', settings });
  }
  const running = (await engine.imageId(TINY_IMAGE)) ?? '';
  const tag = retainedImageName(project, running);
  await engine.tagImage(running, tag);
  const services = Object.keys(await compose.images(before, project));
  onTestFinished(async () => {
    const built = Object.values(await engine.builtNames(project));
    for (const name of [...built, ...(await engine.imageNames(retainedImageRepository(project)))])
      await engine.untagImage(name);
  });
  const byService = (value: string) => Object.fromEntries(services.map((service) => [service, value]));
  await compose.pin(before, project, { images: byService(tag), logLimits: undefined });
  return { compose, before, folder: directory, running, unchanged: byService(running) };
}

it('a changed variable builds only the services whose build reads it', { timeout: 120_000 }, async () => {
  const { compose, before, folder, running, unchanged } = await createReleases({
    'compose.yml': `services:
  web: {build: {context: ., args: [VALUE]}}
  db: {build: {context: ., args: [SAME]}, environment: [VALUE], pull_policy: build}
`,
    Dockerfile: from(`ARG VALUE\nLABEL value=${project}$VALUE`),
  });
  const { run } = actionsWith({ compose, engine, driver } as unknown as StepFakes);
  const policy = { running: {}, refresh: false, unchanged, before };
  const { ids } = imageVolumesResult.parse(
    await run({ kind: 'image-volumes', folder, project, policy }, options),
  );
  expect(ids.db).toBe(running);
  expect(ids.web).not.toBe(running);
});

it('the inputs of a build are its settings, its secrets, the env files that it copies and linked builds', async () => {
  const { compose, before, folder } = await createReleases({
    'compose.yml': `services:
  copies-other-files: {build: {context: ., dockerfile: some}}
  ignores-env-file: {build: {context: ., dockerfile: ignoring}}
  same-secret: {build: {context: ., secrets: [same]}}
  copies-all: {build: {context: ., dockerfile: all}}
  copies-inline: {build: {context: ., dockerfile_inline: "FROM scratch\\nCOPY .env /"}}
  other-context: {build: {context: ., additional_contexts: {root: .}}}
  target: {build: {context: ., target: "\${VALUE}"}}
  variable-secret: {build: {context: ., secrets: [value]}}
  file-secret: {build: {context: ., secrets: [file]}}
  base: {image: own-base, build: {context: ., args: [VALUE]}}
  derived: {build: {context: ., dockerfile: derived}}
secrets:
  same: {environment: SAME}
  value: {environment: VALUE}
  file: {file: .env}
`,
    Dockerfile: from(),
    some: from('COPY Dockerfile /'),
    all: from('COPY . /app'),
    ignoring: from('COPY . /app'),
    'ignoring.dockerignore': '.env\n',
    derived: 'FROM own-base:latest\n',
  });
  expect((await compose.unchangedBuilds(folder, project, { before })).toSorted()).toEqual([
    'copies-other-files',
    'ignores-env-file',
    'same-secret',
  ]);
});
