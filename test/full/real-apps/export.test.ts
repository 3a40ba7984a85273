// Apps leave the cluster for a host that has only Docker, and one of them comes back. The tests run in order.

import { dump, load } from 'js-yaml';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { requestSite } from '../../../lab/http-client.ts';
import { type PlainHost, startPlainHost } from '../../../lab/plain-host.ts';
import { pipe } from '../../../lab/run.ts';
import { images, names } from '../../../lab/settings.ts';
import { push, REGISTRY, startRegistry, stopRegistry } from '../../e2e/registry.ts';
import { covey, eventually, must, record, requestVia, rootCertificate, runOn } from '../../e2e/support.ts';
import { fetchPage, postForm, removeApp } from '../../e2e/up/laptop.ts';
import { NOTES_DOCKERFILE, NOTES_TEMPLATE, notesCompose } from '../../e2e/up/notes-project.ts';
import { bodyOf, browser } from '../../real-apps/browser.ts';
import { type AppClient, GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { MINIFLUX_HOST, minifluxClient } from '../../real-apps/miniflux/client.ts';
import { WORDPRESS_HOST, wordpress } from '../../real-apps/wordpress/client.ts';
import { ON_NODES, useProject } from '../up/use-project.ts';

const NOTES_HOST = 'notes.export.lab';
const BASE = `${REGISTRY}/debian:1`;
const AWKWARD = `it's "$HOME" \${X} # 1`;
const signal = AbortSignal.timeout(30 * 60_000);

let host: PlainHost;
afterAll(async () => {
  await host?.remove();
  await stopRegistry('node1');
  for (const app of ['notes', 'returned']) await removeApp(app);
  await covey('node1', 'user', 'remove', 'exporter');
});
const press = useDeployment('wordpress', 'press');
const pg = useProject('pg');
const reader = useDeployment('miniflux', 'reader');

beforeAll(async () => {
  for (const app of ['notes', 'returned']) await removeApp(app);
  host = await startPlainHost({ directory: press.laptop.pathOf('') });
  // A tenant's base images must come from a registry.
  await startRegistry('node1');
  await push('node1', images.trixie, BASE);
  await host.loadImages(images.caddy);
  await host.exec(['docker', 'tag', images.caddy, 'caddy:2']);
});

const exportTo = (app: string, flags: string[] = [], env: Record<string, string> = {}) =>
  press.laptop.attempt('', ['app', 'export', app, `${host.rootDestination}:/srv/${app}`, ...flags], {
    PATH: `${host.programs}:${process.env.PATH}`,
    ...env,
  });

async function mustExport(...args: Parameters<typeof exportTo>): Promise<string> {
  const { exitCode, all } = await exportTo(...args);
  expect(exitCode, all).toBe(0);
  return all;
}

/** The lab has no public certificate authority. */
const compose = (app: string, ...args: string[]) =>
  host.exec(['sh', '-c', 'cd "$0" && CADDY_OPTIONS=local_certs docker compose "$@"', `/srv/${app}`, ...args]);

async function visitExport(app: string, site: string, path: string) {
  await compose(app, 'up', '--detach');
  const root = '/data/caddy/pki/authorities/local/root.crt';
  const ca = await eventually(() => compose(app, 'exec', '-T', 'export-proxy', 'cat', root), Boolean);
  const visitor = await browser(site, (_node, request) => requestSite({ ...request, via: host.address, ca }));
  await eventually(
    () => visitor.ask(GATEWAY, path),
    ({ status }) => status === 200,
    120_000,
  );
  return visitor;
}

it('WordPress starts with one command, and accepts a login and an upload', async () => {
  await press.covey('up', '--domain', WORDPRESS_HOST, ...FIRST_PLACEMENT);
  const live = await browser(WORDPRESS_HOST);
  await eventually(() => live.ask(GATEWAY, '/wp-admin/install.php'), Boolean);
  await wordpress.setUp(live, GATEWAY);
  await wordpress.logIn(live, GATEWAY);
  await mustExport('press');
  const before = await wordpress.write(live, GATEWAY, 'Between the exports');
  const { exported } = JSON.parse(await mustExport('press', ['--json']));
  expect(exported.sentBytes).toBeLessThan(10_000_000);
  expect(await press.covey('snapshot', 'list', 'press')).not.toContain('manual');

  const site = await visitExport('press', WORDPRESS_HOST, before.page);
  expect(bodyOf(await site.ask(GATEWAY, before.picture))).toContain('PNG');
  await wordpress.logIn(site, GATEWAY);
  const after = await wordpress.write(site, GATEWAY, 'After the handover');
  expect(bodyOf(await site.ask(GATEWAY, after.picture))).toContain('PNG');
});

it('does not overwrite an export that is running or has run', async () => {
  expect((await exportTo('press')).stderr).toContain('Containers use the data');
  await compose('press', 'down');
  expect((await exportTo('press')).stderr).toContain('has changed since the last export');
  await mustExport('press', ['--overwrite']);
  await host.exec(['grep', '-rq', 'Between the exports', '/srv/press/covey-export/volumes']);
  await expect(
    host.exec(['grep', '-rq', 'After the handover', '/srv/press/covey-export/volumes']),
  ).rejects.toThrow();
  await removeApp('press');
});

it('Miniflux starts with its linked database', async () => {
  const { services, volumes } = load(await reader.readProjectFile('compose.yaml'));
  const { depends_on: _, ...miniflux } = services.miniflux;
  miniflux.environment.DATABASE_URL = miniflux.environment.DATABASE_URL.replace('@db/', '@db.pg.internal/');
  const project = { services: { miniflux }, 'x-covey': { links: ['pg:5432'], domains: [MINIFLUX_HOST] } };
  await reader.laptop.write('reader', { 'compose.yaml': dump(project) });
  await pg.write({
    'compose.yaml': dump({ services: { db: services.db }, volumes }),
    '.env': await reader.readProjectFile('.env'),
  });
  await pg.covey('up', ...ON_NODES);
  await reader.covey('up', '--master', 'node2', '--replica', 'node1', '--yes');
  const live = await browser(MINIFLUX_HOST);
  await eventually(() => live.ask(GATEWAY, '/'), Boolean);
  await (await minifluxClient(live)).write('note-1', signal);

  expect(await mustExport('reader')).toContain('Exported reader and pg');
  const client: AppClient = await minifluxClient(await visitExport('reader', MINIFLUX_HOST, '/'));
  await client.write('note-2', signal);
  expect(await client.read(signal)).toEqual(['note-1', 'note-2']);
  await compose('reader', 'down');
});

it('a tenant exports their own app, whose private site stays private, and `covey up` brings it back', async () => {
  const limits = ['--repo', 'covey:*', '--domain', '*.export.lab'];
  await must('node1', 'covey', 'user', 'add', 'exporter', '--role', 'tenant', ...limits);
  const token = (await must('node1', 'covey', 'user', 'token', 'add', 'exporter')).trim();
  const asTenant = { COVEY_TOKEN: token };
  const project = notesCompose('[]')
    .replace('    container_name: notes\n', '    expose: [8000]\n    secrets: [key]\n')
    .concat('secrets:\n  key: { external: true }\n');
  await press.laptop.write(
    'notes',
    {
      'compose.yaml': project,
      Dockerfile: NOTES_DOCKERFILE.replace(images.trixie, BASE),
      '.env': 'PASSWORD=sesame\n',
    },
    NOTES_TEMPLATE,
  );
  await press.laptop.paste(`cd notes && printf hush | COVEY_TOKEN=${token} covey secret set notes key`);
  const up = ['up', '--domain', `${NOTES_HOST}=web:8000`, '--env', `web:ROUND=${AWKWARD}`, ...ON_NODES];
  const deployed = await press.laptop.attempt('notes', up, asTenant);
  expect(deployed.exitCode, deployed.all).toBe(0);
  await fetchPage(GATEWAY, NOTES_HOST, '/release');
  await postForm(NOTES_HOST, '/notes', 'first');
  await press.covey(
    'exec',
    'notes',
    '--',
    'sh',
    '-c',
    'echo kept | tee /uploads/a /scratch/a /state/a && chown 33:44 /uploads/a',
  );
  await press.covey('domain', 'protect', 'notes', '--from', '192.0.2.7');

  expect((await exportTo('reader', [], asTenant)).stderr).toContain('There is no app reader');
  expect(await mustExport('notes', [], asTenant)).toContain('served only at http://127.0.0.1:18080');
  await compose('notes', 'up', '--detach');
  const check = [
    'sh',
    '-c',
    'cat /uploads/a /scratch/a /state/a /data/notes* /run/secrets/key; stat -c %u:%g /uploads/a; echo "$ROUND $DATABASE_URL"',
  ];
  const expected = `kept\nkept\nkept\ntext=first\nhush33:44\n${AWKWARD} postgres://notes:sesame@db/notes`;
  expect(await compose('notes', 'exec', '-T', 'web', ...check)).toContain(expected);
  expect(await host.exec(['docker', 'ps', '--format', '{{.Ports}}'])).not.toContain('0.0.0.0');
  await compose('notes', 'down');
  expect(await press.covey('app', 'history', 'notes', '--by', 'exporter')).toMatch(
    /notes +export .*exporter/,
  );

  await removeApp('notes');
  const [source, node] = [`${names.network}-old-host`, names.machine('node3')];
  await must('node3', 'sh', '-c', 'rm -rf /srv/returned && mkdir -p /srv/returned');
  await pipe(
    ['docker', 'exec', source, 'tar', '-cC', '/srv/notes', '.'],
    ['docker', 'exec', '-i', node, 'tar', '--numeric-owner', '-xC', '/srv/returned'],
  );
  const returned = await runOn('node3', [
    'sh',
    '-c',
    'cd /srv/returned && covey up --name returned --master node1 --yes',
  ]);
  expect(returned.exitCode, returned.stdout + returned.stderr).toBe(0);
  expect(await press.covey('exec', 'returned', '--', ...check)).toContain(expected);
  const ca = await rootCertificate(GATEWAY);
  await eventually(
    () => requestVia(GATEWAY, { host: NOTES_HOST, ca }),
    ({ status }) => status === 403,
  );
});

it('`covey up` brings back more data than an upload may have', async () => {
  await removeApp('returned');
  const fill =
    'cd /srv/returned/covey-export/volumes/uploads && truncate -s 600M large && echo end >> large && cksum < large';
  const sum = await must('node3', 'sh', '-c', fill);
  const returned = await runOn('node3', [
    'sh',
    '-c',
    'cd /srv/returned && covey up --name returned --master node1 --yes',
  ]);
  expect(returned.exitCode, returned.stdout + returned.stderr).toBe(0);
  const script = 'cksum < /uploads/large; stat -c %u:%g /uploads/a; cat /data/notes /state/a';
  expect(await press.covey('exec', 'returned', '--', 'sh', '-c', script)).toBe(
    `${sum.trim()}\n33:44\ntext=first\nkept`,
  );
  expect(await record('returned')).toMatchObject({
    settings: { whole_mounts: true },
    protection: [{ from: ['192.0.2.7'] }],
  });
});
