import { mkdir } from 'node:fs/promises';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { releaseSchema } from '../../../src/app/release.ts';
import { appSettingsSchema } from '../../../src/app/settings/settings.ts';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { writeReleaseSettings } from '../../../src/docker/compose/release-settings.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { retainedImageName, retainedImageRepository } from '../../../src/docker/images/image-name.ts';
import { imageVolumesResult } from '../../../src/engine/actions/image-volumes.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { actionsWith, type StepFakes } from '../../support/steps.ts';
import { dir, dockerConfig, project, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();

const driver = 'anybox/buttervolume:latest';
const engine = createDockerEngine();
const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };
type Policy = Partial<Extract<Action, { kind: 'image-volumes' }>['policy']>;

/** Creates a release in which IMAGE stands for a name in a registry that refuses every connection. */
async function createRelease(services: string, settings: object = {}) {
  const name = `127.0.0.1:1/${project}:1`;
  await write('compose.yml', `services:\n${services.replaceAll('IMAGE', name)}\n`);
  await write('Dockerfile', `FROM ${TINY_IMAGE}\nLABEL source=${project}\n`);
  await mkdir(path.join(dir, '.git'));
  await writeReleaseSettings(dir, { app: 'shop', settings: appSettingsSchema.parse(settings) });
  const compose = createCompose({ dockerConfig, driver, env: { COMPOSE_BAKE: 'false' } });
  const { run } = actionsWith({ compose, engine, driver } as unknown as StepFakes);
  onTestFinished(async () => {
    for (const tag of [name, ...(await engine.imageNames(retainedImageRepository(project)))])
      await engine.untagImage(tag);
  });
  const existing = (await engine.imageId(TINY_IMAGE)) ?? '';
  const location = { folder: dir, project };
  return {
    name,
    existing,
    /** Makes `existing` the running release's image. */
    async running() {
      await engine.tagImage(existing, retainedImageName(project, existing));
      return { [name]: existing };
    },
    async prepare(policy: Policy = {}) {
      const complete = { running: {}, refresh: true, ...policy };
      return imageVolumesResult.parse(
        await run({ kind: 'image-volumes', ...location, policy: complete }, options),
      );
    },
    inspect: async () =>
      releaseSchema.parse(await run({ kind: 'inspect', ...location, commit: 'c', isOld: false }, options)),
  };
}

it('a service with image and build runs the image that the node has, and no longer counts as built', async () => {
  const { name, existing, prepare, inspect } = await createRelease('  web: {image: "IMAGE", build: .}');
  await engine.tagImage(existing, name);
  expect((await inspect()).summary?.services).toMatchObject([{ built: true, prefersImage: true }]);
  expect(await prepare()).toMatchObject({ ids: { web: existing }, prebuilt: ['web'] });
  expect(await inspect()).toMatchObject({
    built: [],
    summary: { services: [{ image: name, built: false }] },
  });
});

it('a preview or a restored app builds the service that its original has built', async () => {
  const { name, existing, prepare } = await createRelease('  web: {image: "IMAGE", build: .}');
  await engine.tagImage(existing, name);
  const { ids, prebuilt } = await prepare({ hasRunElsewhere: true });
  expect(ids.web).not.toBe(existing);
  expect(prebuilt).toEqual([]);
});

it('an image that cannot be pulled is built for all of its services, and again after an edit', async () => {
  const { name, prepare } = await createRelease(
    '  web: {image: "IMAGE", build: .}\n  worker: {image: "IMAGE"}',
  );
  const { web = '', worker } = (await prepare()).ids;
  expect(worker).toBe(web);
  await engine.tagImage(web, retainedImageName(project, web));
  await write('Dockerfile', `FROM ${TINY_IMAGE}\nLABEL edited=${project}\n`);
  const running = { [name]: web };
  expect((await prepare({ running, unchanged: { web } })).ids).toEqual({ web, worker: web });
  const edited = await prepare({ running });
  expect(edited.ids.web).not.toBe(web);
  expect(edited).toMatchObject({ ids: { worker: edited.ids.web }, prebuilt: [] });
});

it('`pull_policy: build` builds a service that has run an existing image so far', async () => {
  const services = '  web: {image: "IMAGE", build: ., pull_policy: build}';
  const { existing, running, prepare } = await createRelease(services, { prebuilt: ['web'] });
  const { ids, prebuilt } = await prepare({ running: await running(), unchanged: { web: existing } });
  expect(ids.web).not.toBe(existing);
  expect(prebuilt).toEqual([]);
});

it('`pull_policy: always` fails if the pull fails, unless only the settings change', async () => {
  const { name, existing, running, prepare } = await createRelease(
    '  db: {image: "IMAGE", pull_policy: always}',
  );
  await engine.tagImage(existing, name);
  await expect(prepare({ running: await running() })).rejects.toMatchObject({ code: 'failed' });
  expect((await prepare({ running: await running(), refresh: false })).ids).toEqual({ db: existing });
});

it('a buildable service keeps its pulled image with a warning if the registry is down', async () => {
  const services = '  web: {image: "IMAGE", build: ., pull_policy: always}';
  const { existing, running, prepare } = await createRelease(services, { prebuilt: ['web'] });
  expect(await prepare({ running: await running() })).toMatchObject({
    ids: { web: existing },
    prebuilt: ['web'],
    warnings: [{ reason: 'image-not-updated' }],
  });
});

it.each(['../..', './absent', '{context: ., dockerfile: absent}'])(
  'the unavailable build %s is only a warning for a service with an image',
  async (build) => {
    const { inspect } = await createRelease(`  web: {image: "IMAGE", build: ${build}}`);
    const { built, warningDetails } = await inspect();
    expect(built).toEqual([]);
    expect(warningDetails).toContainEqual(
      expect.objectContaining({ reason: 'build-unavailable', subject: 'web' }),
    );
  },
);

it('`pull_policy: build` requires the build context', async () => {
  const { inspect } = await createRelease('  web: {image: "IMAGE", build: ../.., pull_policy: build}');
  await expect(inspect()).rejects.toThrow('The build context of service web');
});
