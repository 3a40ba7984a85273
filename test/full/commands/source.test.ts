// An app without settings gets another name and another repository. The tests run in order, on one app.
import { afterAll, beforeAll, expect, it } from 'vitest';
import {
  composeFile,
  covey,
  deploy,
  destroy,
  dropSnapshots,
  must,
  type PublishedApp,
  publish,
  record,
  runOn,
} from '../../e2e/support.ts';
import { startTraffic } from '../../e2e/traffic.ts';
import { createUserToken } from '../../e2e/web-ui.ts';

const NAME = 'relocated';
const HOST = 'source.lab';
const TENANT = 'source-tenant';
/** Files in a local and in an anonymous volume, which a rename has to copy. */
const MARKERS = '/local/marker /scratch/marker';
let first: PublishedApp;
let second: PublishedApp;

const cli = (...args: string[]) => must('node3', 'covey', ...args);
const inApp = (app: string, script: string) => cli('exec', app, '--', 'sh', '-c', script);

async function removeAll(): Promise<void> {
  // The app exists under at most one of its names.
  for (const name of [NAME, first.name]) await covey('node1', 'app', 'destroy', name, '--yes', '--wait');
  await destroy(second.http);
  for (const project of [first.project, NAME]) await dropSnapshots({ project });
  await covey('node1', 'user', 'remove', TENANT);
  await must('node1', 'consul', 'kv', 'delete', '-recurse', 'covey/former-names/');
}

beforeAll(async () => {
  const compose = composeFile(HOST)
    .replace('["data:/data"]', '["data:/data", "local:/local", "/scratch"]')
    .replace(/^volumes:\n/m, '$&  local:\n');
  first = await publish('source-first', { compose, release: 'first' });
  second = await publish('source-second', { compose, release: 'second' });
  await removeAll();
  await deploy('node3', first.http, '--master', 'node1', '--replica', 'node2');
  await inApp(first.name, `echo kept | tee /data/notes ${MARKERS}`);
});
afterAll(removeAll);

it('is renamed with the data of all volumes, and without a failed request', async () => {
  const traffic = startTraffic(HOST, '/release');
  const renamed = await covey('node3', 'app', 'rename', first.name, NAME);
  expect((await traffic.end()).failed).toEqual([]);
  expect(renamed).toMatchObject({ exitCode: 0 });
  expect(await record(first.name)).toBeUndefined();
  expect(await inApp(NAME, `cat /data/notes ${MARKERS}`)).toBe('kept\n'.repeat(3));
});

it('deploys from another repository with the same name and data', async () => {
  await cli('app', 'source', NAME, second.http, '--yes');
  expect(await inApp(NAME, 'cat /srv/release /data/notes')).toBe('second\nkept\n');
  expect(await cli('app', 'source', NAME)).toContain('source-second');
  expect(await record(second.name)).toBeUndefined();
});

it('keeps its source if the branch is missing, or if a tenant asks for the change', async () => {
  const before = await record(NAME);
  const token = await createUserToken(TENANT, '--role', 'tenant', '--repo', second.http);
  const results = [
    await covey('node3', 'app', 'source', NAME, '--branch', 'missing', '--yes'),
    await runOn('node3', [
      'env',
      `COVEY_TOKEN=${token}`,
      'covey',
      'app',
      'source',
      NAME,
      second.http,
      '--yes',
    ]),
  ];
  expect(results.map(({ exitCode }) => exitCode)).not.toContain(0);
  expect(await record(NAME)).toEqual(before);
});

it('rolls back across the change, and is still found by `covey app deploy` with the new URL', async () => {
  await cli('rollback', NAME, '--yes');
  expect(await inApp(NAME, 'cat /srv/release')).toBe('first\n');
  await deploy('node3', second.http, '--master', 'node2', '--replica', 'node1');
  expect([await record(second.name), (await record(NAME))?.master]).toEqual([undefined, 'node2']);
  expect(await inApp(NAME, 'cat /srv/release /data/notes')).toBe('second\nkept\n');
});
