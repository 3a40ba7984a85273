// A rolling upgrade of a cluster that uses the features of 0.3.0. Each test continues with the state
// of the previous one.
import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { version } from '../../../src/lib/version.ts';
import { tempDir } from '../../integration/peer/installed.ts';
import { initClusterAt } from './released-cluster.ts';
import {
  addresses,
  covey,
  dns,
  expectHealthy,
  guestbook,
  HOST,
  LONG_TEST_MS,
  machines,
  must,
  query,
  SERVERS,
  siteCa,
  underLoad,
  useServers,
  WAIT,
  writeProject,
} from './servers.ts';

vi.setConfig({ testTimeout: LONG_TEST_MS });
useServers(['trixie', 'trixie', 'trixie']);

const COMPOSE = guestbook(
  { expose: ['8000'], environment: { GREETING: '$GREETING' } },
  { volumes: { data: {} } },
);
const DOT_ENV = 'GREETING=default\n';
const SHELF_HOST = 'shelf.covey.test';
const PLACEMENTS = [
  { name: 'book', master: 'server1', slave: 'server2' },
  { name: 'shelf', master: 'server3', slave: 'server1' },
];

let program: string;

const shell = (server: string, script: string) => machines.on(server, 'sh', '-ec', script);
const requestNotes = async (request = {}) =>
  requestSite({ via: addresses.server2, host: HOST, path: '/notes', ca: await siteCa(), ...request });

const untilFailoverIsReady = () =>
  expect
    .poll(async () => (await query('status')).risks, WAIT)
    .toMatchObject(PLACEMENTS.map(() => ({ failover: 'automatic' })));

async function setUpBackups(): Promise<void> {
  await shell(
    'server2',
    'mkdir /srv/backups; { echo; ssh-keygen -y -f /etc/covey/ssh/id; } >> /etc/ssh/authorized_keys',
  );
  for (const server of SERVERS)
    await shell(server, `ssh-keyscan ${addresses.server2} >> /etc/covey/ssh/known_hosts`);
  const rarely = ['--between', '01:00-01:01', '--zone', 'UTC'];
  await must(['backup-store', `sftp:root@${addresses.server2}:/srv/backups`, ...rarely], {
    program,
    input: 'RESTIC_PASSWORD=correct horse battery',
  });
}

async function expectFileRoundTrip(name: string): Promise<void> {
  const [sent, received] = [join(tempDir, name), join(tempDir, `${name}.received`)];
  const content = randomBytes(3_000_000);
  await writeFile(sent, content);
  await must(['cp', sent, `shelf:db:/var/lib/postgresql/${name}`]);
  await must(['cp', `shelf:db:/var/lib/postgresql/${name}`, received]);
  expect((await readFile(received)).equals(content)).toBe(true);
}

beforeAll(async () => {
  program = await initClusterAt('0.3.0');
  const zone = ['--provider', 'rfc2136', '--server', dns.server, '--name', `*.${dns.zone}`, '--ttl', '5'];
  await must(['dns', 'set', dns.zone, ...zone], { program, input: dns.credentialsText });
  await writeProject(COMPOSE);
  await writeFile(join(tempDir, 'book/.env'), DOT_ENV);
  const repository = await machines.publish('shelf', { 'compose.yaml': COMPOSE, '.env': DOT_ENV });
  const sources = {
    book: ['--domain', `${HOST}=web:8000`],
    shelf: [repository, '--branch', 'master', '--domain', `${SHELF_HOST}=web:8000`],
  };
  for (const { name, master, slave } of PLACEMENTS)
    await must(['up', ...sources[name], '--name', name, '--master', master, '--slave', slave, '--yes'], {
      program,
    });
  await must(['env', 'set', 'book', 'GREETING=hello', '--yes'], { program });
  await expect.poll(() => requestNotes(), WAIT).toMatchObject({ status: 200 });
  expect(await requestNotes({ form: { text: 'backed up' } })).toMatchObject({ status: 201 });
  await setUpBackups();
  await must(['backup', 'book'], { program });
}, LONG_TEST_MS);

it('the new CLI copies files through peers that have no bulk streams', () => expectFileRoundTrip('before'));

it('upgrades all nodes under load without a failed request, a lost row or a failover', async () => {
  await expectHealthy();
  await untilFailoverIsReady();
  await underLoad(() =>
    underLoad(
      async () => {
        await must(['cluster', 'upgrade']);
        await untilFailoverIsReady();
      },
      { host: SHELF_HOST },
    ),
  );
  expect((await query('nodes')).nodes).toMatchObject(SERVERS.map((name) => ({ name, version, cordon: '' })));
  expect((await query('apps')).apps).toMatchObject(PLACEMENTS);
  for (const { name } of PLACEMENTS) {
    const history = await must(['history', name]);
    expect(history).toContain('move');
    expect(history).not.toMatch(/failover|takeover/);
  }
  await expect.poll(() => dns.query(HOST), WAIT).toHaveLength(SERVERS.length);
  await expectHealthy();
});

it('the app keeps its variable, also after `covey up` with the new CLI', async () => {
  const greeting = async () => (await covey(['exec', 'book', 'web', '--', 'printenv', 'GREETING'])).stdout;
  expect(await greeting()).toBe('hello');
  await must(['up', '--yes']);
  expect(await greeting()).toBe('hello');
});

it('files are copied through the upgraded peers', () => expectFileRoundTrip('after'));

it("the old version's backup is restored, and a new one is added", async () => {
  await must(['restore', 'book', '--from-backup', '--yes']);
  expect(JSON.parse((await requestNotes()).body)).toMatchObject([{ text: 'backed up' }]);
  await must(['backup', 'book']);
  expect((await query('backups', 'book')).backups).toHaveLength(2);
});
