import { setTimeout } from 'node:timers/promises';
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, record, requestVia, rootCertificate } from '../../e2e/support.ts';
import { createLaptop, fetchPage, type Laptop, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';

const APP = 'home';
const HOST = 'home.up.lab';
/** The service starts only with its capability, and listens late. A copy runs without the device. */
const COMPOSE = `services:
  web:
    build: .
    network_mode: host
    restart: unless-stopped
    cap_drop: [ALL]
    cap_add: [cap_chown]
    devices: ["/dev/zero:/dev/stick"]
    command: sh -c 'chown 1 /mnt && sleep 1 && exec perl /srv/server.pl'
    volumes: ["data:/data"]
volumes:
  data:
`;
let laptop: Laptop;

const covey = (...args: string[]) => laptop.covey(APP, ...args);

async function expectServedFrom(node: string, release: string): Promise<void> {
  expect(await fetchPage('node3', HOST, '/release')).toContain(release);
  const format = '{{.HostConfig.NetworkMode}}';
  expect((await must(node, 'docker', 'inspect', '--format', format, 'home-web-1')).trim()).toBe('host');
}

/** Runs a command, and returns the distinct statuses that a client gets meanwhile. */
async function statusesDuring(...args: string[]): Promise<number[]> {
  const ca = await rootCertificate('node3');
  const statuses = new Set<number>();
  let isRunning = true;
  async function visit(): Promise<void> {
    while (isRunning) {
      statuses.add((await requestVia('node3', { host: HOST, path: '/release', ca })).status);
      await setTimeout(100); // The client's pace.
    }
  }
  const command = covey(...args).finally(() => {
    isRunning = false;
  });
  await Promise.all([command, visit()]);
  return [...statuses];
}

beforeAll(async () => {
  laptop = await createLaptop();
  await removeApp(APP);
  const files = { 'compose.yaml': COMPOSE, Dockerfile: NOTES_DOCKERFILE, release: 'one\n' };
  await laptop.write(APP, files, NOTES_TEMPLATE);
});
afterAll(async () => {
  await lab.start('node2');
  await removeApp(APP);
  await laptop.remove();
});

it('a domain leads to a service on the host network', async () => {
  await covey('up', '--domain', `${HOST}=web:8000`, '--master', 'node1', '--replica', 'node2', '--yes');
  await expectServedFrom('node1', 'one');
});

it('a second app cannot lead a domain to the same port of the node', async () => {
  const flags = ['--name', 'twin', '--domain', `twin.${HOST}=web:8000`, '--master', 'node1', '--yes'];
  const files = { 'compose.yaml': COMPOSE, Dockerfile: NOTES_DOCKERFILE, release: 'twin\n' };
  await laptop.write('twin', files, NOTES_TEMPLATE);
  expect((await laptop.attempt('twin', ['up', ...flags])).all).toContain(
    '8000 of service web is already used',
  );
});

it('a rehearsal passes and is kept, and the deploy holds requests', async () => {
  await laptop.write(APP, { release: 'two\n' });
  expect(await statusesDuring('up', '--rehearse', '--keep', '--yes')).toEqual([200]);
  await expectServedFrom('node1', 'two');
  await covey('app', 'destroy', `${APP}_covey-rehearsal`, '--yes');
}, 300_000);

it('a move holds requests', async () => {
  expect(await statusesDuring('move', APP, '--to', 'node2', '--replica', 'node1')).toEqual([200]);
  await expectServedFrom('node2', 'two');
});

it('a failover test passes, and the domain follows an automatic failover', async () => {
  await eventually(
    () => covey('status').catch(String),
    (text) => /home .* automatic$/m.test(text),
  );
  await covey('failover', 'test', APP);
  await lab.kill('node2');
  await eventually(
    () => record(APP),
    (current) => current?.master === 'node1',
    120_000,
    1_000,
  );
  await expectServedFrom('node1', 'two');
}, 300_000);
