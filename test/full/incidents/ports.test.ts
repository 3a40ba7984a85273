// An app's address is missing or its port is taken, for `npm run test:faults -- --of incidents`.
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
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
  requestVia,
  shortName,
} from '../../e2e/support.ts';

const HOST = 'ports.lab';
const PORT = 2299;
/** No lab node has this address. */
const MISSING_ADDRESS = '198.51.100.55';
let app: PublishedApp;

beforeAll(async () => {
  const haproxy = JSON.stringify({
    ports: {
      frontend: { mode: 'tcp', bind: [`*:${PORT}`, `${MISSING_ADDRESS}:${PORT + 1}`] },
      backends: [{ port: 8000, peer_port: PORT }],
    },
  });
  const withPort = composeFile(HOST).replace('environment:', `environment:\n      HAPROXY: '${haproxy}'`);
  app = await publish('ports', { compose: withPort });
  await destroy(app.http);
  await deploy('node1', app.http, '--master', 'node2');
});
afterAll(async () => {
  await destroy(app.http);
  await dropSnapshots(app);
});

const statusEventually = (problem: RegExp) =>
  eventually(
    () => covey('node1', 'status'),
    ({ stdout }) => problem.test(stdout),
    120_000,
    2_000,
  );

it('status reports an app that binds an address which a node does not have', async () => {
  const { stdout } = await statusEventually(/has no such address/);
  expect(stdout).toContain(`${shortName(app)} is unreachable at ${MISSING_ADDRESS}`);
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
  await eventually(
    () => requestVia('node3', { host: HOST, path: '/release' }),
    ({ body }) => body === 'one\n',
  );
  const { stdout } = await statusEventually(new RegExp(`cannot bind.*${PORT}`));
  expect(stdout).toContain(`${shortName(app)} on node3`);
});
