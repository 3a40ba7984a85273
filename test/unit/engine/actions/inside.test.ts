import { mkdtemp, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { pinModel } from '../../../../src/docker/compose/pinned.ts';
import { writePinnedModel } from '../../../../src/docker/compose/release-files.ts';
import type { StepFakes } from '../../../support/steps.ts';
import { actionsWith } from '../../../support/steps.ts';

/** Runs update.sh in a tenant's release that has these containers. */
async function runUpdateScript(write: (file: string) => Promise<void>, containers: readonly object[] = []) {
  const directory = await mkdtemp(join(tmpdir(), 'covey-inside-'));
  onTestFinished(() => rm(directory, { recursive: true }));
  await write(join(directory, 'update.sh'));
  const model = { name: 'shop', services: { web: { image: 'x' } } };
  const pinOptions = { images: {}, logLimits: undefined, tenant: { name: 'alice' } };
  await writePinnedModel(directory, 'shop', pinModel(model, pinOptions));
  const engine = { containers: async () => containers };
  const { run } = actionsWith({ engine } as unknown as StepFakes);
  const action = { kind: 'inside', folder: directory, project: 'shop', script: 'update.sh' } as const;
  const mandate = { app: 'shop', fence: 1, operation: 'o' };
  return run(
    { ...action, args: [] },
    { signal: AbortSignal.timeout(10_000), report: () => undefined, mandate },
  );
}

const script = (file: string) => writeFile(file, 'echo done');
const web = { id: 'w', service: 'web', oneOff: false, state: 'running' };

it("fails if the script's service has no running container, instead of using another one", async () => {
  const others = [
    { ...web, state: 'exited' },
    { ...web, oneOff: true },
    { ...web, service: 'db' },
  ];
  await expect(runUpdateScript(script, others)).rejects.toMatchObject({
    code: 'failed',
    message: 'Cannot run update.sh, because service web is not running.',
  });
});

it('skips a missing script, and rejects one that links outside the repository', async () => {
  await runUpdateScript(async () => undefined);
  await expect(runUpdateScript((file) => symlink('/etc/hostname', file), [web])).rejects.toMatchObject({
    code: 'invalid',
    message: expect.stringMatching(/update\.sh links to \S+, which is outside the repository/),
  });
});
