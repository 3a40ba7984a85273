import { rmSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { NO_LIMITS } from '../../../../src/access/people.ts';
import { deployDirectory, recordSchema } from '../../../../src/app/record.ts';
import { PINNED_FILE } from '../../../../src/docker/compose/pinned.ts';
import { readPinnedModel } from '../../../../src/docker/compose/release-files.ts';
import { concealValues } from '../../../../src/docker/compose/settings/concealed.ts';
import {
  scheduleFailoverTestHandler,
  testFailoverHandler,
} from '../../../../src/handlers/failover/test-handlers.ts';
import { testReplicaHandler } from '../../../../src/handlers/failover/test-replica.ts';
import { failoverTestRow, parseFailoverTests } from '../../../../src/handlers/failover/test-state.ts';
import { createReplicaChecks } from '../../../../src/handlers/volumes/replica-checks.ts';
import { CoveyError } from '../../../../src/lib/errors.ts';
import { digestSnapshot } from '../../../../src/volumes/digest.ts';
import { openDamagedSnapshots } from '../../../../src/volumes/transfer/damage.ts';
import { createVolumeGuard } from '../../../../src/volumes/transfer/guard.ts';
import { openSnapshotPins } from '../../../../src/volumes/transfer/pins.ts';
import { useDisk } from '../../../support/disk-fixture.ts';
import { fakePeers, receivedEvents } from '../../../support/peers.ts';
import { APP, createBackupCluster, VOLUME } from '../backups/backup-cluster.ts';
import { verifyingNode } from '../backups/verification/verifying-node.ts';

useDisk();

const { signal } = new AbortController();
const caller = { name: 'alice', role: 'operator' } as const;
const KEY = `covey/failover-tests/${APP}`;
const LOGS = VOLUME.replace(/data$/, 'logs');
let cluster: Awaited<ReturnType<typeof createBackupCluster>>;
let node: Awaited<ReturnType<typeof verifyingNode>>;
let release: string;
/** Returns the master's digest of a snapshot. By default, it has the same data as the slave. */
const masterDigest = vi.fn<(snapshot: string) => Promise<unknown>>();
const lockHolder = vi.fn<(key: string) => Promise<'unknown' | undefined>>();

const changeRecord = (fields: object) =>
  cluster.kv.write(`app/${APP}`, JSON.stringify({ ...cluster.record(), ...fields }));

/** Gives the slave a replica of the volumes in which the data is `row`. */
async function replicate(row: string, volumes = [VOLUME]): Promise<Record<string, string>> {
  const { store } = cluster.of('n2');
  for (const volume of volumes) await store.create(volume);
  await writeFile(join(store.volumePath(VOLUME), 'row'), row);
  const set = await store.snapshotSet(volumes);
  for (const volume of volumes) await store.remove(volume);
  return set;
}

beforeEach(async () => {
  cluster = await createBackupCluster();
  const { of, vault, deps } = cluster;
  const { store, root: deployRoot } = of('n2');
  await vault.set({ app: APP, name: 'key' }, Buffer.from('secret value'), 'alice', signal);
  node = await verifyingNode('n2', of('n2'), cluster);
  masterDigest
    .mockReset()
    .mockImplementation((snapshot) => digestSnapshot(store.snapshotPath(snapshot), { signal }));
  const { logger } = deps;
  const handler = testReplicaHandler({
    ...deps,
    peer: fakePeers({
      async *DigestSnapshot(_, { snapshot = '' }) {
        yield { result: JSON.stringify(await masterDigest(snapshot)) };
      },
    }),
    replicaChecks: createReplicaChecks({
      node: 'n2',
      store,
      logger,
      pins: await openSnapshotPins(deployRoot, logger),
      guard: createVolumeGuard(),
      damage: await openDamagedSnapshots(deployRoot, store, logger),
    }),
    node: 'n2',
    deployRoot,
    store,
    docker: { imageId: async () => undefined },
    runCopy: node.run,
    locks: { holder: lockHolder.mockReset() },
    setVolumesOf: () => cluster.record()?.volumes ?? [],
  });
  deps.peer = fakePeers({
    TestReplica: (_, { app = '' }, options) => receivedEvents(handler({ app }, { ...options, caller })),
  });
  const caddyfile = `http://shop.lab {\n reverse_proxy web:${node.port}\n}\n`;
  changeRecord({ ct: { web: 'web' }, caddyfile, urls: 'http://shop.lab' });
  release = deployDirectory(deployRoot, APP, recordSchema.parse(cluster.record()));
  const path = `${node.directory}/${VOLUME.replace(/_data$/, '')}/0-0-444/key`;
  const files = [{ path, name: 'key', uid: 0, gid: 0, mode: 0o444, optional: false }];
  const model = {
    services: { web: { image: 'web', volumes: [{ type: 'volume', source: 'data', target: '/data' }] } },
    volumes: { data: { name: VOLUME, driver: 'ours' } },
    'x-covey-secrets': { files, secrets: {}, services: {} },
  };
  await mkdir(release, { recursive: true });
  await writeFile(join(release, PINNED_FILE), JSON.stringify(model));
  await replicate('replicated');
});
afterEach(() => rm(node.directory, { recursive: true, force: true }));

const runTest = (until = signal) =>
  Array.fromAsync(testFailoverHandler(cluster.deps)({ app: APP }, { signal: until, caller }));
const schedule = (every: string) =>
  scheduleFailoverTestHandler(cluster.deps)({ app: APP, every }, { signal, caller });
const state = () =>
  parseFailoverTests([...cluster.kv.entries.values()].filter(({ key }) => key === KEY)).get(APP);

/** The comparison that precedes the test stores its own time. */
function expectNothingRecorded(): void {
  const { created_at: _, compared_at: __, ...recorded } = state() ?? {};
  expect(recorded).toEqual({});
}

async function expectNothingLeft(): Promise<void> {
  expect(node.docker.containers).toEqual([]);
  expect(await readdir(`${cluster.of('n2').store.root}/backups`)).not.toContain('proof');
  expect(await readdir(node.directory)).toEqual([]);
}

it('starts the newest complete set, and changes neither the app nor its replica', async () => {
  const { store } = cluster.of('n2');
  changeRecord({ volumes: [VOLUME, LOGS] });
  await replicate('complete', [VOLUME, LOGS]);
  await replicate('incomplete');
  const observe = async () => [
    (await store.snapshots()).map(({ name }) => name),
    await store.list(),
    await readFile(join(release, PINNED_FILE), 'utf8'),
    cluster.record(),
  ];
  const before = await observe();
  const acquire = vi.fn(cluster.deps.acquire);
  cluster.deps.acquire = acquire;
  await schedule('7d');
  const progress = await runTest();
  expect(state()).toMatchObject({
    schedule: { every: 7 * 86_400_000 },
    last: { node: 'n2', took: progress.at(-1)?.outcome?.elapsedMs },
  });
  expect(state()?.last?.found).toContain('responds with 200 “complete”; data last replicated');
  expect(state()?.last?.comparison?.result).toBe('equal');
  expect([node.docker.secret, cluster.did, acquire.mock.calls]).toEqual(['secret value', [], []]);
  expect(await observe()).toEqual(before);
  await expectNothingLeft();
});

it('passes with a warning if the master cannot take part in a comparison', async () => {
  masterDigest.mockRejectedValue(new CoveyError('unavailable', 'n1 is unreachable.'));
  const warnings = (await runTest()).flatMap(({ warningDetail }) => warningDetail ?? []);
  expect(warnings).toMatchObject([
    { reason: 'replica-not-compared', message: expect.stringContaining('n1 is unreachable') },
  ]);
  expect(failoverTestRow(APP, state() ?? {})).toMatchObject({ error: '', comparison: 'skipped' });
});

it('fails if the data is damaged, although the copy responds', async () => {
  const unreadable = Buffer.from('./row').toString('hex');
  masterDigest.mockResolvedValue({ unreadable, files: 0, bytes: 0, buckets: {} });
  await expect(runTest()).rejects.toThrow(/responds, but its data is damaged: .* cannot read "row"/);
  expect(failoverTestRow(APP, state() ?? {})).toMatchObject({ comparison: 'damaged' });
  expect(failoverTestRow(APP, { ...state(), damage: [] })).toMatchObject({ comparison: 'repaired' });
  await expectNothingLeft();
});

it("records a failure without the values of the app's variables, until the schedule is turned off", async () => {
  const set = {
    key: Buffer.alloc(32, 1).toString('base64'),
    variables: [{ name: 'PASS', value: 'horse-battery', file: '' }],
  };
  const value = Buffer.from(JSON.stringify({ format: 1, ...set }));
  await cluster.vault.set({ app: APP, name: '.variables-v1' }, value, 'alice', signal);
  changeRecord({ settings: { variables: { version: 'v1', names: [] } } });
  const pinned = concealValues(
    { model: await readPinnedModel(release), files: [], declared: {} },
    set,
    new Set(),
  );
  await writeFile(join(release, PINNED_FILE), JSON.stringify(pinned));
  node.docker.fault = 'cannot log in with horse-battery';
  await expect(runTest()).rejects.toMatchObject({ code: 'failed' });
  expect(state()?.last?.error).toMatch(/cannot log in with \$\{PASS\}/);
  await expectNothingLeft();
  expect(await schedule('off')).toMatchObject({ everyMs: 0, when: 0, error: '' });
});

it.each([
  ['a replica', async () => changeRecord({ volumes: [VOLUME, LOGS] }), `no copy of volume ${LOGS}`],
  [
    'a replica that is not of an earlier app',
    async () => changeRecord({ earlier_data: [{ volume: VOLUME, until: Date.now() + 1_000 }] }),
    `no copy of volume ${VOLUME}`,
  ],
  ['the release', () => rm(release, { recursive: true }), 'does not have the running release'],
])('fails if the slave lacks %s', async (_, prepare, message) => {
  await prepare();
  await expect(runTest()).rejects.toThrow(message);
  expect(state()?.last?.error).toContain(message);
  await expectNothingLeft();
});

it('waits for the operation of another app that starts on the slave, and repeats the test', async () => {
  const onStart = vi.fn().mockImplementationOnce(() => node.yieldTo('bank', { kind: 'start' }));
  node.docker.meanwhile = onStart;
  lockHolder.mockResolvedValue('unknown');
  const test = runTest();
  await Promise.race([test, vi.waitUntil(() => lockHolder.mock.calls.length > 1, 20_000)]);
  expect(lockHolder.mock.lastCall?.[0]).toBe('lock/app/bank');
  expect(onStart).toHaveBeenCalledTimes(1);
  await expectNothingLeft();
  lockHolder.mockResolvedValue(undefined);
  expect(JSON.stringify(await test)).not.toContain('bank');
  expect(onStart).toHaveBeenCalledTimes(2);
  expect(state()?.last?.found).toContain('responds with');
});

it('is cancelled if the tested app itself starts on the slave', async () => {
  node.docker.meanwhile = vi.fn().mockImplementationOnce(() => node.yieldTo(APP, { kind: 'adopt' }));
  await expect(runTest()).rejects.toThrow(`because ${APP} is starting on n2`);
  expectNothingRecorded();
});

it('gives up if other apps keep starting on the slave, and records nothing', async () => {
  node.docker.meanwhile = () => node.yieldTo('bank', { kind: 'adopt' });
  await expect(runTest()).rejects.toMatchObject({
    code: 'locked',
    message: expect.stringContaining('because another app is starting on n2'),
  });
  expectNothingRecorded();
  await expectNothingLeft();
});

it('records no failure of a release that a deploy has replaced meanwhile', async () => {
  node.docker.fault = 'crashed';
  node.docker.meanwhile = () => changeRecord({ deploy_id: 'next' });
  await expect(runTest()).rejects.toThrow('crashed');
  expectNothingRecorded();
});

it('removes the copy and records nothing if the caller disconnects', async () => {
  const client = new AbortController();
  node.docker.meanwhile = () => client.abort();
  await expect(runTest(client.signal)).rejects.toMatchObject({ code: 'cancelled' });
  await vi.waitFor(expectNothingLeft);
  expectNothingRecorded();
});

it('rejects a second test of the same app, and records nothing for an app that was created again', async () => {
  let second: Promise<unknown> | undefined;
  node.docker.meanwhile = () => {
    second = runTest().catch((thrown) => thrown);
    changeRecord({ created_at: 5 });
  };
  await runTest();
  expect(await second).toMatchObject({ code: 'locked' });
  expectNothingRecorded();
});

it('rejects a missing slave, and an interval that is too short', async () => {
  changeRecord({ slave: null });
  await expect(runTest()).rejects.toThrow('it has no replica');
  for (const every of ['5s', '', 'weekly'])
    await expect(schedule(every)).rejects.toMatchObject({ code: 'invalid' });
  expectNothingRecorded();
});

it("stops the copy of a tenant's app that exceeds the tenant's disk limit", async () => {
  const limits = { ...NO_LIMITS, disk: 1_000_000 };
  cluster.kv.write('covey/users/agency', JSON.stringify({ role: 'tenant', limits }));
  changeRecord({ owner: 'agency' });
  await cluster.vault.set({ app: APP, owner: 'agency', name: 'key' }, Buffer.from('x'), 'alice', signal);
  node.docker.writtenBytes = 2_000_000;
  // Without its data, the site responds with 500, so the test keeps waiting.
  node.docker.meanwhile = () =>
    rmSync(join(cluster.of('n2').store.root, 'backups/proof/volumes', VOLUME, 'row'));
  await expect(runTest(AbortSignal.timeout(8_000))).rejects.toMatchObject({ code: 'refused' });
  expect(state()?.last?.error).toContain('the disk limit of agency');
  await expectNothingLeft();
});
