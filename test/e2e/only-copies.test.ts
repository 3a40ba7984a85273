import { expect, it, onTestFinished } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  eventually,
  must,
  publish,
  runOn,
} from './support.ts';

const SNAPSHOTS = '/var/lib/buttervolume/snapshots';

it('a move saves a local volume’s data in a snapshot, even if the release no longer declares the volume', async () => {
  const compose = composeFile('forgotten.lab').replace('    driver: anybox/buttervolume:latest\n', '');
  const app = await publish('forgotten', { compose });
  onTestFinished(async () => {
    await destroy(app.http);
    await dropSnapshots(app);
  });
  await deploy('node3', app.http, '--master', 'node1');
  await must('node1', 'covey', 'exec', app.name, '--', 'sh', '-c', 'echo the only copy > /data/row');
  await publish('forgotten', { compose: composeFile('forgotten.lab').replaceAll(/\bdata:/g, 'rows:') });
  const { stdout, stderr } = await deploy('node3', app.http, '--master', 'node2');
  const [, snapshot = ''] =
    /did not move with the app\. Its data is saved in snapshot (\S+)\./.exec(stdout + stderr) ?? [];
  expect(snapshot).toMatch(`${app.project}_data@`);
  expect(await must('node1', 'cat', `${SNAPSHOTS}/${snapshot}/row`)).toBe('the only copy\n');
  await eventually(
    () => covey('node3', 'status', '--all'),
    (result) => result.stdout.includes(snapshot),
  );
});

it('at most one of two apps starts if both are deployed at once with the same volume', async () => {
  const composeWithSharedVolume = (host: string) =>
    composeFile(host).replace('  data:\n', '  data:\n    name: contested\n');
  const apps = await Promise.all(
    ['left', 'right'].map((name) => publish(name, { compose: composeWithSharedVolume(`${name}.lab`) })),
  );
  onTestFinished(async () => {
    for (const { http } of apps) await destroy(http);
    // The snapshot exists only if one of the apps started.
    await runOn('node1', ['sh', '-c', `btrfs subvolume delete ${SNAPSHOTS}/contested@*`]);
  });
  const results = await Promise.all(
    apps.map(({ http }, at) => covey(`node${at + 2}`, 'app', 'deploy', http, 'master', '--master', 'node1')),
  );
  const rejected = results.filter(({ exitCode }) => exitCode !== 0);
  expect(rejected.length).toBeGreaterThan(0);
  for (const { stderr } of rejected) expect(stderr).toMatch(/volume contested belongs to (left|right)/);
  const writers = await must('node1', 'docker', 'ps', '--quiet', '--filter', 'volume=contested');
  expect(writers.split('\n').filter(Boolean)).toHaveLength(apps.length - rejected.length);
});
