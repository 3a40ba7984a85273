import { expect, it } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { retainedImageName } from '../../../src/docker/images/image-name.ts';
import { startRelease } from '../../../src/engine/actions/start-release.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import { compose, dir, project, service, useCompose, write } from './compose-fixture.ts';

useCompose();

const engine = createDockerEngine();
const { signal } = new AbortController();

it('a release with a removed image starts if another node sends the image, and names the image otherwise', async () => {
  // No local image has this ID, as after `docker system prune -a`.
  const name = retainedImageName(project, `sha256:${'0'.repeat(64)}`);
  await write('compose.yml', service('    command: ["/bin/sleep", "600"]\n    stop_grace_period: 0s\n'));
  await compose.pin(dir, project, { images: { web: name }, logLimits: undefined });
  const release = { folder: dir, project };
  try {
    const withoutSource = { compose, engine, regainImage: async () => false };
    await expect(startRelease(withoutSource, release, { signal })).rejects.toMatchObject({
      code: 'not-found',
      message: `Image ${name} of service web is missing on this node, and no other node can send it.`,
    });
    const regainImage = async (missingName: string) => {
      await engine.tagImage(TINY_IMAGE, missingName);
      return true;
    };
    await startRelease({ ...withoutSource, regainImage }, release, { signal });
    expect(await engine.containers({ project })).toMatchObject([{ service: 'web', state: 'running' }]);
  } finally {
    await compose.down(dir, project);
    await runCommand('docker', ['image', 'rm', name], { accept: [0, 1] });
  }
});
