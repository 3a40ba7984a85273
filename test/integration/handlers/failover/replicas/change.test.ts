import { describe, expect, test } from 'vitest';
import { lockKey } from '../../../../../src/app/keys.ts';
import { changeSettings } from '../../../../../src/app/settings/change.ts';
import { loadHistory } from '../../../../../src/engine/operations/log.ts';
import { deployHandler } from '../../../../../src/handlers/apps/deploy/handler.ts';
import {
  failoverHandler,
  setFailoverHandler,
} from '../../../../../src/handlers/failover/settings-handlers.ts';
import { type UpDeps, upHandler } from '../../../../../src/handlers/up/up-handler.ts';
import { CoveyError } from '../../../../../src/lib/errors.ts';
import { kv, useConsul } from '../../../../support/consul-fixture.ts';
import { COMMIT, call, createCluster, GOAL, signal, type TestCluster } from './cluster.ts';

useConsul();

const COPY_TO_N3 = ['fetch@n3', 'build@n3', 'send@n1'];
const FLAGS = { master: '', slave: '', requestId: '', wait: false, planOnly: false };

const deploy = ({ deps, source }: TestCluster, request: object) =>
  Array.fromAsync(deployHandler(deps)({ ...FLAGS, ...source, sameCommit: true, ...request } as never, call));

test('a failover of an app whose commit is unknown names a command that works without the master', async () => {
  const cluster = await createCluster({ commit: undefined, protection_goal: undefined });
  cluster.state.down = ['n1'];
  await expect(deploy(cluster, { master: 'n2', fromReplica: true })).rejects.toMatchObject({
    hint: expect.stringMatching(/`covey app deploy \S+ covey-up --master n2 --from-replica`/),
  });
});

describe('a deploy that changes only the slave', () => {
  test('copies the app once for a repeated request, and keeps the release', async () => {
    const cluster = await createCluster();
    const messages = await deploy(cluster, { slave: 'n3', requestId: 'once' });
    await deploy(cluster, { slave: 'n3', requestId: 'once' });
    expect(cluster.steps).toEqual(COPY_TO_N3);
    expect(await cluster.record()).toMatchObject({ slave: 'n3', deploy_id: 'first', protection_goal: GOAL });
    expect(messages.filter(({ plan }) => plan)).toHaveLength(1);
    expect(messages.at(-1)?.outcome).toMatchObject({ deployId: 'first', sentBytes: 7 });
  });

  test('changes nothing in a dry run', async () => {
    const cluster = await createCluster();
    const messages = await deploy(cluster, { slave: 'n3', planOnly: true });
    expect(messages.at(-1)?.plan?.steps?.map(({ id }) => id)).toEqual([
      ...COPY_TO_N3,
      'commit@n1',
      'acknowledge@n1',
    ]);
    expect([cluster.steps, (await cluster.record())?.slave]).toEqual([[], 'n2']);
  });

  test('warns in a dry run if the new slave would refuse a failover', async () => {
    const cluster = await createCluster();
    cluster.state.blocked = ['n3'];
    const warningsFor = async (slave: string) =>
      (await deploy(cluster, { slave, planOnly: true })).at(-1)?.plan?.warningDetails;
    expect(await warningsFor('n3')).toMatchObject([{ reason: 'failover-blocked', node: 'n3' }]);
    expect(await warningsFor('n4')).toEqual([]);
  });

  test('lets the old slave take over during the copy, and then fails', async () => {
    const cluster = await createCluster();
    cluster.state.onSend = async () => {
      const record = await cluster.record();
      const lock = await cluster.lock(lockKey(cluster.app));
      await kv.put(`app/${cluster.app}`, JSON.stringify({ ...record, master: record?.slave, slave: null }));
      await lock.release();
    };
    await expect(deploy(cluster, { slave: 'n3' })).rejects.toMatchObject({ code: 'conflict' });
    expect(await cluster.record()).toMatchObject({ master: 'n2', slave: null });
  });

  test('sends the data again if another operation ran during the copy', async () => {
    const cluster = await createCluster();
    cluster.state.onSend = async () => {
      if (cluster.steps.length === COPY_TO_N3.length)
        await (await cluster.lock(lockKey(cluster.app))).release();
    };
    await deploy(cluster, { slave: 'n3' });
    expect(cluster.steps).toEqual([...COPY_TO_N3, ...COPY_TO_N3]);
  });

  test('fails if the app is locked', async () => {
    const cluster = await createCluster();
    const lock = await cluster.lock(lockKey(cluster.app));
    await expect(deploy(cluster, { slave: 'n3' })).rejects.toMatchObject({ code: 'locked' });
    await lock.release();
  });

  test.each([
    [
      'the copy fails',
      { onSend: () => Promise.reject(new CoveyError('refused', 'The disk is full.')) },
      'disk is full',
    ],
    ['the master has lost a volume', { liveVolumes: [] }, 'has lost volume data'],
    ['the node has a snapshot with a later date', { newest: 'data@2099-01-01T00:00:00.000000' }, '2099'],
  ])('keeps the old slave and records the failure if %s', async (_, state, message) => {
    const cluster = await createCluster();
    Object.assign(cluster.state, state);
    await expect(deploy(cluster, { slave: 'n3' })).rejects.toThrow(message);
    expect(await cluster.record()).toMatchObject({ slave: 'n2' });
    expect(await loadHistory(kv, cluster.app, signal)).toMatchObject([
      { operation: 'replica', outcome: 'failed' },
    ]);
  });

  test('ends the rebuilds with `--no-replica`, and resumes them with `--replica`', async () => {
    const cluster = await createCluster();
    await deploy(cluster, { master: 'n1', noSlave: true });
    expect(await cluster.record()).toMatchObject({ slave: null, protection_goal: { replica: false } });
    await deploy(cluster, { slave: 'n3' });
    expect(await cluster.record()).toMatchObject({ slave: 'n3', protection_goal: GOAL });
  });

  test('gives no goal to an app that has none', async () => {
    const cluster = await createCluster({ protection_goal: undefined, slave: null, slave_lost: true });
    await deploy(cluster, { slave: 'n3' });
    expect(await cluster.record()).toMatchObject({ slave: 'n3', slave_lost: false });
    expect(await cluster.record()).not.toHaveProperty('protection_goal');
  });
});

