// Runs the update.sh and post_migrate.sh of the examples. The tests of each example run in order.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { dropSnapshots, eventually, NODES, type PublishedApp } from '../../e2e/support.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import type { PublishedPage } from '../../real-apps/client.ts';
import { wordpress } from '../../real-apps/wordpress/client.ts';
import { type Application, publishExample, RETIRED, remove, run } from './application.ts';
import { mediawiki } from './mediawiki.ts';

const EXAMPLES: Application[] = [
  { ...wordpress, name: 'wordpress', updated: /The database schema is at version \d+\./ },
  mediawiki,
];

describe.each(EXAMPLES)('the example $name', ({ name, updated, setUp, logIn, write }) => {
  const HOST = `${name}.lab`;
  const STAGING_HOST = `${name}-staging.lab`;
  let app: PublishedApp;
  let staging: PublishedApp;
  let site: Browser;
  /** All pages that the site must serve. */
  const written: PublishedPage[] = [];

  beforeAll(async () => {
    staging = await publishExample(name, 'staging', STAGING_HOST);
    app = await publishExample(name, 'master', HOST);
    site = await browser(HOST);
    await remove(staging, 'staging');
    await remove(app, 'master');
  });
  afterAll(async () => {
    await remove(staging, 'staging');
    await remove(app, 'master');
    await dropSnapshots(staging);
    await dropSnapshots(app);
  });

  const deploy = (...options: string[]) => run('deploy', app.http, 'master', '--master', 'node1', ...options);

  /** Checks that each page and its picture are served through every node. */
  async function expectAll(client: Browser, pages: readonly PublishedPage[]): Promise<void> {
    for (const node of NODES)
      for (const { text, page, picture } of pages) {
        const { status, body } = await client.visit(node, page);
        expect([node, page, status]).toEqual([node, page, 200]);
        expect(body).toContain(text);
        expect(body).toContain(picture);
        const { headers } = await client.ask(node, picture);
        expect(headers['content-type']).toBe('image/png');
      }
  }

  it('is deployed and accepts content through its own interface', { timeout: 1_200_000 }, async () => {
    await deploy();
    await setUp(site, 'node3', app, 'node1');
    await logIn(site, 'node3');
    written.push(await write(site, 'node3', 'Written on node1'));
    await expectAll(site, written);
  });

  it('keeps its content when a second release runs update.sh', async () => {
    expect((await site.visit('node3', RETIRED)).status).not.toBe(410);
    await publishExample(name, 'master', HOST, 'second');
    const output = await deploy('--update', '--verbose');
    expect(output).toMatch(updated);
    expect((await site.visit('node3', RETIRED)).status).toBe(410);
    await expectAll(site, written);
  });

  it('migrates its data to a staging branch with another domain', { timeout: 1_200_000 }, async () => {
    await run('deploy', staging.http, 'staging', '--master', 'node1');
    await run('migrate', app.name, staging.name, '--yes');
    const client = await browser(STAGING_HOST);
    await eventually(
      () => client.visit('node3', '/'),
      ({ status }) => status < 400,
    );
    await expectAll(client, written);
    for (const { page } of written) expect((await client.ask('node2', page)).body).not.toContain(HOST);

    // The source keeps working, and its later writes do not reach the copy.
    await logIn(site, 'node3'); // A schema update may have ended the session.
    const later = await write(site, 'node3', 'Written after the copy');
    await expectAll(site, [...written, later]);
    expect((await client.visit('node3', later.page)).status).toBe(404);
  });
});
