import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { formatSnapshotStamp } from '../../src/volumes/snapshot-name.ts';
import { buttervolume, deployLegacyApp, v1Site } from './inherited.ts';
import { waitForPeer } from './peer-settings.ts';
import { expectAt, postNote } from './placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  NODES,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from './support.ts';

const HOST = 'inherited.lab';
const HOUR_MS = 3_600_000;
const MB = 1024 * 1024;
const DATA_MB = 4;
/** Returns a date in Buttervolume's format, in the local time of a node at UTC+2. */
const hoursAgo = (hours: number) => formatSnapshotStamp((Date.now() - hours * HOUR_MS + 2 * HOUR_MS) * 1000);
const LONG_AGO = '2018-01-02T03:04:05.000006';
const SENT = hoursAgo(30);
const LAST = hoursAgo(5);

let app: PublishedApp;
let volume: string;
let store: ReturnType<typeof buttervolume>;
let slaveHost: string;
let original: Record<string, unknown>;
let container: string;
let compose: string;

/** Checks that the app serves these notes through every node. */
async function expectServed(notes: string): Promise<void> {
  for (const node of NODES) {
    const page = await eventually(
      () => requestVia(node, { host: HOST, path: '/notes' }),
      ({ status }) => status === 200,
      120_000,
    );
    expect(page.body).toBe(notes);
  }
}
const containerIdAndStart = () =>
  must('node1', 'docker', 'inspect', '-f', '{{.Id}} {{.State.StartedAt}}', `${app.project}_web_1`);

beforeAll(async () => {
  const site = v1Site(HOST, '$CONTAINER').replaceAll('\n', '\n        ');
  compose = composeFile(HOST).replace(/ {8}http:[^}]*}/, `        # caddy v1\n        ${site}`);
  app = await publish('inherited', { compose });
  volume = `${app.project}_data`;
  store = buttervolume(volume);
  slaveHost = await lab.address('node2');
  await destroy(app.http);
  await dropSnapshots(app);
  await store.drop('node1');
  await store.create('node1');
  await store.fill('node1', DATA_MB);
  await store.write('node1', 'text=first\n');
  await store.snapshot('node1', LONG_AGO);
  await store.mark('node1', LONG_AGO, slaveHost);
  await store.snapshot('node1', SENT);
  await store.send('node1', 'node2', SENT);
  expect(await store.exclusive('node2', SENT)).toBeGreaterThanOrEqual(DATA_MB * MB);
  await store.mark('node1', SENT, slaveHost);
  await store.write('node1', 'text=first\ntext=second\n');
  await store.snapshot('node1', LAST);
  await store.write('node1', 'text=first\ntext=second\ntext=third\n');
  original = await deployLegacyApp(app, { host: HOST, master: 'node1', slave: 'node2', volume });
  container = await containerIdAndStart();
});
afterAll(async () => {
  await lab.start('node1');
  await waitForPeer('node1');
  await destroy(app.http);
  await dropSnapshots(app);
});

