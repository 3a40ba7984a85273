// The tests run in order, on one app. test/e2e/up/wordpress.test.ts has the life cycle.
import { expect, it } from 'vitest';
import { fetchPage, suggestionIn } from '../../e2e/up/laptop.ts';
import { browser } from '../../real-apps/browser.ts';
import { GATEWAY, type PublishedPage } from '../../real-apps/client.ts';
import { FIRST_PLACEMENT, useDeployment } from '../../real-apps/deployment.ts';
import { WORDPRESS_HOST, wordpress } from '../../real-apps/wordpress/client.ts';

const APP = 'press';
const press = useDeployment('wordpress', APP);
const { covey } = press;
let post: PublishedPage;

const up = () => covey('up', '--domain', WORDPRESS_HOST, ...FIRST_PLACEMENT);
const fetchPath = (path: string) => fetchPage(GATEWAY, WORDPRESS_HOST, path);
const query = (sql: string) =>
  covey('exec', APP, 'db', '--', 'mariadb', '--skip-column-names', '-e', sql, 'wordpress');

it('finds a new post with `covey exec APP db`', async () => {
  await up();
  await fetchPath('/wp-admin/install.php');
  const site = await browser(WORDPRESS_HOST);
  await wordpress.setUp(site, GATEWAY);
  await wordpress.logIn(site, GATEWAY);
  post = await wordpress.write(site, GATEWAY, 'Before the destroy');
  expect(await query('SELECT post_title FROM wp_posts')).toContain(post.text);
});

it('starts empty after a destroy, and restores the post and its upload with the suggested command', async () => {
  await covey('destroy', APP, '--yes');
  const output = await up();
  await fetchPath('/wp-admin/install.php');
  expect(await query('SHOW TABLES')).toBe('');
  await press.laptop.paste(`${suggestionIn(output, 'restore')} --yes`);
  expect(await fetchPath(post.page)).toContain(post.text);
  expect(await fetchPath(post.picture)).toContain('PNG');
});

it("deletes the destroyed app's safety snapshots with `covey snapshot remove`", async () => {
  expect(await covey('snapshots', APP)).toContain('@+removed');
  await covey('snapshot', 'remove', APP, '--all', '--yes', '--wait');
  expect(await covey('snapshots', APP)).not.toContain('@+removed');
  expect(await fetchPath(post.page)).toContain(post.text);
});
