import { afterAll, beforeAll, expect, it } from 'vitest';
import { readLog } from '../e2e/container-log.ts';
import { waitForPeer } from '../e2e/peer-settings.ts';
import { postNote, resourcesOn } from '../e2e/placement.ts';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  type PublishedApp,
  publish,
  record,
  requestVia,
  runOn,
} from '../e2e/support.ts';

const HOST = 'lost-volume.lab';
const STORE = '/var/lib/buttervolume';
let app: PublishedApp;

beforeAll(async () => {
  const driver = '    driver: anybox/buttervolume:latest\n';
  const compose = composeFile(HOST).replace(driver, `${driver}    labels: { covey.replicate: 5s }\n`);
  app = await publish('lost-volume', { compose });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await postNote('node2', HOST, 'one');
});
afterAll(async () => {
  await must('node1', 'docker', 'start', 'covey-peer');
  await waitForPeer('node1');
  await destroy(app.http);
  await dropSnapshots(app);
});

/** Starts the peer of node1, and returns its message about the lost volume once it has logged that. */
async function startPeerWithout(volume: string): Promise<string> {
  const message = `The master node1 has lost volume ${volume}`;
  await must('node1', 'docker', 'start', 'covey-peer');
  await eventually(
    () => readLog('node1', { since: 'start' }),
    (log) => log.includes(message),
  );
  return message;
}

it('an app whose volume is lost is not started without its data, and starts once the volume is back', async () => {
  const volume = `${app.project}_data`;
  const snapshot = `${STORE}/snapshots/${volume}@2001-02-03T04:05:06.000007`;
  const before = await record(app.name);
  await must('node1', 'docker', 'kill', 'covey-peer');
  await must('node1', 'docker', 'rm', '--force', `${app.project}-web-1`);
  await must('node1', 'btrfs', 'subvolume', 'snapshot', '-r', `${STORE}/volumes/${volume}`, snapshot);
  await must('node1', 'btrfs', 'subvolume', 'delete', `${STORE}/volumes/${volume}`);
  const message = await startPeerWithout(volume);
  for (const master of ['node1', 'node3']) {
    const { exitCode, stderr } = await covey(
      ...['node3', 'app', 'deploy', app.http, 'master', '--master', master, '--replica', 'node2', '--wait'],
    );
    expect([exitCode === 0, stderr]).toEqual([false, expect.stringContaining(message)]);
    expect(stderr).toContain('the replica on node2');
  }
  expect(await record(app.name)).toEqual(before);
  expect(await resourcesOn(app, 'node1')).toMatchObject({ containers: 0, volumes: 0 });

  await must('node1', 'btrfs', 'subvolume', 'snapshot', snapshot, `${STORE}/volumes/${volume}`);
  const page = await eventually(
    () => requestVia('node3', { host: HOST, path: '/notes' }),
    ({ status }) => status === 200,
  );
  expect(page.body).toBe('text=one\n');
});

it("a lost volume without a snapshot on its master is restored from the slave's replica", async () => {
  const volume = `${app.project}_data`;
  await postNote('node2', HOST, 'two');
  await eventually(
    () => runOn('node2', ['sh', '-c', 'cat "$0"/snapshots/"$1"@*/notes', STORE, volume]),
    ({ stdout }) => stdout.includes('text=two'),
  );
  await must('node1', 'docker', 'kill', 'covey-peer');
  await must('node1', 'docker', 'rm', '--force', `${app.project}-web-1`);
  const script = 'btrfs subvolume delete "$0"/volumes/"$1" "$0"/snapshots/"$1"@*';
  await must('node1', 'sh', '-c', script, STORE, volume);
  await startPeerWithout(volume);

  await must('node3', 'covey', 'snapshot', 'restore', app.name, '--yes', '--wait');
  const page = await requestVia('node3', { host: HOST, path: '/notes' });
  expect(page).toMatchObject({ status: 200, body: 'text=one\ntext=two\n' });
});
