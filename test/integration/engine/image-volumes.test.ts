import { mkdir, readdir } from 'node:fs/promises';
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
import { dir, dockerConfig, project, service, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();

const driver = 'anybox/buttervolume:latest';
const engine = createDockerEngine();
const signal = new AbortController().signal;
const options = { signal, report: () => undefined, mandate: { app: 'shop', fence: 1, operation: 'o' } };

/** Makes the project's directory a release with settings, and returns the steps of its node. */
async function releaseWithSettings(composeFile: string) {
  await write('compose.yml', composeFile);
  await mkdir(path.join(dir, '.git'));
  await writeReleaseSettings(dir, { app: 'shop', settings: appSettingsSchema.parse({}) });
  const compose = createCompose({ dockerConfig, driver, env: { COMPOSE_BAKE: 'false' } });
  return actionsWith({
    compose,
    engine,
    driver,
    tenants: { ownerOf: () => undefined },
  } as unknown as StepFakes);
}

const inspect = (isOld: boolean): Action => ({ kind: 'inspect', folder: dir, project, commit: 'c', isOld });

it("an image's volumes become replicated volumes, and the release is pinned to the image that was read", async () => {
  await write('Dockerfile', `FROM ${TINY_IMAGE}\nVOLUME ["/app/state/", "/scratch"]\n`);
  const { run, undo } = await releaseWithSettings(
    'services:\n  web:\n    build: .\n    tmpfs: /scratch\n    volumes: [".:/app:ro"]\n',
  );
  const prepare: Action = { kind: 'image-volumes', folder: dir, project };
  onTestFinished(async () => void (await undo(prepare, undefined, options)));
  const { ids, origins, volumes } = imageVolumesResult.parse(await run(prepare, options));
  expect(volumes).toEqual([{ service: 'web', target: '/app/state' }]);
  const release = releaseSchema.parse(await run(inspect(false), options));
  expect(release.volumes).toMatchObject([{ replicated: true, labels: { 'covey.replicate': '30s' } }]);

  const build: Action = { kind: 'build', folder: dir, project, images: {}, reuse: {}, ids, origins };
  const built = await run(build, options);
  onTestFinished(async () => void (await undo(build, built, options)));
  expect(built).toMatchObject({ services: ids, origins });
  expect(await engine.imageNames(retainedImageRepository(project))).toEqual([
    retainedImageName(project, ids.web ?? ''),
  ]);
  expect(await readdir(dir)).toContain('state');
});

it('open questions fail the inspection together, unless the release has already run', async () => {
  const { run } = await releaseWithSettings(service('    volumes: ["/srv/one:/one", "/srv/two:/two"]\n'));
  await expect(run(inspect(false), options)).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching(/--data \/srv\/one.*\n.*--data \/srv\/two/),
  });
  const { warningDetails = [] } = releaseSchema.parse(await run(inspect(true), options));
  expect(warningDetails.filter(({ reason }) => reason === 'no-longer-allowed')).toHaveLength(2);
});

it('a changed variable keeps the running image of a service, instead of pulling its name again', async () => {
  const image = 'covey-test/never-pulled:1';
  const { run } = await releaseWithSettings(`services:\n  db: {image: "${image}", pull_policy: never}\n`);
  const id = (await engine.imageId(TINY_IMAGE)) ?? '';
  const prepare: Action = { kind: 'image-volumes', folder: dir, project, reuse: { [image]: id } };
  expect(await run(prepare, options)).toMatchObject({ ids: { db: id } });
});
