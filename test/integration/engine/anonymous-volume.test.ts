import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { createDockerEngine } from '../../../src/docker/engine.ts';
import type { Action } from '../../../src/engine/plan.ts';
import { runCommand } from '../../../src/lib/command.ts';
import type { StepFakes } from '../../support/steps.ts';
import { actionsWith } from '../../support/steps.ts';
import { compose, dir, project, service, useCompose, write } from '../docker/compose-fixture.ts';

useCompose();

const engine = createDockerEngine();
const signal = AbortSignal.timeout(100_000);
const options = { signal, report: () => undefined, mandate: { app: 'foo', fence: 1, operation: 'o' } };
/** Returns a service with an anonymous volume, as for an image with `VOLUME /srv/box`. */
const web = (more: string) =>
  service(`    command: ["/bin/sleep", "600"]\n    stop_grace_period: 0s\n    volumes: [/srv/box]\n${more}`);

it.each([
  ['is unchanged', ''],
  ['has changed', '    environment: {RELEASE: two}\n'],
])('the data in an anonymous volume survives the undo of a release whose service %s', async (_what, more) => {
  const next = await mkdtemp(path.join(tmpdir(), 'covey-next-'));
  onTestFinished(() => rm(next, { recursive: true }));
  await write('compose.yml', web(''));
  await writeFile(path.join(next, 'compose.yml'), web(more));
  onTestFinished(() => compose.down(next, project, { removeVolumes: true }));
  await compose.up(dir, project, { signal });
  const execInContainer = async (script: string) => {
    const [only] = await engine.containers({ project, signal });
    return (await runCommand('docker', ['exec', only?.id ?? '', 'sh', '-c', script], { signal })).stdout;
  };
  await execInContainer('echo 4711 > /srv/box/row');

  const { run: runStep, undo } = actionsWith({
    compose,
    engine,
    dockerConfig: '',
  } as unknown as StepFakes);
  const stop: Action = { kind: 'stop', folder: dir, project, images: {}, running: true };
  const start: Action = { kind: 'start', folder: next, project, newVolumes: [], inherits: true };
  for (const step of [stop, start]) await runStep(step, options);
  for (const step of [start, stop]) await undo(step, undefined, options);
  expect(await execInContainer('cat /srv/box/row')).toBe('4711');
});
