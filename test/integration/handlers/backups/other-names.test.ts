import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { NO_LIMITS } from '../../../../src/access/people.ts';
import { parseRecord } from '../../../../src/app/record.ts';
import { removalWrites } from '../../../../src/engine/operations/change.ts';
import type { Progress } from '../../../../src/generated/covey/v1/Progress.ts';
import type { RestoreIntoRequest__Output as Request } from '../../../../src/generated/covey/v1/RestoreIntoRequest.ts';
import { restoreIntoHandler } from '../../../../src/handlers/backups/restore-into.ts';
import type { Caller } from '../../../../src/rpc/handler.ts';
import { useDisk } from '../../../support/disk-fixture.ts';
import { APP, createBackupCluster, MEMORY, VOLUME } from './backup-cluster.ts';

useDisk();
const memory = `${MEMORY}-names`;
afterAll(() => rm(memory, { recursive: true, force: true }));

const { signal } = new AbortController();
const options = { signal, report: () => {} };
let cluster: Awaited<ReturnType<typeof createBackupCluster>>;

beforeEach(async () => {
  cluster = await createBackupCluster({ memory });
  await cluster.write('current');
});

/** Leaves only a snapshot of a volume on n2, and returns its name. */
async function snapshotOnSlave(volume: string, text: string): Promise<string> {
  const { store } = cluster.of('n2');
  await store.create(volume);
  await writeFile(join(store.volumePath(volume), 'row'), text);
  const snapshot = await store.snapshot(volume);
  await store.remove(volume);
  return snapshot;
}

/** Backs up an app named `old` that has a volume, a secret and a release, and removes its record. */
async function backUpOld(text: string, at: number): Promise<void> {
  const { kv, vault, contents, of, record } = cluster;
  const fields = { volumes: ['old_data'], deploy_id: 'id', former_names: null };
  kv.write('app/old', JSON.stringify({ ...record(), ...fields }));
  await vault.set({ app: 'old', name: 'key' }, Buffer.from(text), 'alice', signal);
  await mkdir(join(of('n2').root, 'old-id', '.git'), { recursive: true });
  await writeFile(join(of('n2').root, 'old-id', '.git', 'HEAD'), text);
  await contents
    .get('n2')
    ?.save({ app: 'old', snapshots: [await snapshotOnSlave('old_data', text)], at }, options);
  kv.entries.delete('app/old');
}

function restoreInto(overrides: Partial<Request> = {}, caller: Caller = { name: 'alice', role: 'operator' }) {
  const selection = { volumes: [], at: '', snapshots: [], fromBackup: false, master: '' };
  const request = { app: APP, source: 'old', ...selection, wait: false, planOnly: false, ...overrides };
  return Array.fromAsync(restoreIntoHandler(cluster.deps)(request, { signal, caller }));
}

const plannedSnapshots = (progress: Progress[]) => progress.flatMap(({ plan }) => plan?.snapshots ?? []);

