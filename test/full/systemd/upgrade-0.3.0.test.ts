// A rolling upgrade of a cluster that uses the features of 0.3.0. Each test continues with the state
// of the previous one.

import { randomBytes } from 'node:crypto';
import { readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, expect, it, vi } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { run } from '../../../lab/run.ts';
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

const requestNotes = async (request = {}) =>
  requestSite({ via: addresses.server2, host: HOST, path: '/notes', ca: await siteCa(), ...request });

const untilFailoverIsReady = () =>
  expect
    .poll(async () => (await query('status')).risks, WAIT)
    .toMatchObject(PLACEMENTS.map(() => ({ failover: 'automatic' })));

/** The store is a directory on server2, which the nodes reach with the cluster's SSH key. */
async function setUpBackups(): Promise<void> {
  const [key, knownHosts] = [join(tempDir, 'backup-key'), join(tempDir, 'known_hosts')];
  await run(['ssh-keygen', '-q', '-t', 'ed25519', '-N', '', '-f', key]);
  const authorize = 'mkdir /srv/backups; printf "\\n%s" "$0" >> /etc/ssh/authorized_keys';
  await machines.on('server2', 'sh', '-ec', authorize, await readFile(`${key}.pub`, 'utf8'));
  const hostKey = await machines.on('server2', 'cat', '/etc/ssh/ssh_host_ed25519_key.pub');
  await writeFile(knownHosts, `${addresses.server2} ${hostKey.split(' ').slice(0, 2).join(' ')}\n`);
  await must(['config', 'set', 'git.key', '--file', key], { program });
  await must(['config', 'set', 'git.knownHosts', '--file', knownHosts], { program });
  const url = `sftp:root@${addresses.server2}:/srv/backups`;
  const rarely = ['--between', '01:00-01:01', '--zone', 'UTC'];
  const input = 'RESTIC_PASSWORD=correct horse battery';
  // The peers apply the settings in the background.
  await expect
    .poll(() => must(['backup-store', url, ...rarely], { program, input }), WAIT)
    .toContain(addresses.server2);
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
}, LONG_TEST_MS);

it('version 0.3.0 deploys two apps, with a variable, a backup and managed DNS records', async () => {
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
});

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
    const { operations } = await query('history', name);
    const moves = operations.filter(
      ({ fromMaster, toMaster }) => fromMaster && toMaster && fromMaster !== toMaster,
    );
    expect(moves).toMatchObject([{ outcome: 'done' }, { outcome: 'done' }]);
    expect(operations.filter(({ takeover }) => takeover)).toEqual([]);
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