describe('Up', () => {
  const upload = { upload: COMMIT, repo: '', branch: '' };
  const git = { upload: '', repo: 'http://127.0.0.1:1/shop', branch: 'main' };
  const up = ({ deps, app }: TestCluster, request: object) => {
    const upDeps = { ...deps, git: { resolve: async () => COMMIT } } as unknown as UpDeps;
    return Array.fromAsync(
      upHandler(upDeps)(
        { ...FLAGS, protect: [], protectFrom: [], open: [], publish: [], app, ...request } as never,
        call,
      ),
    );
  };

  test.each([upload, git])(
    'only copies the app for a new slave and the unchanged source %j',
    async (source) => {
      const cluster = await createCluster({ settings: changeSettings(undefined, { source }) });
      await up(cluster, { source, slave: 'n3' });
      await up(cluster, { source, failover: 'off' });
      expect(cluster.steps).toEqual(COPY_TO_N3);
      expect(await cluster.record()).toMatchObject({
        slave: 'n3',
        protection_goal: { replica: true, failover: false },
      });
    },
  );

  test('only copies the app if the upload differs only by the data that filled its volumes', async () => {
    const source = { kind: 'upload', commit: COMMIT, without_data: 'c'.repeat(40) };
    const cluster = await createCluster({ settings: { source } });
    await up(cluster, { source: { ...upload, upload: source.without_data }, slave: 'n3' });
    expect(cluster.steps).toEqual(COPY_TO_N3);
    expect(await cluster.record()).toMatchObject({ commit: COMMIT, settings: { source } });
  });

  test('starts a deploy if the code changes together with the slave', async () => {
    const cluster = await createCluster({ settings: changeSettings(undefined, { source: upload }) });
    // The fake nodes cannot fetch a new release.
    await expect(
      up(cluster, { source: { ...upload, upload: 'b'.repeat(40) }, slave: 'n3' }),
    ).rejects.toThrow();
    expect(cluster.steps).toEqual(['fetch@n1']);
  });
});

test('SetFailover opts an existing app in and out without a step on any node', async () => {
  const { deps, app, steps } = await createCluster({ volumes: ['own'], protection_goal: undefined });
  const set = async (request: object) => {
    await Array.fromAsync(setFailoverHandler(deps)({ ...FLAGS, app, ...request } as never, call));
    return failoverHandler(deps)({ app }, call);
  };
  expect(await set({ failover: 'on', after: '1m' })).toMatchObject({
    settings: { automatic: true, rebuild: true, afterMs: 60_000 },
    obstacle: expect.stringContaining('n1 has no lease'),
  });
  expect(await set({ failover: 'off', rebuild: 'off' })).toMatchObject({
    settings: { automatic: false, rebuild: false },
  });
  expect(steps).toEqual([]);
});

test('automatic failover cannot be turned on for an app whose volume also belongs to another app', async () => {
  const fields = { volumes: ['common'], protection_goal: null };
  const other = await createCluster(fields);
  const { deps, app, record } = await createCluster(fields);
  const set = (failover: string) =>
    Array.fromAsync(setFailoverHandler(deps)({ ...FLAGS, app, failover } as never, call));
  await expect(set('on')).rejects.toMatchObject({
    code: 'refused',
    message: expect.stringContaining(other.app),
  });
  await set('off');
  expect((await record())?.protection_goal).toMatchObject({ failover: false });
});
