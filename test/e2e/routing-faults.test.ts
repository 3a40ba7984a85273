import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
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
  shortName,
} from './support.ts';

const HOST = 'shared-host.lab';
const PORT = 2299;
/** No lab node has this address. */
const MISSING_ADDRESS = '198.51.100.55';

let front: PublishedApp;
let api: PublishedApp;

beforeAll(async () => {
  const haproxy = JSON.stringify({
    'routing-faults': {
      frontend: { mode: 'tcp', bind: [`*:${PORT}`, `${MISSING_ADDRESS}:${PORT + 1}`] },
      backends: [{ port: 8000, peer_port: PORT }],
    },
  });
  const withPort = composeFile(HOST).replace('environment:', `environment:\n      HAPROXY: '${haproxy}'`);
  const withPrefix = composeFile(`${HOST}/api/*`).replace(
    'reverse_proxy',
    'uri strip_prefix /api\n            $&',
  );
  front = await publish('shared-front', { compose: withPort, release: 'front' });
  api = await publish('shared-api', { compose: withPrefix, release: 'api' });
  for (const app of [front, api]) await deploy('node1', app.http, '--master', 'node1');
});
afterAll(async () => {
  for (const app of [front, api]) {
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

const statusEventually = (problem: RegExp) =>
  eventually(
    () => covey('node1', 'status'),
    ({ stdout }) => problem.test(stdout),
    120_000,
    2_000,
  );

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

it('status reports an app that binds an address which a node does not have', async () => {
  const { stdout } = await statusEventually(/has no such address/);
  expect(stdout).toContain(`${shortName(front)} is unreachable at ${MISSING_ADDRESS}`);
});

it("HAProxy starts and serves the sites if another program has taken an app's port", async () => {
  const image = await must('node3', 'docker', 'inspect', '--format', '{{.Image}}', 'covey-haproxy');
  await must('node3', 'docker', 'stop', 'covey-haproxy');
  onTestFinished(async () => {
    await must('node3', 'docker', 'rm', '--force', 'port-taker');
    await must('node3', 'docker', 'start', 'covey-haproxy');
  });
  const blockerArgs = [
    '--name',
    'port-taker',
    '--publish',
    `${PORT}:1`,
    '--entrypoint',
    'sleep',
    image.trim(),
    '300',
  ];
  await must('node3', 'docker', 'run', '--detach', ...blockerArgs);
  await must('node3', 'docker', 'start', 'covey-haproxy');
  await expectBothServed('node3');
  const { stdout } = await statusEventually(new RegExp(`cannot bind.*${PORT}`));
  expect(stdout).toContain(`${shortName(front)} on node3`);
});