describe("a restore from a destroyed app's snapshots", () => {
  it('gets them from another node, saves the current data, and replicates the result', async () => {
    const { of, read } = cluster;
    await snapshotOnSlave('old_data', 'destroyed');
    await snapshotOnSlave('old_files', 'files');
    await expect(restoreInto()).rejects.toThrow('has no replicated volume that matches old_files');
    const volumes = ['data'];
    await restoreInto({
      volumes,
      snapshots: plannedSnapshots(await restoreInto({ volumes, planOnly: true })),
    });

    expect([await read(), of('n1').state]).toEqual(['destroyed', 'running']);
    const rowOf = (node: string, name = '') =>
      readFile(join(of(node).store.snapshotPath(name), 'row'), 'utf8');
    const saved = (await of('n1').store.snapshots(VOLUME)).find(({ mark }) => mark === 'before-restore');
    expect(await rowOf('n1', saved?.name)).toBe('current');
    expect(await rowOf('n2', (await of('n2').store.newest(VOLUME))?.name)).toBe('destroyed');
    expect(await of('n1').store.snapshots('old_data')).toEqual([]);
    expect(await of('n2').store.snapshots('old_data')).toHaveLength(1);
  });

  it('is undone if the app does not start', async () => {
    const { of, read } = cluster;
    await snapshotOnSlave('old_data', 'destroyed');
    const { perform } = of('n1');
    of('n1').perform = (step) =>
      step.action.kind === 'health' && !step.undo ? Promise.reject(new Error('unhealthy')) : perform(step);
    await expect(restoreInto()).rejects.toThrow('unhealthy');
    expect([await read(), of('n1').state]).toEqual(['current', 'running']);
    expect(await of('n1').store.snapshots('old_data')).toEqual([]);
  });

  it('is only possible for the tenant who owned that app', async () => {
    const { kv, record } = cluster;
    await snapshotOnSlave('old_data', 'destroyed');
    kv.write(`app/${APP}`, JSON.stringify({ ...record(), owner: 'anna' }));
    const anna = { name: 'anna', role: 'tenant', tenant: { name: 'anna', limits: NO_LIMITS } } as const;
    for (const owner of ['', 'bob']) {
      kv.write('covey/left/old', owner);
      await expect(restoreInto({ planOnly: true }, anna)).rejects.toMatchObject({ code: 'not-found' });
    }
    kv.write('covey/left/old', 'anna');
    expect(plannedSnapshots(await restoreInto({ planOnly: true }, anna))).toHaveLength(1);
  });
});

it('keeps the backups of a renamed app apart from those of the app that reuses its name', async () => {
  cluster.backdate();
  const { kv, deps, read, record, vault, of } = cluster;
  await cluster.set();
  const renamedAt = Date.now() - 60_000;
  await backUpOld('before the rename', renamedAt - 1_000);
  const formerNames = [{ name: 'old', until: renamedAt }];
  kv.write(`app/${APP}`, JSON.stringify({ ...record(), former_names: formerNames }));
  await backUpOld('of the new app', renamedAt + 1_000);
  const owners = async () => (await deps.backups.list('', signal)).map(({ app }) => app);
  expect(await owners()).toEqual([APP, 'old']);

  const fromBackup = true;
  await restoreInto({
    fromBackup,
    snapshots: plannedSnapshots(await restoreInto({ fromBackup, planOnly: true })),
  });
  expect(await read()).toBe('of the new app');

  // The app is destroyed before it has a backup under its new name.
  const writes = removalWrites(APP, parseRecord(APP, kv.entries.get(`app/${APP}`)?.value ?? ''), []);
  await cluster.lose();
  await kv.transaction(writes, signal);
  await cluster.restore();
  expect(await read('n2')).toBe('before the rename');
  expect(record()?.former_names).toEqual(formerNames);
  expect([...(await vault.list({ app: APP }, signal)).keys()]).toEqual(['key']);
  expect(await readdir(join(of('n2').root, '.past'))).toEqual([`${APP}-id`]);

  // A new cluster has only the tags of the backups.
  await cluster.backup();
  await cluster.lose();
  expect(await owners()).toEqual([APP, 'old', APP]);
});

it('backs up an app while the former names of another app are unreadable, but lists no backups', async () => {
  const { kv, deps, contents } = cluster;
  await cluster.set();
  kv.write('app/broken', '{"former_names": 5}');
  const snapshots = [await snapshotOnSlave(VOLUME, 'row')];
  const saved = await contents.get('n2')?.save({ app: APP, snapshots, at: Date.now() }, options);
  expect(JSON.stringify(saved)).toMatch(/Expired backups were not removed: .*app\/broken/);
  await expect(deps.backups.list('', signal)).rejects.toMatchObject({ code: 'invalid' });
  kv.entries.delete('app/broken');
  expect(await deps.backups.list('', signal)).toMatchObject([{ app: APP }]);
});