describe('an app deployed by covey’s predecessor', () => {
  it('keeps running unchanged when the peer starts, and is served through every node', async () => {
    await must('node1', 'docker', 'restart', 'covey-peer');
    await waitForPeer('node1');
    await expectServed('text=first\ntext=second\ntext=third\n');
    expect(await containerIdAndStart()).toBe(container);
    expect(await record(app.name)).toEqual(original);
  });

  it('has its Buttervolume snapshots listed under their existing names', async () => {
    const { stdout } = await covey('node3', 'snapshot', 'list', app.name, '--json');
    const { snapshots } = JSON.parse(stdout) as {
      snapshots: { node: string; name: string; kind: string; mark: string }[];
    };
    const inherited = snapshots.filter(
      ({ name }) => name.includes(LONG_AGO) || /@(.*)/.exec(name)?.[1] === LAST || name.includes(SENT),
    );
    expect(inherited.map(({ node, name, kind, mark }) => [node, name, kind, mark])).toEqual([
      ['node1', `${volume}@${LONG_AGO}`, 'plain', ''],
      ['node1', `${volume}@${LONG_AGO}@${slaveHost}`, 'sent', slaveHost],
      ['node1', `${volume}@${SENT}`, 'plain', ''],
      ['node2', `${volume}@${SENT}`, 'plain', ''],
      ['node1', `${volume}@${SENT}@${slaveHost}`, 'sent', slaveHost],
      ['node1', `${volume}@${LAST}`, 'plain', ''],
    ]);
  });

  it('is replicated incrementally from the last snapshot that Buttervolume sent', async () => {
    const names = () => must('node2', 'ls', '/var/lib/buttervolume/snapshots');
    await eventually(
      async () => (await names()).split('\n').filter((name) => name.startsWith(`${volume}@`)),
      ({ length }) => length > 1,
    );
    expect(await store.exclusive('node2', SENT)).toBeLessThan(MB);
  });

  it('has only its expired snapshots selected for a purge, not the last marker or recent ones', async () => {
    const remove = async () => {
      const { stdout } = await covey('node3', 'volume', 'list', app.name, '--retention', '--json');
      const { retention } = JSON.parse(stdout) as { retention: Record<string, unknown>[] };
      return retention.map(({ node, held, remove }) => ({ node, held, remove }));
    };
    await eventually(remove, (rows) => rows.every(({ held }) => held === ''));
    expect(await remove()).toEqual([
      {
        node: 'node1',
        held: '',
        remove: [`${volume}@${LONG_AGO}`, `${volume}@${LONG_AGO}@${slaveHost}`],
      },
      { node: 'node2', held: '', remove: [] },
    ]);
    expect(await containerIdAndStart()).toBe(container);
  });

  it('is served again after its machine reboots, with an unchanged record', async () => {
    await must('node1', 'sync');
    await lab.kill('node1');
    await lab.start('node1');
    await expectServed('text=first\ntext=second\ntext=third\n');
    expect(await record(app.name)).toEqual(original);
  });

  it('does not make Docker wait for a volume driver whose peer is not running yet', async () => {
    // Use a copy under another name, because the engine has cached the real driver.
    const pluginsDir = '/etc/docker/plugins';
    await must(
      'node1',
      'cp',
      `${pluginsDir}/anybox/buttervolume:latest.json`,
      `${pluginsDir}/covey-absent.json`,
    );
    const startedAt = Date.now();
    const { stderr } = await runOn('node1', [
      'docker',
      'volume',
      'create',
      '--driver',
      'covey-absent',
      'absent',
    ]);
    await must('node1', 'rm', `${pluginsDir}/covey-absent.json`);
    expect(stderr).toContain('the covey peer is not running on this node');
    // Docker would search for an unregistered driver for 15 s.
    expect(Date.now() - startedAt).toBeLessThan(10_000);
  });

  it('keeps running if its first deploy by covey fails', async () => {
    await publish('inherited', { compose, files: { 'server.pl': 'die "no luck\\n";' } });
    const args = ['--master', 'node1', '--replica', 'node2', '--wait'];
    const { stderr } = await covey('node3', 'app', 'deploy', app.http, 'master', ...args);
    expect(stderr).toMatch(/no luck.*The operation was undone\./s);
    await expectServed('text=first\ntext=second\ntext=third\n');
    expect(await record(app.name)).toEqual(original);
    await publish('inherited', { compose, release: 'two' });
  });

  it('is restored from a Buttervolume snapshot by name', async () => {
    const restored = await covey(
      'node3',
      'snapshot',
      'restore',
      app.name,
      '--snapshot',
      `${volume}@${LAST}`,
      '--yes',
    );
    expect([restored.exitCode, restored.stderr]).toEqual([0, '']);
    await expectServed('text=first\ntext=second\n');
    expect(await record(app.name)).toEqual(original);
  });

  it('is moved to its slave with its data by a covey deploy', async () => {
    await postNote('node2', HOST, 'fourth');
    await deploy('node3', app.http, '--master', 'node2', '--replica', 'node1', '--wait');
    await expectAt(app, HOST, { master: 'node2', slave: 'node1', notes: ['first', 'second', 'fourth'] });
  });
});
