import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SIZE_UNITS } from '../../src/lib/bytes.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type NodeName,
  type PublishedApp,
  publish,
  requestVia,
} from './support.ts';

const HOST = 'replication.lab';
const STORE = '/var/lib/buttervolume';
const DATA_MB = 20;
const DRIVER_LINE = 'driver: anybox/buttervolume:latest';

let app: PublishedApp;
let volume: string;

beforeAll(async () => {
  const compose = composeFile(HOST).replace(
    DRIVER_LINE,
    `${DRIVER_LINE}\n    labels: { covey.replicate: "2s" }`,
  );
  app = await publish('replication', { compose });
  volume = `${app.project}_data`;
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await must(
    'node1',
    'dd',
    'if=/dev/urandom',
    `of=${STORE}/volumes/${volume}/big`,
    'bs=1M',
    `count=${DATA_MB}`,
  );
});
afterAll(() => destroy(app.http));

const postNote = async (node: NodeName, text: string) =>
  expect((await requestVia(node, { host: HOST, path: '/notes', form: { text } })).status).toBe(201);

/** Returns the notes in a node's newest snapshot of the volume. */
const notesOn = (node: NodeName) =>
  must(node, 'sh', '-c', `cat "$(ls -d ${STORE}/snapshots/${volume}@* | sort | tail -n 1)/notes"`);

/** Returns the volume's entry in `covey volume list`, run on a node. */
async function volumeRow(node: NodeName): Promise<Record<string, unknown>> {
  const { stdout } = await covey(node, 'volumes', app.name, '--json');
  const [first] = (JSON.parse(stdout) as { volumes: Record<string, unknown>[] }).volumes;
  return first ?? {};
}

describe('a volume with the label covey.replicate', () => {
  it('is replicated to the slave, and again after each change', async () => {
    await postNote('node3', 'one');
    await eventually(
      () => notesOn('node2'),
      (notes) => notes === 'text=one\n',
    );
    await postNote('node1', 'two');
    await eventually(
      () => notesOn('node2'),
      (notes) => notes === 'text=one\ntext=two\n',
    );
  });

  it('is listed with its replication lag on every node', async () => {
    const listed = await eventually(
      () => volumeRow('node3'),
      ({ lagMs, error }) => Number(lagMs) >= 0 && Number(lagMs) < 10_000 && error === '',
    );
    expect(listed).toMatchObject({
      app: app.name,
      volume,
      master: 'node1',
      slave: 'node2',
      intervalMs: 2_000,
      diverged: [],
    });
    expect(String(listed.lastSnapshot)).toContain(`${volume}@`);
    const { stdout } = await covey('node2', 'volumes');
    expect(stdout).toMatch(new RegExp(`${volume} .* node1 +node2 .* 2 s$`, 'm'));
    const { exitCode, stderr } = await covey('node1', 'volumes', 'no_such.app');
    expect([exitCode, stderr]).toEqual([66, expect.stringContaining('There is no app no_such.app')]);
    expect((await covey('node1', 'status')).stdout).not.toContain('Replication of');
  });

  it('is not snapshotted while it is unchanged', async () => {
    const count = async () =>
      (await must('node1', 'ls', `${STORE}/snapshots`)).split('\n').filter((name) => name.startsWith(volume))
        .length;
    const { lastReplicatedAt } = await volumeRow('node1');
    const before = await count();
    // Wait for two more replication intervals.
    await eventually(
      () => volumeRow('node1'),
      (now) => Number(now.lastReplicatedAt) > Number(lastReplicatedAt) + 4_000,
    );
    expect(await count()).toBe(before);
  });

  it('is transferred incrementally in a move, and then replicated in the other direction', async () => {
    const { stdout } = await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1', '--json');
    const sent = [...stdout.matchAll(/([\d.]+) (\w+) sent/g)].map(
      ([, count, unit = '']) => Number(count) * 1024 ** SIZE_UNITS.indexOf(unit),
    );
    expect(sent.length).toBeGreaterThan(0);
    expect(Math.max(...sent)).toBeLessThan((DATA_MB * 1_000_000) / 10);
    await postNote('node3', 'three');
    await eventually(
      () => notesOn('node1'),
      (notes) => notes === 'text=one\ntext=two\ntext=three\n',
    );
    expect(await volumeRow('node3')).toMatchObject({ master: 'node2', slave: 'node1', intervalMs: 2_000 });
  });
});

describe('a volume with the label covey.snapshot, without a slave', () => {
  let appWithoutSlave: PublishedApp;
  let localVolume: string;
  const host = 'snapshots.lab';
  const labels = 'labels: { covey.snapshot: "2s", covey.retention: "5m:1h" }';

  beforeAll(async () => {
    const compose = composeFile(host).replace(DRIVER_LINE, `${DRIVER_LINE}\n    ${labels}`);
    appWithoutSlave = await publish('snapshots', { compose });
    localVolume = `${appWithoutSlave.project}_data`;
    await destroy(appWithoutSlave.http);
    await dropSnapshots(appWithoutSlave);
    await deploy('node3', appWithoutSlave.http, '--master', 'node1');
  });
  afterAll(() => destroy(appWithoutSlave.http));

  it('is snapshotted after each change', async () => {
    const newest = `cat "$(ls -d ${STORE}/snapshots/${localVolume}@* | sort | tail -n 1)/notes"`;
    for (const [text, notes] of [
      ['one', 'text=one\n'],
      ['two', 'text=one\ntext=two\n'],
    ] as const) {
      expect((await requestVia('node3', { host, path: '/notes', form: { text } })).status).toBe(201);
      await eventually(
        () => must('node1', 'sh', '-c', newest),
        (found) => found === notes,
      );
    }
  });

  it('has no snapshots to purge while all of them are recent', async () => {
    const { stdout } = await covey('node2', 'volumes', appWithoutSlave.name, '--retention', '--json');
    const { retention } = JSON.parse(stdout) as { retention: Record<string, unknown>[] };
    expect(retention).toEqual([
      expect.objectContaining({
        app: appWithoutSlave.name,
        volume: localVolume,
        node: 'node1',
        pattern: '5m:1h',
        remove: [],
      }),
    ]);
    expect(Number(retention[0]?.snapshots)).toBeGreaterThan(0);
    const text = await covey('node2', 'volumes', appWithoutSlave.name, '--retention');
    expect(text.stdout).toMatch(new RegExp(`^${localVolume} +node1 +5m:1h +\\d+ +0$`, 'm'));
  });
});
