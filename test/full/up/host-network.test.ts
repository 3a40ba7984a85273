import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { eventually, must, record } from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { bodyOf, browser } from '../../real-apps/browser.ts';
import { restoreNode } from '../../real-apps/life-cycle.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import { ON_NODES, useProject } from './use-project.ts';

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
const { covey, write } = useProject(APP);

async function expectServedFrom(node: string, release: string): Promise<void> {
  expect(await fetchPage('node3', HOST, '/release')).toContain(release);
  const format = '{{.HostConfig.NetworkMode}}';
  expect((await must(node, 'docker', 'inspect', '--format', format, 'home-web-1')).trim()).toBe('host');
}

/** Runs a command, and expects that a client gets only the status 200 meanwhile. */
async function expectNoFailedRequest(...args: string[]): Promise<void> {
  const site = await browser(HOST);
  const visit = async () => bodyOf(await site.visit('node3', '/release'));
  expect(await failuresDuring(() => covey(...args), visit)).toEqual([]);
}

beforeAll(async () => {
  const files = { 'compose.yaml': COMPOSE, Dockerfile: NOTES_DOCKERFILE, release: 'one\n' };
  await write(files, NOTES_TEMPLATE);
});

it('a domain leads to a service on the host network', async () => {
  await covey('up', '--domain', `${HOST}=web:8000`, ...ON_NODES);
  await expectServedFrom('node1', 'one');
});

it('a rehearsal passes and is kept, and the deploy holds requests', async () => {
  onTestFinished(
    async () => void (await covey('app', 'destroy', `${APP}_covey-rehearsal`, '--yes')),
    120_000,
  );
  await write({ release: 'two\n' });
  await expectNoFailedRequest('up', '--rehearse', '--keep', '--yes');
  await expectServedFrom('node1', 'two');
});

it('a move holds requests', async () => {
  await expectNoFailedRequest('move', APP, '--to', 'node2', '--replica', 'node1');
  await expectServedFrom('node2', 'two');
});

it('a failover test passes, and the domain follows an automatic failover', async () => {
  await eventually(
    () => covey('status', '--all').catch(String),
    (text) => /home .* automatic$/m.test(text),
  );
  await covey('failover', 'test', APP);
  onTestFinished(() => restoreNode('node2', APP), 240_000);
  await lab.kill('node2');
  await eventually(
    () => record(APP),
    (current) => current?.master === 'node1',
    120_000,
    1_000,
  );
  await expectServedFrom('node1', 'two');
});
