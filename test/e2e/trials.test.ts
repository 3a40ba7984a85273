import { afterAll, beforeAll, expect, it } from 'vitest';
import { sign } from './placement.ts';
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
  through,
} from './support.ts';

const HOST = 'tried.lab';
const OWN = `new-cart.${HOST}`;
const compose = composeFile(HOST, '    container_name: tried-web');
let app: PublishedApp;
let branch: PublishedApp;

beforeAll(async () => {
  app = await publish('tried', { compose: compose });
  branch = await publish('tried', { compose: compose, release: 'two', branch: 'new/cart' });
  await destroy(app.http, 'new/cart');
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--slave', 'node2');
  await sign('node1', HOST, 'one');
});
afterAll(async () => {
  for (const each of ['new/cart', 'master']) await destroy(app.http, each);
  for (const each of [app, branch]) await dropSnapshots(each);
});

/** Tells a node of merge request 7 of that branch, as a script with the webhook's secret would. */
async function tellOf(hook: { url: string; secret: string }, about: object): Promise<string> {
  const side = { repo: { full_name: 'lab/tried' } };
  const request = {
    number: 7,
    updated_at: new Date().toISOString(),
    base: { ref: 'master', ...side },
    ...about,
  };
  const body = { pull_request: { ...request, head: { ref: 'new/cart', sha: branch.commit, ...side } } };
  const url = `https://127.0.0.1:7700${new URL(hook.url).pathname}`;
  const sent = ['--header', `X-Gitlab-Token: ${hook.secret}`, '--data', JSON.stringify(body)];
  return must('node2', 'curl', '--silent', '--fail', '--insecure', ...sent, url);
}

const notes = async (host: string) => (await through('node3', { host, path: '/notes' })).body;

it('a branch runs beside its app, on a copy of its data, until its time is over', async () => {
  const { stdout, stderr, exitCode } = await covey('node3', 'preview', 'tried_master', 'new/cart');
  expect([exitCode, stderr]).toEqual([0, '']);
  expect(stdout).toContain(`https://${OWN}`);
  expect(await record(branch.name)).toMatchObject({ master: 'node2', slave: null });
  expect((await through('node3', { host: OWN, path: '/release' })).body).toBe('two\n');
  expect((await through('node3', { host: HOST, path: '/release' })).body).toBe('one\n');

  await sign('node1', OWN, 'tried');
  expect([await notes(OWN), await notes(HOST)]).toEqual(['text=one\ntext=tried\n', 'text=one\n']);

  // The live app's container name leads to the preview's own container, on a network of its own.
  const inspect = ['inspect', '--format', '{{json .NetworkSettings.Networks}}', `${branch.project}-web-1`];
  const networks: Record<string, { IPAddress: string }> = JSON.parse(
    await must('node2', 'docker', ...inspect),
  );
  expect(Object.keys(networks)).toEqual([`covey-tenant-_preview-${branch.project}`]);
  const resolved = await must(
    'node2',
    'docker',
    'exec',
    `${branch.project}-web-1`,
    'getent',
    'hosts',
    'tried-web',
  );
  expect(resolved.split(' ')[0]).toBe(Object.values(networks)[0]?.IPAddress);

  // What is pushed comes by itself, with the same address.
  await publish('tried', { compose: compose, release: 'three', branch: 'new/cart' });
  const again = await covey('node1', 'deploy', app.http, 'new/cart');
  expect(again.exitCode).toBe(0);
  expect((await through('node3', { host: OWN, path: '/release' })).body).toBe('three\n');

  expect((await covey('node1', 'preview', 'tried_master', 'new/cart', '--for', '5s')).exitCode).toBe(0);
  await eventually(
    () => record(branch.name),
    (found) => found === undefined,
    120_000,
  );
  const left = () =>
    must('node2', 'sh', '-c', 'ls /var/lib/buttervolume/volumes /var/lib/buttervolume/snapshots');
  await eventually(left, (names) => !names.includes(branch.project));
  expect(await notes(HOST)).toBe('text=one\n');
});

it('an open merge request is tried out by itself, until it is merged', async () => {
  branch = await publish('tried', { compose: compose, release: 'four', branch: 'new/cart' });
  const asked = ['follow', app.name, '--webhook', '--preview', '1d', '--json'];
  const hook = JSON.parse(await must('node3', 'covey', ...asked)) as { url: string; secret: string };
  // A node that has not heard of the webhook yet refuses it.
  await eventually(
    () => tellOf(hook, { state: 'open' }),
    (said) => said.includes('deploying the preview of branch new/cart.'),
  );
  await eventually(
    () => notes(OWN),
    (text) => text === 'text=one\n',
    240_000,
  );
  expect(await record(branch.name)).toMatchObject({ master: 'node2', trial: { of: app.name } });
  expect((await through('node3', { host: OWN, path: '/release' })).body).toBe('four\n');
  expect(await must('node1', 'covey', 'history', branch.name)).toContain('(try)');

  expect(await tellOf(hook, { state: 'closed' })).toContain('removing the preview of branch new/cart.');
  await eventually(
    () => record(branch.name),
    (found) => found === undefined,
    120_000,
  );
  expect(await notes(HOST)).toBe('text=one\n');
});
