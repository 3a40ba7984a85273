import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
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
  shortName,
} from './support.ts';

const HOST = 'outages.lab';
let app: PublishedApp;

/** Runs a command on node3 until its output matches, and returns the output. */
async function untilPrinted(command: string, pattern: RegExp | string): Promise<string> {
  const matches = (text: string) =>
    typeof pattern === 'string' ? text.includes(pattern) : pattern.test(text);
  return (
    await eventually(
      () => covey('node3', command),
      ({ stdout }) => matches(stdout),
      120_000,
      1_000,
    )
  ).stdout;
}

async function powerCycle(node: string): Promise<void> {
  await lab.kill(node);
  await lab.start(node);
  // Until the node's own peer listens, commands other than `doctor` connect to another peer.
  await eventually(
    () => covey(node, 'doctor'),
    ({ stdout }) => stdout !== '',
    120_000,
    1_000,
  );
}

beforeAll(async () => {
  const migrate = '  migrate:\n    build: .\n    entrypoint: ["sh", "-c", "exit 0"]\n';
  const compose = composeFile(HOST, migrate);
  app = await publish('outages', { compose });
  await destroy(app.http);
  await deploy('node3', app.http, '--master', 'node2', '--slave', 'node1');
});
afterAll(async () => {
  for (const node of NODES) await lab.start(node);
  await untilPrinted('status', 'All is well.');
  await destroy(app.http);
  await dropSnapshots(app);
});

it('an app with a completed task and an internal certificate is healthy', async () => {
  expect(await untilPrinted('status', 'All is well.')).toMatch(/migrate .* exited \(completed\)/);
  expect(await untilPrinted('apps', app.name)).toMatch(/^outages\S+ .* live /m);
  const labels = `{app="${app.name}",host="${HOST}"}`;
  const metrics = await eventually(
    () => must('node2', 'curl', '--silent', '--fail', 'http://127.0.0.1:7702/metrics'),
    (text) => text.includes(`covey_site_certificate_expiry_timestamp_seconds${labels}`),
    150_000,
    2_000,
  );
  expect(metrics).toContain(`covey_site_certificate_unhealthy${labels} 0`);
});

it('the app of a dead master is down, and status has the takeover command', async () => {
  await lab.kill('node2');
  expect(await untilPrinted('status', `${shortName(app)} is down: its master node2`)).toContain(
    `covey failover now ${shortName(app)}`,
  );
  expect(await untilPrinted('apps', app.name)).toMatch(/^outages\S+ .* down /m);
});

it('the dead node stays listed after another node restarts', async () => {
  await powerCycle('node3');
  await untilPrinted('nodes', /^node2 .* failed/m);
  expect((await covey('node3', 'doctor')).stdout).toMatch(/consul members +error +not alive: node2/);
});

it('a lost majority is reported, also after a boot without one', async () => {
  const problem = /Consul has no majority: 1 of 3 servers up, 2 needed\..*\n +Start node1, node2\./;
  await lab.kill('node1');
  expect(await untilPrinted('status', problem)).toContain(`${shortName(app)} is down`);
  await powerCycle('node3');
  expect(await untilPrinted('status', /Consul has no majority: 1 of 3 servers up/)).toContain(shortName(app));
});
