// Previews of a directory and kept rehearsals. The tests run in order, on one WordPress site.
import { afterAll, beforeAll, expect, it } from 'vitest';
import * as lab from '../../../lab/lab.ts';
import { identify, namedAppSource } from '../../../src/app/identity.ts';
import {
  covey as coveyOn,
  destroy,
  eventually,
  must,
  record,
  requestVia,
  rootCertificate,
} from '../../e2e/support.ts';
import { fetchPage } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { WORDPRESS_HOST, wordpress } from '../../real-apps/wordpress/client.ts';

const APP = 'press';
const VIEWER = 'preview-viewer';
const POST = 'Written before the preview';
const POSTS = '/?rest_route=/wp/v2/posts';
const VERSION = '/static/version.txt';
const { repo } = namedAppSource(APP);
const preview = { ...identify(repo, 'preview'), host: `preview.${WORDPRESS_HOST}` };

const kept = { ...identify(repo, 'covey-rehearsal'), host: `rehearsal.${WORDPRESS_HOST}` };

const press = useDeployment('wordpress', APP);
const { covey } = press;
let token = '';

const writeVersion = (text: string) => press.laptop.write(APP, { 'static/version.txt': text });

/** Returns the response of a preview, once its host has a certificate. */
async function request(host: string, path: string, password = token) {
  const ca = await rootCertificate(GATEWAY);
  const headers = password ? { authorization: `Basic ${btoa(`covey-login:${password}`)}` } : {};
  const send = () => requestVia(GATEWAY, { host, path, ca, headers });
  return await eventually(send, () => true, 30_000);
}

const leftoversOf = ({ project }: { project: string }) =>
  must('node2', 'find', '/var/lib/buttervolume', '-maxdepth', '2', '-name', `${project}_*`);

async function removePreviews(): Promise<void> {
  for (const { branch } of [preview, kept]) await destroy(repo, branch);
  await coveyOn('node1', 'user', 'remove', VIEWER);
}

beforeAll(async () => {
  await removePreviews();
  const password = ['--env', 'COVEY_PREVIEW_DB_PASSWORD=database-sesame-0815'];
  await covey('up', '--domain', WORDPRESS_HOST, ...password, ...FIRST_PLACEMENT);
  await fetchPage(GATEWAY, WORDPRESS_HOST, '/wp-admin/install.php');
  const site = await browser(WORDPRESS_HOST);
  await wordpress.setUp(site, GATEWAY);
  await wordpress.logIn(site, GATEWAY);
  await wordpress.write(site, GATEWAY, POST);
  // The image changes the owner of its files at the first start, which a read-only mount would prevent.
  const compose = await press.readProjectFile('compose.yaml');
  const mount = '    volumes:\n      - ./static:/var/www/html/static:ro\n    ports:';
  await press.laptop.write(APP, { 'compose.yaml': compose.replace('    ports:', mount) });
  await writeVersion('live');
  await covey('up', '--yes');
  await covey('user', 'add', VIEWER, '--role', 'viewer');
  token = (await must('node1', 'covey', 'user', 'token', 'add', VIEWER)).trim();
}, 300_000);
afterAll(removePreviews);

it('leaves no copy of the data behind if the preview of a directory fails to start', async () => {
  const revert = await press.editService('wordpress', { command: 'false' });
  const { exitCode, all } = await press.laptop.attempt(APP, ['app', 'preview', APP, '.']);
  await revert();
  expect(exitCode, all).not.toBe(0);
  expect(all).toContain('wordpress');
  expect(await leftoversOf(preview)).toBe('');
});

it("runs a directory's files privately on a copy of the data, and does not change the app", async () => {
  const before = [await record(APP), await press.containers()];
  await writeVersion('first draft');
  const output = await covey('app', 'preview', APP, '.');
  expect(output).toContain(`https://${preview.host}`);
  expect(output).toContain('A preview does not get these variables of press: ADMIN_PASSWORD, SECRET_KEY.');
  expect((await request(preview.host, VERSION, '')).status).toBe(401);
  expect((await request(preview.host, VERSION)).body).toBe('first draft');
  expect((await request(preview.host, POSTS)).body).toContain(POST);
  expect(await fetchPage(GATEWAY, WORDPRESS_HOST, VERSION)).toBe('live');
  expect([await record(APP), await press.containers()]).toEqual(before);
});

it('updates the preview of a directory, which keeps its own data', async () => {
  const sql = "UPDATE wp_posts SET post_title = 'Edited in the preview'";
  await covey('exec', 'press_preview', 'db', '--', 'mariadb', '-e', sql, 'wordpress');
  await writeVersion('second draft');
  await covey('app', 'preview', APP, '.');
  expect((await request(preview.host, VERSION)).body).toBe('second draft');
  expect((await request(preview.host, POSTS)).body).toContain('Edited in the preview');
  expect(await fetchPage(GATEWAY, WORDPRESS_HOST, POSTS)).not.toContain('Edited in the preview');
});

/** Returns whether WordPress in an app can connect to the peer of a lab node. */
async function reachesNode(app: string): Promise<boolean> {
  const script = `echo @fsockopen("${await lab.address(GATEWAY)}", 7700, $code, $text, 3) ? "open" : "closed";`;
  return (await covey('exec', app, 'wordpress', '--', 'php', '-r', script)) === 'open';
}

it('keeps a rehearsal as a private preview with the real variables and without a network', async () => {
  await destroy(repo, preview.branch);
  await covey('env', 'remove', APP, 'COVEY_PREVIEW_DB_PASSWORD');
  await writeVersion('rehearsed');
  const output = await covey('up', '--rehearse', '--keep');
  expect(output).toContain(`https://${kept.host}`);
  expect((await request(kept.host, VERSION, '')).status).toBe(401);
  expect((await request(kept.host, VERSION)).body).toBe('rehearsed');
  expect((await request(kept.host, POSTS)).body).toContain(POST);
  expect(await fetchPage(GATEWAY, WORDPRESS_HOST, VERSION)).toBe('live');
  expect([await reachesNode(APP), await reachesNode(kept.name)]).toEqual([true, false]);
});

it('leaves a kept rehearsal private and offline after a move', async () => {
  await covey('move', kept.name, '--to', 'node1', '--yes');
  expect((await request(kept.host, VERSION, '')).status).toBe(401);
  expect((await request(kept.host, POSTS)).body).toContain(POST);
  expect(await reachesNode(kept.name)).toBe(false);
});
