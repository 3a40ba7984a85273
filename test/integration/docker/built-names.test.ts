import { expect, it } from 'vitest';
import { createCompose } from '../../../src/docker/compose/compose.ts';
import { unpinRelease } from '../../../src/docker/compose/release-files.ts';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import { buildResult } from '../../../src/engine/actions/images.ts';
import { runCommand } from '../../../src/lib/command.ts';
import { TINY_IMAGE } from '../../support/docker-tools.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { dir, dockerConfig, project, useCompose, write } from './compose-fixture.ts';

useCompose();

const engine = createDockerEngine();
const tenants = { ownerOf: () => undefined };
const options = {
  signal: new AbortController().signal,
  report: () => undefined,
  mandate: { app: 'shop', fence: 1, operation: 'o' },
};

/** Returns all image names that contain the project's name. */
async function projectImageNames(): Promise<string[]> {
  const { stdout } = await runCommand('docker', ['image', 'ls', '--format', '{{.Repository}}:{{.Tag}}']);
  return stdout.split('\n').filter((name) => name.includes(project));
}

it.each([
  ['BuildKit', '1', []],
  // The classic builder does not label an image with its project, so a prune leaves the manually
  // built image.
  ['the classic builder', '0', ['web:latest']],
])(
  'a build with %s leaves only the covey-kept and declared image names, and preserves the cache',
  async (_, buildkit, remaining) => {
    const compose = createCompose({ dockerConfig, env: { DOCKER_BUILDKIT: buildkit } });
    const { run: act, undo } = actionsWith({ engine, compose, tenants } as unknown as StepFakes);
    await write('Dockerfile', `FROM ${TINY_IMAGE}\nCOPY text /text\nRUN echo made > /made\n`);
    await write('text', project);
    const named = `${project}-given:1`;
    await write('compose.yml', `services: {web: {build: .}, named: {build: ., image: "${named}"}}`);
    const build = { kind: 'build', folder: dir, project, images: {}, reuse: {} } as const;
    try {
      const result = buildResult.parse(await act(build, options));
      const retained = (await engine.imageNames(`covey-kept/${project}`)).toSorted();
      expect(retained).toHaveLength(new Set(Object.values(result.services)).size);
      expect((await projectImageNames()).toSorted()).toEqual([...retained, named].toSorted());

      await unpinRelease(dir);
      const lines: string[] = [];
      await compose.build(dir, project, { onLine: (line) => lines.push(line) });
      expect(lines.join('\n')).toMatch(/CACHED|Using cache/);
      expect(lines.join('\n')).not.toMatch(/Running in/);
      // Two that are alike were built at the same time.
      expect(Object.values(result.services)).toContain(await engine.imageId(`${project}-web`));

      await undo(build, result, options);
      await act({ kind: 'prune', project, keep: [], everything: true }, options);
      expect((await projectImageNames()).toSorted()).toEqual(
        [named, ...remaining.map((name) => `${project}-${name}`)].toSorted(),
      );
    } finally {
      await runCommand('docker', ['image', 'rm', '--force', ...(await projectImageNames())], {
        accept: [0, 1],
      });
    }
  },
);
