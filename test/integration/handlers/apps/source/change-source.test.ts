import { beforeEach, expect, it } from 'vitest';
import type { ChangeSourceRequest__Output as Request } from '../../../../../src/generated/covey/v1/ChangeSourceRequest.ts';
import type { DeployRequest__Output as DeployRequest } from '../../../../../src/generated/covey/v1/DeployRequest.ts';
import { deployHandler } from '../../../../../src/handlers/apps/deploy/handler.ts';
import { destroyHandler } from '../../../../../src/handlers/apps/destroy.ts';
import { changeSourceHandler } from '../../../../../src/handlers/apps/source/change-source.ts';
import { useDisk } from '../../../../support/disk-fixture.ts';
import { APP, createBackupCluster, REPO } from '../../backups/backup-cluster.ts';

useDisk();

const NEW_REPO = 'https://git.example.com/team/store';
const call = { signal: new AbortController().signal, caller: { name: 'alice', role: 'operator' } } as const;
const flags = { update: false, wait: false, planOnly: false, requestId: '' };
let cluster: Awaited<ReturnType<typeof createBackupCluster>>;

beforeEach(async () => {
  cluster = await createBackupCluster();
  await cluster.write('data');
});

function changeSource(overrides: Partial<Request> = {}) {
  const request = {
    app: APP,
    repo: `${NEW_REPO}.git`,
    branch: '',
    path: '',
    acceptDefaults: false,
    ...flags,
  };
  return Array.fromAsync(changeSourceHandler(cluster.deps)({ ...request, ...overrides }, call));
}

function deploy(repo: string, deps = cluster.deps) {
  const request = { repo, branch: 'master', master: '', slave: '', ...flags } as DeployRequest;
  return Array.fromAsync(deployHandler(deps)(request, call));
}

it('deploys from the new repository with the same name and data, and rejects the old URL', async () => {
  const { record, read, deps } = cluster;
  await changeSource();
  expect(record()).toMatchObject({ repo_url: NEW_REPO, branch: 'master', master: 'n1', slave: 'n2' });
  expect((await deploy(NEW_REPO)).at(-1)?.outcome?.app).toBe(APP);
  await expect(deploy(REPO)).rejects.toMatchObject({
    code: 'conflict',
    hint: expect.stringContaining('was changed'),
  });
  const destroy = destroyHandler(deps)({ repo: REPO, branch: 'master', lost: false, ...flags }, call);
  await expect(Array.fromAsync(destroy)).rejects.toThrow('is no longer deployed from');
  expect([await read(), record()?.repo_url]).toEqual(['data', NEW_REPO]);
});

it('keeps the source after a plan and after a failed deploy', async () => {
  const { record, of } = cluster;
  const before = record();
  const warnings = (await changeSource({ planOnly: true })).map(({ warning }) => warning);
  expect(warnings).toContainEqual(expect.stringContaining(`from ${REPO} (master) to ${NEW_REPO} (master)`));
  const { perform } = of('n1');
  of('n1').perform = (step) =>
    step.action.kind === 'health' && !step.undo ? Promise.reject(new Error('unhealthy')) : perform(step);
  await expect(changeSource()).rejects.toThrow('unhealthy');
  expect([record(), of('n1').state]).toEqual([before, 'running']);
});

it('rejects a deploy of the old URL that was waiting for the lock during the change', async () => {
  const { deps, record } = cluster;
  const acquire: typeof deps.acquire = async (...args) => {
    await changeSource();
    return deps.acquire(...args);
  };
  await expect(deploy(REPO, { ...deps, acquire })).rejects.toMatchObject({ code: 'conflict' });
  expect(record()?.repo_url).toBe(NEW_REPO);
});
