import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { SIZE_UNITS } from '../../src/lib/bytes.ts';
import { postNote } from './placement.ts';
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
} from './support.ts';

const HOST = 'replication.lab';
const STORE = '/var/lib/buttervolume';
const DATA_MB = 20;
const POLL = { timeout: 60_000, interval: 200 };

/** The volume `history` has snapshots, but no replica. */
const COMPOSE = composeFile(HOST)
  .replace('["data:/data"]', '["data:/data", "history:/history"]')
  .replace(
    '    driver: anybox/buttervolume:latest\n',
    `    driver: anybox/buttervolume:latest
    labels: { covey.replicate: "2s" }
  history:
    driver: anybox/buttervolume:latest
    labels: { covey.replicate: "off", covey.snapshot: "2s", covey.retention: "5m:1h" }
`,
  );

let app: PublishedApp;
let volume: string;

async function clean(): Promise<void> {
  await destroy(app.http);
  await dropSnapshots(app);
}

beforeAll(async () => {
  app = await publish('replication', { compose: COMPOSE });
  volume = `${app.project}_data`;
  await clean();
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await must(
    'node1',
    'dd',
    'if=/dev/urandom',
    `of=${STORE}/volumes/${volume}/big`,
    'bs=1M',
    `count=${DATA_MB}`,
  );
});
afterAll(clean);

/** Returns the notes in a node's newest snapshot of a volume. */
const notesOn = (node: NodeName, name = volume) =>
  must(node, 'sh', '-c', `cat "$(ls -d ${STORE}/snapshots/${name}@* | sort | tail -n 1)/notes"`);

/** Returns the volume's entry in `covey volume list`, run on a node. */
async function volumeRow(node: NodeName): Promise<Record<string, unknown>> {
  const { stdout } = await covey(node, 'volume', 'list', app.name, '--json');
  const { volumes } = JSON.parse(stdout) as { volumes: Record<string, unknown>[] };
  return volumes.find((row) => row.volume === volume) ?? {};
}

describe('a volume with the label covey.snapshot', () => {
  it('is snapshotted after each change', async () => {
    const history = `${app.project}_history`;
    for (const text of ['one', 'two']) {
      await must('node1', 'sh', '-c', `echo ${text} > ${STORE}/volumes/${history}/notes`);
      await expect.poll(() => notesOn('node1', history), POLL).toBe(`${text}\n`);
    }
  });

  it('has no snapshots to purge while all of them are recent', async () => {
    const history = `${app.project}_history`;
    const list = ['covey', 'volume', 'list', app.name, '--retention'];
    const { retention } = JSON.parse(await must('node2', ...list, '--json')) as {
      retention: Record<string, unknown>[];
    };
    const row = retention.find((each) => each.volume === history && each.node === 'node1');
    expect(row).toMatchObject({ app: app.name, pattern: '5m:1h', remove: [] });
    expect(Number(row?.snapshots)).toBeGreaterThan(0);
    expect(await must('node2', ...list)).toMatch(new RegExp(`^${history} +node1 +5m:1h +\\d+ +0$`, 'm'));
  });
});

describe('a volume with the label covey.replicate', () => {
  it('is replicated to the slave, and again after each change', async () => {
    await postNote('node3', HOST, 'one');
    await expect.poll(() => notesOn('node2'), POLL).toBe('text=one\n');
    await postNote('node1', HOST, 'two');
    await expect.poll(() => notesOn('node2'), POLL).toBe('text=one\ntext=two\n');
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
    const { stdout } = await covey('node2', 'volume', 'list');
    expect(stdout).toMatch(new RegExp(`${volume} .* node1 +node2 .* 2 s$`, 'm'));
    const { exitCode, stderr } = await covey('node1', 'volume', 'list', 'no_such.app');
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
    const { stdout } = await deploy('node3', app.http, '--master', 'node2', '--replica', 'node1', '--json');
    const sent = [...stdout.matchAll(/([\d.]+) (\w+) sent/g)].map(
      ([, count, unit = '']) => Number(count) * 1024 ** SIZE_UNITS.indexOf(unit),
    );
    expect(sent.length).toBeGreaterThan(0);
    expect(Math.max(...sent)).toBeLessThan((DATA_MB * 1_000_000) / 10);
    await postNote('node3', HOST, 'three');
    await expect.poll(() => notesOn('node1'), POLL).toBe('text=one\ntext=two\ntext=three\n');
    expect(await volumeRow('node3')).toMatchObject({ master: 'node2', slave: 'node1', intervalMs: 2_000 });
  });
});
