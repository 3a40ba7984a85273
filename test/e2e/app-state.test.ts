// An app's secret, certificate and cron jobs follow it through a move and a power cut. They share one app,
// so that the other tests run while the cron jobs wait for their minute. The tests run in order.

import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { connect } from 'node:tls';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import * as lab from '../../lab/lab.ts';
import { readLog } from './container-log.ts';
import { waitUntilIdle } from './moves.ts';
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
  requestVia,
  rootCertificate,
} from './support.ts';

/** Unique, so that no certificate from an earlier run exists for it. */
const HOST = `state-${Date.now().toString(36)}.lab`;
const VALUES = ['correct-horse-4711', 'battery-staple-0815'] as const;
const CADDY_STORAGE = '/data/caddy';

/** The app serves the hash of the secret that it read at startup. */
const READS_SECRET = `    user: root
    command: ["sh", "-c", "sha256sum < /run/secrets/db-password | cut -c1-64 > /srv/release; exec perl /srv/server.pl"]
    secrets: [db-password]`;

/** One job appends the current minute to a file in the app's volume. The other always fails. */
const compose = `${composeFile(HOST, READS_SECRET)}secrets:
  db-password: { external: true }
x-covey:
  cron:
    minute: { schedule: "* * * * *", command: "date +%H:%M >> /data/minutes; echo noted" }
    broken: { schedule: "* * * * *", command: [sh, -c, "echo no route; exit 3"] }
`;

let app: PublishedApp;
/** The cluster's root certificate, in PEM format. */
let root: string;
/** The serial number of the site's first certificate. */
let serial: string;
let runsOnFirstMaster: number;

const hashOf = (value: string) => createHash('sha256').update(value).digest('hex');
const expectSecretServed = (value: string) =>
  eventually(
    () => requestVia('node3', { host: HOST, path: '/release' }),
    ({ body }) => body.trim() === hashOf(value),
    180_000,
  );

async function setSecret(value: string, ...args: string[]): Promise<void> {
  const { exitCode, stderr } = await lab.exec('node3', ['covey', 'secret', 'set', ...args], { input: value });
  expect([exitCode, stderr]).toEqual([0, '']);
}

const inCaddy = (node: string, ...argv: string[]) => must(node, 'docker', 'exec', 'covey-caddy', ...argv);

