// The tests run in order, on one app.

import { afterAll, beforeAll, expect, it } from 'vitest';
import { fetchPage, type Laptop, removeApp, suggestionIn } from '../../e2e/up/laptop.ts';
import { createLaptopWith } from '../../real-apps/laptop.ts';
import { failuresDuring } from '../../real-apps/traffic.ts';
import type { PublishedPage } from '../examples/application.ts';
import { browser } from '../examples/browser.ts';
import { wordpress } from '../examples/wordpress.ts';

const APP = 'press';
const HOST = 'press.apps.lab';
const UP = ['up', '--domain', HOST, '--master', 'node1', '--slave', 'node2', '--yes'];
let laptop: Laptop;
let post: PublishedPage;

const covey = (...args: string[]) => laptop.covey(APP, ...args);
const query = (sql: string) =>
  covey('exec', APP, 'db', '--', 'mariadb', '--skip-column-names', '-e', sql, 'wordpress');

beforeAll(async () => {
  laptop = await createLaptopWith('wordpress', APP);
});
afterAll(async () => {
  await removeApp(APP);
  await laptop.remove();
});

it('reports that the volume which only the image declares is replicated', async () => {
  expect(await covey(...UP)).toContain(
    'wordpress:/var/www/html is stored in a volume that is replicated to node2.',
  );
});

it('finds a new post with `covey exec APP db`', async () => {
  await fetchPage('node3', HOST, '/wp-admin/install.php');
  const site = await browser(HOST);
  await wordpress.setUp(site, 'node3');
  await wordpress.logIn(site, 'node3');
  post = await wordpress.write(site, 'node3', 'Before the destroy');
  expect(await query('SELECT post_title FROM wp_posts')).toContain(post.text);
});

it.each([
  ['a restart', ['restart', APP]],
  ['a move', ['move', APP, '--to', 'node2', '--slave', 'node1']],
])('fails no request in %s, although no service has a health check', async (_, args) => {
  const site = await browser(HOST);
  const visit = async () => expect((await site.ask('node3', post.page)).body).toContain(post.text);
  expect(await failuresDuring(() => covey(...args), visit)).toEqual([]);
});

it('starts empty after a destroy, and restores the post and its upload with the suggested command', async () => {
  await covey('destroy', APP, '--yes');
  const output = await covey(...UP);
  expect(await query('SHOW TABLES')).toBe('');
  await laptop.paste(`${suggestionIn(output, 'restore')} --yes`);
  expect(await fetchPage('node3', HOST, post.page)).toContain(post.text);
  expect(await fetchPage('node3', HOST, post.picture)).toContain('PNG');
});

it("deletes the destroyed app's safety snapshots with `covey snapshot delete`", async () => {
  expect(await covey('snapshots', APP)).toContain('@+removed');
  await covey('snapshot', 'delete', APP, '--all', '--yes', '--wait');
  expect(await covey('snapshots', APP)).not.toContain('@+removed');
  expect(await fetchPage('node3', HOST, post.page)).toContain(post.text);
});
