// Disturbed moves, for `npm run test:faults -- --of incidents`. The tests run in order.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { arm, disarm } from '../../e2e/fault-injection.ts';
import { expectAt, expectRoles, postNote } from '../../e2e/placement.ts';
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
} from '../../e2e/support.ts';

const HOST = 'created.lab';
const VOLUMES = '/var/lib/buttervolume/volumes';
let app: PublishedApp;

beforeAll(async () => {
  app = await publish('created', { compose: composeFile(HOST) });
  await destroy(app.http);
  await dropSnapshots(app);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
  await postNote('node1', HOST, 'one');
});
afterAll(async () => {
  for (const node of ['node2', 'node3'] as const) await disarm(node);
  await destroy(app.http);
  await dropSnapshots(app);
});

/** Returns the ID and state of the app's container on the new master. */
const container = async () => {
  const format = '{{.ID}} {{.State}}';
  const filter = `label=com.docker.compose.project=${app.project}`;
  const list = ['docker', 'ps', '--all', '--no-trunc'];
  const output = await must('node2', ...list, '--filter', filter, '--format', format);
  return output.trim().split(' ');
};
const volumes = async () =>
  (await must('node2', 'ls', '-A', VOLUMES))
    .split('\n')
    .filter((name) => name.includes(app.project))
    .sort();

const MOVE = ['--master', 'node2', '--replica', 'node1', '--wait'];
const volume = () => `${app.project}_data`;

it('the containers that a move creates in advance cannot start before their data has arrived', async () => {
  const point = await arm('node3', 'begin:hold@node1', 'wait');
  const moving = deploy('node3', app.http, ...MOVE);
  await point.reached();
  const [id = '', state] = await container();
  expect(state).toBe('created');
  expect(await volumes()).toEqual([`.provisional@${volume()}`, volume()]);
  // The container must not be able to start before its data has arrived.
  await expect(must('node2', 'docker', 'start', id)).rejects.toThrow('whose master is node1');
  await postNote('node3', HOST, 'two');
  await point.release();
  await moving;
  expect(await container()).toEqual([id, 'running']);
  expect(await volumes()).toEqual([volume()]);
  await expectAt(app, HOST, { master: 'node2', slave: 'node1', notes: ['one', 'two'] });
  const snapshots = (await must('node2', 'ls', '/var/lib/buttervolume/snapshots')).split('\n');
  expect(snapshots.filter((name) => name.startsWith(volume()) && name.includes('@+'))).toEqual([]);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2', '--wait');
});

const expectNotMoved = () => expectAt(app, HOST, { master: 'node1', slave: 'node2', notes: ['one', 'two'] });
const expectFailure = async (moving: Promise<{ exitCode: number }>) =>
  expect((await moving).exitCode).not.toBe(0);
const move = () => covey('node3', 'app', 'deploy', app.http, 'master', ...MOVE);

it('a move whose new master loses its peer during the create step leaves nothing on that node', async () => {
  const point = await arm('node2', 'ran:create', 'wait');
  const moving = move();
  await point.reached();
  await must('node2', 'docker', 'kill', 'covey-peer');
  await expectFailure(moving);
  await point.release();
  await must('node2', 'docker', 'start', 'covey-peer');
  await eventually(
    () => covey('node2', 'debug', 'health'),
    ({ exitCode }) => exitCode === 0,
    180_000,
  );
  await expectNotMoved();
});

it('two apps move in opposite directions at the same time', async () => {
  const other = await publish('created-other');
  onTestFinished(() => destroy(other.http).then(() => dropSnapshots(other)), 180_000);
  await deploy('node3', other.http, '--master', 'node2', '--replica', 'node1', '--wait');
  await Promise.all([
    deploy('node1', app.http, ...MOVE),
    deploy('node2', other.http, '--master', 'node1', '--replica', 'node2', '--wait'),
  ]);
  await expectAt(app, HOST, { master: 'node2', slave: 'node1', notes: ['one', 'two'] });
  expect(await record(other.name)).toMatchObject({ master: 'node1', slave: 'node2' });
  await expectRoles(other);
});