/** Returns the serial number that a node presents to a client that trusts only the cluster's root. */
async function presentedSerial(node: string): Promise<string> {
  const socket = connect({ host: await lab.address(node), port: 443, servername: HOST, ca: root });
  try {
    await once(socket, 'secureConnect', { signal: AbortSignal.timeout(10_000) });
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}

/** Waits until all nodes present the same certificate, and returns its serial number. */
async function commonSerial(): Promise<string> {
  const [first = ''] = await eventually(
    () => Promise.all(NODES.map(presentedSerial)),
    (all) => new Set(all).size === 1,
  );
  return first;
}

const minutes = async () =>
  (await must('node2', 'covey', 'exec', app.name, '--', 'cat', '/data/minutes')).trim().split('\n');
const waitForRuns = (count: number) => eventually(minutes, (all) => all.length >= count, 180_000, 2_000);

async function removeAll(): Promise<void> {
  await destroy(app.http);
  await dropSnapshots(app);
  await covey('node1', 'secret', 'remove', app.http, 'db-password', '--branch', 'master');
}

beforeAll(async () => {
  app = await publish('state', { compose });
  await removeAll();
  [root = ''] = await eventually(
    () => Promise.all(NODES.map(rootCertificate)),
    (all) => new Set(all).size === 1,
  );
});
afterAll(async () => {
  await lab.start('node3');
  await waitUntilIdle([app]);
  await removeAll();
});

describe('on the first master', () => {
  it('a deploy with a missing secret is rejected, and the command in the hint sets the secret', async () => {
    const { exitCode, stderr } = await covey(
      'node1',
      'app',
      'deploy',
      app.http,
      'master',
      '--master',
      'node1',
    );
    expect(exitCode).toBe(72);
    const [, pasted = ''] = /^Run `(covey secret set .+)`\.$/m.exec(stderr) ?? [];
    const { stdout } = await lab.exec('node3', ['sh', '-c', pasted], { input: VALUES[0] });
    expect(stdout).toContain(`Saved secret db-password for ${app.name}.`);
  });

  it('an app receives its secret on the first deploy, and a changed value on the next deploy', async () => {
    await setSecret(VALUES[0], app.http, 'db-password', '--branch', 'master');
    await deploy('node2', app.http, '--master', 'node1', '--replica', 'node2');
    await expectSecretServed(VALUES[0]);
    await setSecret(VALUES[1], app.name, 'db-password');
    await deploy('node2', app.http, '--same-commit', '--wait');
    await expectSecretServed(VALUES[1]);
    expect(await must('node2', 'covey', 'secret', 'list', app.name)).toMatch(/^db-password .* web$/m);
  });

  it('every node prints the root certificate, whose key only the root user on a node can read', async () => {
    for (const node of NODES) {
      expect((await must(node, 'covey', 'cluster', 'ca', 'root')).trim()).toBe(root.trim());
      const key = `${CADDY_STORAGE}/pki/authorities/local/root.key`;
      expect(await inCaddy(node, 'stat', '-c', '%a %u', key)).toBe('600 0\n');
    }
    expect(await must('node1', 'consul', 'kv', 'get', 'covey/internal-root')).not.toContain('PRIVATE KEY');
  });

  it('the site’s certificate is copied to the replica', async () => {
    serial = await commonSerial();
    const path = `${CADDY_STORAGE}/certificates/local/${HOST}/${HOST}.crt`;
    const issued = await inCaddy('node1', 'cat', path);
    await eventually(
      () => inCaddy('node2', 'cat', path),
      (copied) => copied === issued,
      120_000,
    );
  });

  it('a cron job runs', () => waitForRuns(1));
});

describe('after a move to the third node', () => {
  beforeAll(async () => {
    await must('node1', 'covey', 'move', app.name, '--to', 'node3', '--same-commit', '--wait');
    runsOnFirstMaster = (await minutes()).length;
  });

  it('the app has its secret, which is removed from the old master', async () => {
    await expectSecretServed(VALUES[1]);
    await eventually(
      () => lab.exec('node1', ['test', '-e', `/run/covey-secrets/${app.project}`]),
      ({ exitCode }) => exitCode === 1,
    );
  });

  it('the site has the same certificate', async () => {
    expect(await commonSerial()).toBe(serial);
  });
});

describe('after a key rotation and a power cut of the new master', () => {
  beforeAll(async () => {
    await must('node1', 'covey', 'secret', 'rotate');
    await lab.kill('node3');
    await lab.start('node3');
    await waitUntilIdle([app]);
  });

  it('the app has its secret', () => expectSecretServed(VALUES[1]));

  it('the site has the same certificate', async () => {
    expect(await commonSerial()).toBe(serial);
  });
});

it('a secret’s value appears in no log, state file, CLI output or Consul key', async () => {
  const files = '/deploy/*/covey.compose.yml /deploy/*/.env /var/lib/covey/*.json /var/lib/covey/secrets/*';
  const onNodes = NODES.flatMap((node) => [
    must(node, 'sh', '-c', 'docker inspect $(docker ps -aq)'),
    readLog(node),
    // Some of these files may be missing on a node.
    must(node, 'sh', '-c', `cat ${files} 2>/dev/null; true`),
  ]);
  const cliOutputs = [
    ['app', 'history', app.name],
    ['app', 'show', app.name],
    ['app', 'deploy', app.http, 'master', '--plan'],
  ].map(async (args) => {
    const { stdout, stderr } = await covey('node1', ...args, '--json');
    expect(stdout).toContain(app.name);
    return stdout + stderr;
  });
  const outputs = await Promise.all([
    ...onNodes,
    ...cliOutputs,
    must('node1', 'consul', 'kv', 'get', '-recurse'),
  ]);
  expect(outputs.join('')).toContain('covey/secrets/');
  for (const text of outputs)
    for (const value of VALUES)
      for (const encoded of [value, Buffer.from(value).toString('base64').slice(0, 20)])
        expect(text).not.toContain(encoded);
});

it('a cron job runs on the new master and never twice in a minute, and history and status report the runs', async () => {
  const all = await waitForRuns(runsOnFirstMaster + 1);
  expect(new Set(all).size).toBe(all.length);
  const history = await must('node1', 'covey', 'app', 'history', app.name);
  expect(history).toMatch(/cron minute .* done\n {2}noted/);
  expect(history).toMatch(/cron broken .* failed\n {2}broken exited with 3\.\n {6}no route/);
  await eventually(
    () => covey('node3', 'status'),
    ({ stdout }) => stdout.includes('broken exited with 3'),
    120_000,
    2_000,
  );
});

it('the master’s metrics report the site’s certificate as healthy, with its expiry', async () => {
  const labels = `{app="${app.name}",host="${HOST}"}`;
  const metrics = await eventually(
    () => must('node3', 'curl', '--silent', '--fail', 'http://127.0.0.1:7702/metrics'),
    (text) => text.includes(`covey_site_certificate_unhealthy${labels} 0`),
    150_000,
    2_000,
  );
  expect(metrics).toContain(`covey_site_certificate_expiry_timestamp_seconds${labels}`);
});
