import { expect, it } from 'vitest';
import { findApp, loadRecords } from '../../../../../src/cluster/records.ts';
import { runAutomaticOperation } from '../../../../../src/engine/operations/operation.ts';
import { resolveDeployRequest } from '../../../../../src/handlers/apps/deploy/deploy-release.ts';
import { fetchRelease } from '../../../../../src/handlers/apps/deploy/gather.ts';
import { renameCluster, signal } from './rename-cluster.ts';

async function renamedTenantApp() {
  const user = { role: 'tenant', limits: { repositories: ['covey:*'], domains: ['*.base.example'] } };
  const cluster = await renameCluster({ record: { owner: 'acme' }, keys: { 'covey/users/acme': user } });
  await cluster.rename();
  return cluster;
}

it("an operator's rename keeps the owner, and enforces the tenant policy under the new name", async () => {
  const { applied, recordOf } = await renamedTenantApp();
  expect(applied.get('inspect@n1')).toMatchObject({ project: 'store', owned: { name: 'acme', ran: false } });
  expect(recordOf('store').owner).toBe('acme');
});

it.each([
  ['has run under the new name is exempt from', 'c2', true],
  ['has run only under the old name is subject to', 'c1', false],
])('a rollback to a commit that %s the tenant policy', async (_, commit, expected) => {
  const { deps, kv, json } = await renamedTenantApp();
  const records = await loadRecords(kv, signal);
  const existing = findApp(records, 'store');
  const { repo_url: repoUrl, branch } = existing.record;
  let hasRun: boolean | undefined;
  await runAutomaticOperation(deps, { app: 'store', kind: 'deploy', signal }, async (operation) => {
    const requested = await resolveDeployRequest(deps, operation, { records, existing }, () => ({
      identity: { name: 'store', project: 'store', repoUrl, branch },
      target: json('covey/releases/store').releases[0],
      commit,
      master: 'n1',
      slave: 'n2',
      images: null,
      data: { from: 'volumes' },
      update: false,
    }));
    ({ hasRun } = await fetchRelease(deps, requested));
  });
  expect(hasRun).toBe(expected);
});
