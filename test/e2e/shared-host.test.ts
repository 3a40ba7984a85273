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

it('rejects a move of one of two apps that share a host, and the commands in the hint move both', async () => {
  const { exitCode, stderr } = await covey('node1', 'move', api.name, '--to', 'node2');
  expect(exitCode).not.toBe(0);
  expect(await record(api.name)).toMatchObject({ master: 'node1' });
  const commands = /To move the apps together, run `(.*)`/.exec(stderr)?.[1]?.split(' && ') ?? [];
  expect(commands).toHaveLength(4);
  const run = async (some: string[]) => {
    for (const command of some) await must('node1', ...command.split(' '));
  };

  await run(commands.slice(0, 2));
  expect((await requestVia('node3', { host: HOST, path: '/api/release' })).body.trim()).toBe('api');
  expect((await requestVia('node3', { host: HOST, path: '/release' })).status).toBe(503);
  expect((await covey('node1', 'status')).stdout).toContain(`${HOST} is split between nodes`);

  await run(commands.slice(2));
  for (const app of [front, api]) expect(await record(app.name)).toMatchObject({ master: 'node2' });
  for (const node of NODES) await expectBothServed(node);
});
