// Links of apps without settings and of tenants. `real-apps/links.test.ts` has the main path. In each pair
// of apps, the front keeps its notes in the store. The tests run in order.
import { readFile } from 'node:fs/promises';
import { dump } from 'js-yaml';
import { afterAll, describe, expect, it } from 'vitest';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import {
  covey,
  deploy,
  destroy,
  dropSnapshots,
  must,
  NODES,
  type PublishedApp,
  publish,
  requestVia,
  rootCertificate,
  runOn,
} from '../../e2e/support.ts';
import { createLaptop, fetchPage, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_TEMPLATE } from '../../e2e/up/notes-project.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';

const cleanup = new AsyncDisposableStack();
afterAll(() => cleanup.disposeAsync());

const cli = (...args: string[]) => must('node1', 'covey', ...args);
let store: PublishedApp;

async function deployApp(repo: string, node: string, compose?: string): Promise<PublishedApp> {
  const app = await publish(repo, compose ? { compose } : {});
  cleanup.defer(() => destroy(app.http).then(() => dropSnapshots(app)));
  await deploy('node1', app.http, '--master', node, '--replica', 'node3');
  return app;
}

describe('apps without settings', () => {
  const BACKUPS = '/var/lib/buttervolume/link-backups';
  const HOST = 'linkfront.lab';
  let front: PublishedApp;

  const frontCompose = (own: object = {}) => {
    const STORE = `web.${store.name.replace(/[_.]/g, '-')}.internal:8000`;
    const CADDYFILE = `http://${HOST}, https://${HOST} {\nreverse_proxy http://$CONTAINER:8000\n}`;
    const web = {
      build: '.',
      environment: { STORE, CADDYFILE },
      networks: ['default', 'cluster_default'],
      volumes: ['data:/data'],
    };
    const volumes = { data: { driver: 'anybox/buttervolume:latest' } };
    return dump({
      services: { web },
      volumes,
      networks: { default: own, cluster_default: { external: true } },
    });
  };
  const expectNotes = async () => expect(await fetchPage('node3', HOST, '/notes')).toBe('text=linked\n');

  it('links a running app, unless it has only a shared network', async () => {
    store = await deployApp('linkstore', 'node1');
    front = await deployApp('linkfront', 'node2', frontCompose());
    const refusal = await covey('node1', 'app', 'link', store.name, front.name, '8000');
    expect(refusal.stderr).toContain('No service of the app is on a network that can have a link');
    await cli('app', 'link', front.name, store.name, '8000');
    await fetchPage('node3', HOST, '/notes');
    await postForm(HOST, '/notes', 'linked');
    expect(await fetchPage('node3', 'linkstore.lab', '/notes')).toBe('text=linked\n');
  });

  it('keeps the link through a change of its network, a move and a rollback', async () => {
    await publish('linkfront', { compose: frontCompose({ labels: { round: '2' } }) });
    await deploy('node1', front.http);
    await expectNotes();
    await cli('move', front.name, '--to', 'node1', '--replica', 'node3');
    await expectNotes();
    const { stdout, stderr } = await covey('node1', 'rollback', front.name, '--yes');
    expect(stdout + stderr).toContain('whose data is not in the snapshots');
    await expectNotes();
  });

  it('lets a request that is waiting for the target finish before the target stops', async () => {
    const server = await readFile(`${NOTES_TEMPLATE}/server.pl`, 'utf8');
    const slow = server.replace('    my ($status, $body) =', "    sleep 2 if $path eq '/notes';\n$&");
    expect(slow).not.toBe(server);
    await publish('linkstore', { files: { 'server.pl': slow } });
    await deploy('node1', store.http);
    const ca = await rootCertificate('node3');
    const statuses = new Set<number>();
    // Unlike Miniflux, this client does not repeat an interrupted query.
    const read = async () =>
      statuses.add((await requestVia('node3', { host: HOST, path: '/notes', ca })).status);
    // A single stop may fall between two requests.
    const stopRepeatedly = async () => {
      for (const node of ['node2', 'node1']) {
        await cli('move', store.name, '--to', node, '--replica', 'node3');
        for (let count = 0; count < 2; count++) await cli('restart', store.name);
      }
    };
    expect([await failuresDuring(stopRepeatedly, read), [...statuses]]).toEqual([[], [200]]);
  });

  it('restores the link with the backup of a destroyed app', async () => {
    cleanup.defer(async () => {
      await must('node1', 'consul', 'kv', 'delete', 'covey/backup-store');
      for (const node of NODES) await must(node, 'rm', '-rf', BACKUPS);
    });
    // The slave uploads the backup, and only that node has the directory.
    await must('node3', 'mkdir', BACKUPS);
    const setStore = ['covey', 'backup', 'store', BACKUPS, '--between', '01:00-01:01', '--zone', 'UTC'];
    const { exitCode, stderr } = await runOn('node3', setStore, {
      input: 'RESTIC_PASSWORD=correct horse battery',
    });
    expect(exitCode, stderr).toBe(0);
    await must('node3', 'covey', 'backup', 'create', front.name);
    await destroy(front.http);
    await must('node3', 'covey', 'backup', 'restore', front.name, '--yes');
    await expectNotes();
  });
});

it("a tenant links their own apps, and not the operator's", async () => {
  const image = `${REGISTRY}/debian:trixie-slim`;
  cleanup.defer(() => stopRegistry('node1'));
  await startRegistry('node1');
  await push('node1', 'debian:trixie-slim', image);
  await cli('user', 'add', 'linker', '--role', 'tenant', '--repo', 'covey:*', '--domain', 'tfront.lab');
  cleanup.defer(async () => void (await cli('user', 'remove', 'linker')));
  const COVEY_TOKEN = (await cli('user', 'token', 'add', 'linker')).trim();
  const laptop = cleanup.adopt(await createLaptop(), (each) => each.remove());
  const asTenant = (app: string, ...args: string[]) => laptop.attempt(app, args, { COVEY_TOKEN });
  const up = async (app: string, web: object, ...flags: string[]) => {
    cleanup.defer(() => removeApp(app));
    const Dockerfile = `FROM ${image}\nCOPY server.pl release /srv/\nRUN mkdir /data\nCMD ["perl", "/srv/server.pl"]\n`;
    await laptop.write(
      app,
      { Dockerfile, 'compose.yaml': dump({ services: { web: { build: '.', ...web } } }) },
      NOTES_TEMPLATE,
    );
    const { exitCode, all } = await asTenant(
      app,
      'up',
      ...flags,
      '--master',
      'node1',
      '--no-replica',
      '--yes',
    );
    expect(exitCode, all).toBe(0);
  };
  await up('tstore', {});
  await up(
    'tfront',
    { environment: { STORE: 'web.tstore.internal:8000' }, ports: ['80:8000'] },
    '--domain',
    'tfront.lab',
  );

  const refusal = await asTenant('tfront', 'app', 'link', 'tfront', store.name, '8000');
  expect(refusal.all).toContain('There is no app');
  const { exitCode, all } = await asTenant('tfront', 'app', 'link', 'tfront', 'tstore', '8000');
  expect(exitCode, all).toBe(0);
  await fetchPage('node3', 'tfront.lab', '/notes');
  await postForm('tfront.lab', '/notes', 'own');
  expect(await fetchPage('node3', 'tfront.lab', '/notes')).toBe('text=own\n');
});
