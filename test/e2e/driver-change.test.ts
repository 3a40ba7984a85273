import { afterEach, beforeEach, expect, it } from 'vitest';
import { postNote } from './placement.ts';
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
  shortName,
} from './support.ts';

const HOST = 'seeds.lab';
const DRIVER = 'anybox/buttervolume:latest';
let app: PublishedApp;
let volume: string;

beforeEach(async () => {
  app = await publish('seeds', { compose: composeFile(HOST).replace(DRIVER, 'local') });
  volume = `${app.project}_data`;
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await postNote('node1', HOST, 'barley');
});
afterEach(async () => {
  await destroy(app.http);
  await dropSnapshots(app);
});

const notes = async () => (await requestVia('node3', { host: HOST, path: '/notes' })).body;
const driver = async () =>
  (await must('node1', 'docker', 'volume', 'inspect', '--format', '{{.Driver}}', volume)).trim();

it('reports a local volume that is recorded as replicated, and a deploy copies it to BTRFS', async () => {
  // Version 0.2.0 left this record behind after a change of the driver.
  const wrong = { ...(await record(app.name)), volumes: [volume] };
  await must('node3', 'consul', 'kv', 'put', `app/${app.name}`, JSON.stringify(wrong));
  const problem = `${shortName(app)} on node1: Volume data is not replicated`;
  await eventually(
    () => covey('node3', 'status'),
    ({ stdout }) => stdout.includes(problem),
  );
  await eventually(
    () => covey('node3', 'volume', 'list'),
    ({ stdout }) => stdout.includes(`${volume} is not replicated`),
  );
  await publish('seeds', { compose: composeFile(HOST) });
  expect((await covey('node3', 'move', app.name, '--to', 'node2')).stderr).toContain('not on BTRFS yet');

  await deploy('node3', app.http);
  expect([await driver(), await notes()]).toEqual([DRIVER, 'text=barley\n']);
  await eventually(
    () => covey('node3', 'status'),
    ({ stdout }) => !stdout.includes(problem),
  );
  await must('node3', 'covey', 'move', app.name, '--to', 'node2');
  expect(await notes()).toBe('text=barley\n');
});

it('runs the previous release on its data if the deploy fails after the copy', async () => {
  const broken = '    entrypoint: [sh, -c, "echo damaged > /data/notes; exit 1"]';
  await publish('seeds', { compose: composeFile(HOST, broken) });
  const { exitCode, stderr } = await covey('node3', 'app', 'deploy', app.http, 'master');
  expect(exitCode).not.toBe(0);
  expect(stderr).toContain('node1 now has volume data on BTRFS');
  await eventually(notes, (text) => text === 'text=barley\n');

  await publish('seeds', { compose: composeFile(HOST) });
  await deploy('node3', app.http);
  await must('node3', 'covey', 'snapshot', 'create', app.name);
  expect([await driver(), await notes()]).toEqual([DRIVER, 'text=barley\n']);
});
