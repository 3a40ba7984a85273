import { randomUUID } from 'node:crypto';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { describe, expect, it, vi } from 'vitest';
import type { DeployRequest__Output } from '../../../../src/generated/covey/v1/DeployRequest.ts';
import { deployHandler } from '../../../../src/handlers/apps/deploy/handler.ts';
import { destroyHandler } from '../../../../src/handlers/apps/destroy.ts';
import { backupsHandler } from '../../../../src/handlers/backups/list-backups.ts';
import { proveBackupHandler } from '../../../../src/handlers/backups/verification/verify.ts';
import { selectExpiredSnapshots } from '../../../../src/volumes/retention.ts';
import { useDisk } from '../../../support/disk-fixture.ts';
import { APP, createBackupCluster, REPO, VOLUME } from './backup-cluster.ts';

vi.setConfig({ testTimeout: 120_000 });
useDisk();

const { signal } = new AbortController();
const call = { signal, caller: { name: 'alice', role: 'operator' } } as const;

async function setUp() {
  const cluster = await createBackupCluster();
  const { deps, of, kv } = cluster;
  const request = () => ({
    repo: REPO,
    branch: 'master',
    requestId: randomUUID(),
    wait: true,
    planOnly: false,
  });
  const { store } = of('n1');
  return {
    ...cluster,
    destroy: () => Array.fromAsync(destroyHandler(deps)({ ...request(), lost: false }, call)),
    deploy: async (master = 'n1', slave = 'n2') => {
      // The fake Docker refuses to create a volume that has snapshots, even for a new app.
      const { compose } = of(master) as unknown as { compose: { up: (...args: unknown[]) => Promise<void> } };
      const { up } = compose;
      compose.up = async (...args) => {
        await of(master).store.create(VOLUME);
        await up(...args);
      };
      const fields = { ...request(), master, slave, fromReplica: false, update: false, sameCommit: false };
      await Array.fromAsync(deployHandler(deps)(fields as DeployRequest__Output, call));
    },
    failOver: () => {
      const fields = {
        ...request(),
        master: 'n2',
        slave: '',
        fromReplica: true,
        update: false,
        sameCommit: false,
      };
      return Array.fromAsync(deployHandler(deps)(fields as DeployRequest__Output, call));
    },
    /** Version 0.3.0 left the last state as a plain snapshot. */
    removeSafetySnapshots: async () => {
      for (const { name, kind } of await store.snapshots(VOLUME))
        if (kind === 'aside') await store.removeSnapshot(name);
    },
    /** Returns the data in the snapshots on n1 that a purge in ten years would leave. */
    dataAfterPurge: async () => {
      if (await store.exists(VOLUME)) await store.snapshot(VOLUME);
      const all = await store.snapshots(VOLUME);
      const expired = selectExpiredSnapshots(all, VOLUME, {
        ages: [1, 2],
        now: Date.now() + 3e11,
        isProtected: () => false,
      });
      const left = all.filter(({ name }) => !expired.includes(name));
      return Promise.all(left.map(({ name }) => readFile(join(store.snapshotPath(name), 'row'), 'utf8')));
    },
    changeRecord: (fields: object) =>
      kv.write(`app/${APP}`, JSON.stringify({ ...cluster.record(), ...fields })),
    list: async () =>
      (await backupsHandler({ ...deps, backupState: () => undefined })({ app: APP, at: '' }, call)).backups ??
      [],
  };
}

describe('the last state of a destroyed app', () => {
  it('outlives the retention of later apps with its name', async () => {
    const { write, destroy, deploy, dataAfterPurge } = await setUp();
    for (const text of ['first', 'second']) {
      await write(text);
      await destroy();
      await deploy();
    }
    await write('third');
    expect(await dataAfterPurge()).toEqual(['first', 'second', 'third']);
  });

  it.each([
    ['the same master', 'n1', 'n2'],
    ['another master', 'n2', 'n1'],
  ])(
    'is retained if version 0.3.0 has destroyed the app, and the new app has %s',
    async (_, master, slave) => {
      const { write, destroy, deploy, removeSafetySnapshots, of } = await setUp();
      await write('old');
      await destroy();
      await removeSafetySnapshots();
      await deploy(master, slave);
      const { store } = of('n1');
      const saved = (await store.snapshots(VOLUME)).filter(({ mark }) => mark === 'removed');
      expect(saved).toHaveLength(1);
      expect(await readFile(join(store.snapshotPath(saved[0]?.name ?? ''), 'row'), 'utf8')).toBe('old');
    },
  );
});

it("refuses a failover to a destroyed app's replica, until the new app has its own", async () => {
  const { write, read, set, backup, destroy, deploy, of, failOver } = await setUp();
  await set();
  await write('old');
  await backup(); // sends a snapshot to the slave
  await destroy();
  await deploy();
  await write('new');
  of('n1').isOff = true;
  await expect(failOver()).rejects.toThrow('n2 has no copy');
  of('n1').isOff = false;
  await backup();
  of('n1').isOff = true;
  await failOver();
  expect(await read('n2')).toBe('new');
});

describe('a destroyed preview', () => {
  const preview = { of: 'other', label: 'x', hosts: {}, until: 0 };

  it('leaves no snapshot on any node', async () => {
    const { write, set, backup, destroy, changeRecord, of } = await setUp();
    await set();
    await write('preview');
    await backup();
    await of('n1').store.snapshot(VOLUME, { label: 'undone' });
    changeRecord({ trial: preview });
    await destroy();
    expect([...(await of('n1').store.snapshots()), ...(await of('n2').store.snapshots())]).toEqual([]);
  });

  it('leaves the last state of an earlier app with its name', async () => {
    const { write, destroy, deploy, changeRecord, dataAfterPurge } = await setUp();
    await write('production');
    await destroy();
    await deploy();
    await write('preview');
    changeRecord({ trial: preview });
    await destroy();
    expect(await dataAfterPurge()).toEqual(['production']);
  });
});

it("starts a new app without backup state, and lists and restores the earlier app's backups", async () => {
  const { write, read, set, backup, restore, destroy, deploy, list, kv, deps } = await setUp();
  await set();
  await write('old');
  await backup();
  kv.write(`covey/backup-proofs/${APP}`, '{}');
  await destroy();
  await deploy();
  expect([...kv.entries.keys()].filter((key) => /^covey\/backup(s|-proofs)\//.test(key))).toEqual([]);
  expect(await list()).toMatchObject([{ earlierApp: true }]);
  await expect(Array.fromAsync(proveBackupHandler(deps)({ app: APP, wait: false }, call))).rejects.toThrow(
    'no backup',
  );

  const progress = await restore();
  expect(progress.map(({ warning }) => warning).join()).toContain('earlier app');
  expect(await read()).toBe('old');
  await backup();
  expect(await list()).toMatchObject([{ earlierApp: true }, { earlierApp: false }]);
});

it('gives a restored app the backups up to the restored one, and not the later ones', async () => {
  const { write, set, backup, restore, destroy, list } = await setUp();
  await set({ keep: 'off' });
  for (const text of ['one', 'two']) {
    await write(text);
    await backup();
  }
  await destroy();
  const [first] = await list();
  await restore({ at: new Date(Number(first?.at) + 1).toISOString() });
  expect(await list()).toMatchObject([{ earlierApp: false }, { earlierApp: true }]);
});
