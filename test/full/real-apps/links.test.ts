// Miniflux uses a PostgreSQL that is another app. `notes` is the client that must not reach it. The tests
// run in order.

import { readFile } from 'node:fs/promises';
import { dump, load } from 'js-yaml';
import { beforeAll, expect, it, onTestFinished } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { projectOf } from '../../../src/app/identity.ts';
import { covey, eventually, must, NODES, record, runOn } from '../../e2e/support.ts';
import { removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { createUserToken, openWebUi } from '../../e2e/web-ui.ts';
import { bodyOf, browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';
import { launchChromium } from '../../support/chromium.ts';
import { useProject } from '../up/use-project.ts';

const HOST = 'db.pg.internal';

/** A bash script that prints the response of the PostgreSQL on host `$0` to a request for TLS. */
const TLS_REQUEST = String.raw`exec 3<>/dev/tcp/$0/5432 && printf '\0\0\0\x08\x04\xd2\x16\x2f' >&3 && head -c 1 <&3`;

const pg = useProject('pg');
const notes = useProject('notes');
const reader = useDeployment('miniflux', 'reader');

const masterOf = async (app: string) => String((await record(app))?.master);
const relaysOn = (node: string) =>
  must(node, 'docker', 'ps', '--all', '--quiet', '--filter', 'name=covey-link-');

/** Whether PostgreSQL responds to a request for TLS that a container sends to this host. */
async function reaches(node: string, container: string, host: string): Promise<boolean> {
  const command = `timeout 3 bash -c "$0" "$1"; echo " done"`;
  const output = await must(node, 'docker', 'exec', container, 'sh', '-c', command, TLS_REQUEST, host);
  return /^[NS] done/.test(output);
}

const appReaches = async (app: string, service: string, host = HOST) =>
  reaches(await masterOf(app), `${projectOf(app)}-${service}-1`, host);

async function addressesOf(node: string, containers: string): Promise<string[]> {
  const format = '{{range .NetworkSettings.Networks}}{{.IPAddress}} {{end}}';
  const output = await must(node, 'docker', 'inspect', '--format', format, ...containers.trim().split(/\s+/));
  return output.trim().split(/\s+/);
}

/** Tries the link's name, and every address on the node of `notes` behind which the port could be. */
async function expectOnlyReaderIsAdmitted(): Promise<void> {
  expect(await appReaches('reader', 'miniflux')).toBe(true);
  const node = await masterOf('notes');
  const nearby = `${await relaysOn(node)} ${(await masterOf('pg')) === node ? 'pg-db-1' : ''}`;
  const hosts = [HOST, '10.77.0.11', '10.77.0.12', '10.77.0.13', ...(await addressesOf(node, nearby))];
  const results = await Promise.all(
    hosts.map(async (host) => [host, await appReaches('notes', 'web', host)]),
  );
  expect(results.filter(([, isReached]) => isReached)).toEqual([]);
}

const waitForAutomaticFailover = (name: string) =>
  eventually(
    async () => JSON.parse((await covey('node3', 'status', '--json')).stdout).risks,
    (risks) => risks.some(({ app, failover }) => app === name && failover === 'automatic'),
    120_000,
  );

beforeAll(async () => {
  const { services, volumes } = load(await reader.readProjectFile('compose.yaml'));
  const { depends_on: _, ...miniflux } = services.miniflux;
  miniflux.environment.DATABASE_URL = miniflux.environment.DATABASE_URL.replace('@db/', `@${HOST}/`);
  await reader.laptop.write('reader', { 'compose.yaml': dump({ services: { miniflux } }) });
  const database = dump({ services: { db: services.db }, volumes });
  await pg.write({ 'compose.yaml': database, '.env': await reader.readProjectFile('.env') });
  const web = { build: '.', init: true, ports: ['80:8000'] };
  await notes.write({ 'compose.yaml': dump({ services: { web } }) }, NOTES_TEMPLATE);
});

it('starts Miniflux with a database on another node, which no other container reaches', async () => {
  await pg.covey('up', '--master', 'node1', '--replica', 'node2', '--yes');
  await notes.covey('up', '--domain', 'notes.apps.lab', '--master', 'node3', '--replica', 'node2', '--yes');
  await reader.covey(
    'up',
    '--domain',
    MINIFLUX_HOST,
    '--master',
    'node3',
    '--replica',
    'node2',
    '--no-start',
    '--yes',
  );
  expect(await reader.covey('app', 'link', 'reader', 'pg', '5432')).toContain(`${HOST}:5432`);
  await reader.covey('start', 'reader');
  const site = await browser(MINIFLUX_HOST);
  await eventually(() => site.ask(GATEWAY, '/'), Boolean);
  reader.connect(await minifluxClient(site));
  await expectOnlyReaderIsAdmitted();
  expect(await pg.covey('app', 'show', 'pg')).toContain('reader (db:5432)');
});

it('works without the peers, and restores a relay that was removed', async () => {
  const onBothNodes = (command: string) =>
    Promise.all(['node1', 'node3'].map((node) => must(node, 'docker', command, 'covey-peer')));
  await onBothNodes('pause');
  expect(await reaches('node3', 'reader-miniflux-1', HOST).finally(() => onBothNodes('unpause'))).toBe(true);
  await must('node3', 'docker', 'rm', '--force', (await relaysOn('node3')).trim());
  await eventually(() => appReaches('reader', 'miniflux'), Boolean, 30_000);
});

it('shows the link in the web UI', async () => {
  const token = await createUserToken('link-viewer', '--role', 'viewer');
  onTestFinished(async () => void (await must('node3', 'covey', 'user', 'remove', 'link-viewer')));
  await using chromium = await launchChromium();
  const ui = await openWebUi(chromium, `https://${await lab.address('node3')}:7700`);
  await ui.signIn(token);
  await ui.open('app/pg');
  await ui.waitForText(`${HOST}:5432`);
  expect(await ui.textsOf('main tr')).toContain(`pg · db:5432reader${HOST}:5432`);
});

it('fails no request while the database moves, is deployed and restarts', async () => {
  await reader.expectNoFailedRequest('move of the database', () => pg.covey('move', 'pg', '--to', 'node2'));
  await reader.expectNoFailedRequest('move to the client', () => pg.covey('move', 'pg', '--to', 'node3'));
  await expectOnlyReaderIsAdmitted();
  const compose = load(await readFile(pg.pathOf('compose.yaml'), 'utf8'));
  compose.services.db.environment.ROUND = '2';
  await pg.write({ 'compose.yaml': dump(compose) });
  await reader.expectNoFailedRequest('deploy of the database', () => pg.covey('up', '--yes'));
  await reader.expectNoFailedRequest('restart of the database', () => pg.covey('restart', 'pg'));
});

it('fails no request during a move of the database while queries are always in flight', async () => {
  let isDone = false;
  const failures: string[] = [];
  const clients = Array.from({ length: 12 }, async () => {
    while (!isDone) await reader.traffic.write().catch((thrown) => failures.push(`${thrown}`));
  });
  try {
    for (const node of ['node2', 'node3']) await pg.covey('move', 'pg', '--to', node, '--wait');
  } finally {
    isDone = true;
    await Promise.all(clients);
  }
  expect(failures).toEqual([]);
  expect((await reader.traffic.audit()).filter(({ isStored }) => !isStored)).toEqual([]);
});

it('warns in the plans that replace or delete the data of a linked app', async () => {
  expect(await pg.covey('rollback', 'pg', '--plan')).toContain('reader is linked to pg');
  expect(await pg.covey('app', 'destroy', 'pg', '--plan')).toContain('reader is linked to pg');
  expect(await pg.covey('rollback', 'pg', '--code-only', '--plan')).not.toContain('is linked to');
});

it('fails no request while the client moves, and leaves no relay behind', async () => {
  await reader.expectNoFailedRequest('move of the client', () =>
    reader.covey('move', 'reader', '--to', 'node2', '--replica', 'node3'),
  );
  await eventually(
    () => relaysOn('node3'),
    (relays) => relays.trim() === '',
  );
  await expectOnlyReaderIsAdmitted();
});

it('follows a failover of the database, and closes the connections to the lost node', async () => {
  await pg.covey('move', 'pg', '--to', 'node1', '--replica', 'node3');
  await reader.traffic.write();
  await waitForAutomaticFailover('pg');
  // This connection waits for a response, as a query would.
  const inReader = (script: string) => ['docker', 'exec', 'reader-miniflux-1', 'bash', '-c', script, HOST];
  await must(
    'node2',
    ...inReader(`(${TLS_REQUEST} >/tmp/open; cat <&3; touch /tmp/closed) >/dev/null 2>&1 &`),
  );
  await eventually(() => must('node2', ...inReader('cat /tmp/open')), Boolean);
  try {
    await lab.kill('node1');
    const masterOfDatabase = async () =>
      JSON.parse((await covey('node3', 'app', 'show', 'pg', '--json')).stdout).app.master;
    await eventually(masterOfDatabase, (master) => master === 'node3', 120_000);
    await eventually(() => must('node2', ...inReader('ls /tmp/closed')), Boolean, 15_000);
    await eventually(() => reaches('node2', 'reader-miniflux-1', HOST), Boolean, 15_000);
  } finally {
    await lab.start('node1');
  }
  await reader.traffic.audit();
  await reader.traffic.write();
  await expectOnlyReaderIsAdmitted();
}, 420_000);

it('follows both apps if their common node is lost', async () => {
  await pg.covey('move', 'pg', '--to', 'node2', '--replica', 'node1', '--wait');
  for (const app of ['pg', 'reader']) await waitForAutomaticFailover(app);
  try {
    await lab.kill('node2');
    await eventually(
      () => Promise.all(['pg', 'reader'].map(masterOf)),
      (masters) => masters.join() === 'node1,node3',
      120_000,
    );
    await eventually(
      () => reader.traffic.write(),
      () => true,
    );
    await expectOnlyReaderIsAdmitted();
  } finally {
    await lab.start('node2');
  }
  await eventually(
    () => relaysOn('node2'),
    (relays) => relays.trim() === '',
    120_000,
  );
}, 420_000);

it("signs a site user in to Miniflux, which trusts covey's header", async () => {
  const revert = await reader.editService('miniflux', {
    environment: {
      AUTH_PROXY_HEADER: 'Remote-User',
      AUTH_PROXY_USER_CREATION: '1',
      TRUSTED_REVERSE_PROXY_NETWORKS: '172.16.0.0/12',
    },
  });
  const token = await createUserToken('ben', '--role', 'site-user', '--site', MINIFLUX_HOST);
  onTestFinished(async () => {
    await revert();
    await reader.covey('domain', 'unprotect', 'reader');
    await must('node3', 'covey', 'user', 'remove', 'ben');
  });
  await reader.covey('domain', 'protect', 'reader', '--sign-in', '--wait');
  await reader.covey('up', '--yes');
  const site = await browser(MINIFLUX_HOST);
  const headers = { authorization: `Bearer ${token}`, 'remote-user': 'operator' };
  expect((await site.ask(GATEWAY, '/', { headers })).headers.location).toBe('/unread');
  expect(bodyOf(await site.ask(GATEWAY, '/settings', { headers }))).toMatch(
    /name="username"[^>]* value="ben"/,
  );
});

it('restores both apps from their backups, the database first', async () => {
  const store = '/var/lib/buttervolume/link-backups';
  onTestFinished(async () => {
    await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
    for (const node of NODES) await must(node, 'rm', '-rf', store);
  });
  // The store is a directory of one node, which uploads both backups as the replica.
  await reader.covey('move', 'reader', '--to', 'node1', '--replica', 'node2', '--wait');
  await pg.covey('move', 'pg', '--to', 'node3', '--replica', 'node2', '--wait');
  await must('node2', 'mkdir', store);
  const setStore = ['covey', 'backup', 'store', store, '--between', '01:00-01:01', '--zone', 'UTC'];
  const stored = await runOn('node2', setStore, { input: 'RESTIC_PASSWORD=correct horse battery' });
  expect(stored.exitCode, stored.stderr).toBe(0);
  for (const app of ['reader', 'pg']) await must('node2', 'covey', 'backup', 'create', app, '--wait');
  for (const app of ['reader', 'pg']) await reader.covey('app', 'destroy', app, '--yes', '--wait');
  expect((await covey('node2', 'backup', 'restore', 'reader', '--plan')).stdout).toMatch(
    /backup\s+restore\s+pg/,
  );
  expect(await must('node2', 'covey', 'backup', 'restore', '--all', '--yes')).toContain(
    'Restored 2 of 2 apps.',
  );
  expect(await appReaches('reader', 'miniflux')).toBe(true);
  await reader.expectNoFailedRequest('move of the restored database', () =>
    pg.covey('move', 'pg', '--to', 'node1', '--replica', 'node3', '--wait'),
  );
});

it('links a running app, keeps the link through renames, and leads that of a rehearsal to a copy', async () => {
  onTestFinished(async () => {
    for (const app of ['memos', 'store']) await removeApp(app);
  });
  await notes.covey('app', 'link', 'notes', 'pg', 'db:5432', '--wait');
  expect(await appReaches('notes', 'web')).toBe(true);

  await notes.write({ release: 'second\n' });
  await notes.covey('up', '--rehearse', '--keep', '--yes');
  const copyOf = async (app: string) =>
    JSON.parse(await notes.covey('app', 'list', '--json')).apps.find(({ trial }) => trial?.of === app);
  const rehearsal = await copyOf('notes');
  try {
    expect(rehearsal.links).toMatchObject([{ target: (await copyOf('pg')).name }]);
    expect(await appReaches(rehearsal.name, 'web')).toBe(true);
  } finally {
    await notes.covey('app', 'destroy', rehearsal.name, '--yes');
  }
  await expect.poll(() => copyOf('pg'), { timeout: 60_000 }).toBeUndefined();
  expect(await appReaches('notes', 'web')).toBe(true);

  await notes.covey('app', 'rename', 'notes', 'memos', '--wait');
  await reader.expectNoFailedRequest('rename of the database', () =>
    pg.covey('app', 'rename', 'pg', 'store', '--wait'),
  );
  expect(await appReaches('memos', 'web')).toBe(true);

  await notes.covey('app', 'unlink', 'memos', 'store');
  expect(await appReaches('memos', 'web')).toBe(false);
  await removeApp('reader');
  for (const node of NODES)
    expect((await runOn(node, ['docker', 'ps', '--all'])).stdout).not.toContain('covey-link-');
});
