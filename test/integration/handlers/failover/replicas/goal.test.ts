import { rm } from 'node:fs/promises';
import { afterAll, expect, it } from 'vitest';
import { deployHandler } from '../../../../../src/handlers/apps/deploy/handler.ts';
import { planDrill } from '../../../../../src/workflows/drill-plan.ts';
import { useDisk } from '../../../../support/disk-fixture.ts';
import { APP, createBackupCluster, MEMORY, REPO } from '../../backups/backup-cluster.ts';
import { call, GOAL } from './cluster.ts';

useDisk();
afterAll(() => rm(MEMORY, { recursive: true, force: true }));

async function createProtectedApp() {
  const cluster = await createBackupCluster();
  cluster.kv.write(`app/${APP}`, JSON.stringify({ ...cluster.record(), protection_goal: GOAL }));
  const defaults = { repo: REPO, branch: 'master', slave: '', requestId: '', wait: true, update: false };
  const deploy = (request: object) =>
    Array.fromAsync(deployHandler(cluster.deps)({ ...defaults, ...request } as never, call));
  return { ...cluster, deploy };
}

it('a restore keeps the current protection goal, and gives a lost app that of its backup', async () => {
  const { kv, set, backup, restore, lose, record } = await createProtectedApp();
  await set();
  await backup();
  const changed = { ...GOAL, failover: false };
  kv.write(`app/${APP}`, JSON.stringify({ ...record(), protection_goal: changed }));
  await restore();
  expect(record()?.protection_goal).toEqual(changed);
  await lose();
  await restore();
  expect(record()?.protection_goal).toEqual(GOAL);
});

it('each phase of a drill deploys the app and keeps its protection goal', async () => {
  const { deploy, record } = await createProtectedApp();
  const node = { name: 'n2', state: 'alive', version: '1', masters: 0, witness: false, cordon: '' };
  const { phases } = planDrill({ name: APP, master: 'n1', slave: 'n2' }, { to: '', redeployOnly: false }, [
    node,
  ]);
  expect(phases).toHaveLength(3);
  for (const { phase, master, slave } of phases) {
    await deploy({ master, slave, sameCommit: true, requestId: phase });
    expect(record()).toMatchObject({ master, slave, deploy_id: phase, protection_goal: GOAL });
  }
});

it('a preview does not inherit the protection goal', async () => {
  const { kv, of, deploy } = await createProtectedApp();
  const { perform } = of('n2');
  // The fake node describes every release with the original's volume and site.
  const unshared = { volumes: [], containers: {}, caddyfile: '', urls: [], domains: [] };
  of('n2').perform = async (step) => {
    const result = (await perform(step)) as object;
    return step.action.kind === 'inspect' ? { ...result, ...unshared } : result;
  };
  const messages = await deploy({ branch: 'cart', master: 'n2', trial: { of: APP, label: '', until: 0 } });
  const preview = JSON.parse(kv.entries.get(`app/${messages.at(-1)?.outcome?.app}`)?.value ?? '');
  expect(preview).toMatchObject({ trial: { of: APP }, slave: null });
  expect(preview).not.toHaveProperty('protection_goal');
});
