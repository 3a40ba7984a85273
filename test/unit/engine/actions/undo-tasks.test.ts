import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import type { Container } from '../../../../src/docker/containers.ts';
import { taskRemarks } from '../../../../src/engine/actions/undo-tasks.ts';

const MODEL = {
  services: {
    migrate: {},
    web: { depends_on: { migrate: { condition: 'service_completed_successfully' } } },
  },
};

it.each([
  [{ state: 'exited', exitCode: 0 }, ['had run the task migrate (completed)']],
  [{ state: 'exited', exitCode: 3 }, ['had run the task migrate (failed)']],
  [{ state: 'running' }, ['had run the task migrate (interrupted)']],
  [{ state: 'created' }, []],
])('the undo of a release whose migration is %j reports %j', async (facts, remarks) => {
  const folder = await mkdtemp(join(tmpdir(), 'covey-tasks-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  await writeFile(join(folder, PINNED_FILE), JSON.stringify(MODEL));
  const containers = [
    { service: 'migrate', workingDir: folder, ...facts },
    { service: 'web', workingDir: folder, state: 'exited', exitCode: 1 },
  ] as Container[];
  const engine = { containers: async () => containers };
  expect(await taskRemarks(engine, { folder, project: 'shop' }, new AbortController().signal)).toEqual(
    remarks,
  );
});
