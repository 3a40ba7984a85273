import { afterAll, beforeAll, expect, it } from 'vitest';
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
} from './support.ts';

const HOST = 'shared-host.lab';

const TASK = '  migrate:\n    build: .\n    entrypoint: ["sh", "-c", "exit 0"]\n';
let front: PublishedApp;
let api: PublishedApp;

beforeAll(async () => {
  const withPrefix = composeFile(`${HOST}/api/*`).replace(
    'reverse_proxy',
    'uri strip_prefix /api\n            $&',
  );
  front = await publish('shared-front', { compose: composeFile(HOST, TASK), release: 'front' });
  api = await publish('shared-api', { compose: withPrefix, release: 'api' });
  for (const app of [front, api]) {
    await destroy(app.http);
    await deploy('node1', app.http, '--master', 'node1');
  }
});
afterAll(async () => {
  for (const app of [front, api]) {
    await must('node1', 'consul', 'kv', 'delete', `maintenance/${app.name}`);
    await destroy(app.http);
    await dropSnapshots(app);
  }
});

async function expectBothServed(node: string): Promise<void> {
  const get = async (path: string) => (await requestVia(node, { host: HOST, path })).body.trim();
  await eventually(
    () => Promise.all([get('/release'), get('/api/release')]),
    (releases) => releases.join() === 'front,api',
  );
}

it('an app whose task has completed is live, and status shows the task as completed', async () => {
  const pollOutput = (...args: string[]) =>
    expect.poll(async () => (await covey('node3', ...args)).stdout, { timeout: 60_000, interval: 500 });
  await pollOutput('status').toMatch(/migrate .* exited \(completed\)/);
  await pollOutput('app', 'list').toMatch(/^shared-front\S* .* live /m);
});

it('serves both apps of a host after one of them has moved', async () => {
  await must('node1', 'covey', 'move', api.name, '--to', 'node2');
  expect(await record(api.name)).toMatchObject({ master: 'node2' });
  expect(await record(front.name)).toMatchObject({ master: 'node1' });
  for (const node of NODES) await expectBothServed(node);
});
