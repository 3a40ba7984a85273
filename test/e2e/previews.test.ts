import { afterAll, beforeAll, expect, it } from 'vitest';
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
} from './support.ts';

const HOST = 'tried.lab';
const PREVIEW_HOST = `new-cart.${HOST}`;
const compose = composeFile(HOST, '    container_name: tried-web');
let app: PublishedApp;
let branch: PublishedApp;

beforeAll(async () => {
  app = await publish('tried', { compose });
  branch = await publish('tried', { compose, release: 'two', branch: 'new/cart' });
  await destroy(app.http, 'new/cart');
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node1', '--replica', 'node2');
  await postNote('node1', HOST, 'one');
});
afterAll(async () => {
  for (const each of ['new/cart', 'master']) await destroy(app.http, each);
  for (const each of [app, branch]) await dropSnapshots(each);
});

/**
 * Sends a node the webhook for merge request 7 of the branch, authenticated by the webhook's
 * secret.
 */
async function sendMergeRequestHook(hook: { url: string; secret: string }, fields: object): Promise<string> {
  const side = { repo: { full_name: 'lab/tried' } };
  const request = {
    number: 7,
    updated_at: new Date().toISOString(),
    base: { ref: 'master', ...side },
    ...fields,
  };
  const body = { pull_request: { ...request, head: { ref: 'new/cart', sha: branch.commit, ...side } } };
  const url = `https://127.0.0.1:7700${new URL(hook.url).pathname}`;
  const sent = ['--header', `X-Gitlab-Token: ${hook.secret}`, '--data', JSON.stringify(body)];
  return must('node2', 'curl', '--silent', '--fail', '--insecure', ...sent, url);
}

const notes = async (host: string) => (await requestVia('node3', { host, path: '/notes' })).body;

it('a preview runs a branch on a copy of the app’s data, and is removed when it expires', async () => {
  const { stdout, stderr, exitCode } = await covey('node3', 'app', 'preview', 'tried_master', 'new/cart');
  expect([exitCode, stderr]).toEqual([0, '']);
  expect(stdout).toContain(`https://${PREVIEW_HOST}`);
  expect(await record(branch.name)).toMatchObject({ master: 'node2', slave: null });
  expect((await requestVia('node3', { host: PREVIEW_HOST, path: '/release' })).body).toBe('two\n');
  expect((await requestVia('node3', { host: HOST, path: '/release' })).body).toBe('one\n');

  await postNote('node1', PREVIEW_HOST, 'tried');
  expect([await notes(PREVIEW_HOST), await notes(HOST)]).toEqual(['text=one\ntext=tried\n', 'text=one\n']);

  // The live app's container name resolves to the preview's container, on a separate network.
  const inspect = ['inspect', '--format', '{{json .NetworkSettings.Networks}}', `${branch.project}-web-1`];
  const networks: Record<string, { IPAddress: string }> = JSON.parse(
    await must('node2', 'docker', ...inspect),
  );
  expect(Object.keys(networks)).toEqual([
    `covey-tenant-_offline-${branch.project}`,
    `${branch.project}_covey-offline`,
  ]);
  const resolved = await must(
    'node2',
    'docker',
    'exec',
    `${branch.project}-web-1`,
    'getent',
    'hosts',
    'tried-web',
  );
  expect(Object.values(networks).map(({ IPAddress }) => IPAddress)).toContain(resolved.split(' ')[0]);

  // A redeploy of the branch updates the preview at the same address.
  await publish('tried', { compose, release: 'three', branch: 'new/cart' });
  const again = await covey('node1', 'app', 'deploy', app.http, 'new/cart');
  expect(again.exitCode).toBe(0);
  expect((await requestVia('node3', { host: PREVIEW_HOST, path: '/release' })).body).toBe('three\n');

  expect((await covey('node1', 'app', 'preview', 'tried_master', 'new/cart', '--for', '5s')).exitCode).toBe(
    0,
  );
  await eventually(
    () => record(branch.name),
    (found) => found === undefined,
    120_000,
  );
  const listStore = () =>
    must('node2', 'sh', '-c', 'ls /var/lib/buttervolume/volumes /var/lib/buttervolume/snapshots');
  await eventually(listStore, (names) => !names.includes(branch.project));
  expect(await notes(HOST)).toBe('text=one\n');
});

it('a webhook deploys a preview for an open merge request, and removes it when the request is closed', async () => {
  branch = await publish('tried', { compose, release: 'four', branch: 'new/cart' });
  const followArgs = ['app', 'follow', 'on', app.name, '--webhook', '--preview', '1d', '--json'];
  const hook = JSON.parse(await must('node3', 'covey', ...followArgs)) as { url: string; secret: string };
  // Retry, because a node rejects the webhook until it has learned of it.
  await eventually(
    () => sendMergeRequestHook(hook, { state: 'open' }),
    (response) => response.includes('deploying the preview of branch new/cart.'),
  );
  await eventually(
    () => notes(PREVIEW_HOST),
    (text) => text === 'text=one\n',
    240_000,
  );
  expect(await record(branch.name)).toMatchObject({ master: 'node2', trial: { of: app.name } });
  expect((await requestVia('node3', { host: PREVIEW_HOST, path: '/release' })).body).toBe('four\n');
  expect(await must('node1', 'covey', 'app', 'history', branch.name)).toContain('(try)');

  expect(await sendMergeRequestHook(hook, { state: 'closed' })).toContain(
    'removing the preview of branch new/cart.',
  );
  await eventually(
    () => record(branch.name),
    (found) => found === undefined,
    120_000,
  );
  expect(await notes(HOST)).toBe('text=one\n');
});
