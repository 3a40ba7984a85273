import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import {
  dropSnapshots,
  eventually,
  NODES,
  type NodeName,
  type PublishedApp,
  record,
} from '../../e2e/support.ts';
import { type PublishedPage, publishExample, RETIRED, remove, run } from './application.ts';
import { type Browser, browser } from './browser.ts';
import { mediawiki } from './mediawiki.ts';
import { wordpress } from './wordpress.ts';

describe.each([wordpress, mediawiki])('the example $name', ({ name, updated, setUp, logIn, write }) => {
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

  const deploy = (master: NodeName, ...options: string[]) =>
    run('deploy', app.http, 'master', '--master', master, ...options);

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
    await deploy('node1', '--slave', 'node2');
    await setUp(site, 'node3', app, 'node1');
    await logIn(site, 'node3');
    written.push(await write(site, 'node3', 'Written on node1'));
    await expectAll(site, written);
  });

  it('moves with its content, and its author stays logged in', { timeout: 1_200_000 }, async () => {
    await deploy('node2', '--slave', 'node1');
    expect(await record(app.name)).toMatchObject({ master: 'node2', slave: 'node1' });
    await expectAll(site, written);
    written.push(await write(site, 'node1', 'Written on node2'));
    await expectAll(site, written);
  });

  it('keeps its content when a second release runs update.sh', async () => {
    expect((await site.visit('node3', RETIRED)).status).not.toBe(410);
    await publishExample(name, 'master', HOST, 'second');
    const output = await deploy('node2', '--slave', 'node1', '--update', '--verbose');
    expect(output).toMatch(updated);
    expect((await site.visit('node3', RETIRED)).status).toBe(410);
    await expectAll(site, written);
  });

  it('rolls back to the first release and its data', async () => {
    await logIn(site, 'node3'); // A schema update may have ended the session.
    const late = await write(site, 'node1', 'Written on the second release');
    await expectAll(site, [...written, late]);
    await run('rollback', app.name, '--yes');
    expect((await site.visit('node3', RETIRED)).status).not.toBe(410);
    await expectAll(site, written);
    expect((await site.visit('node3', late.page)).status).toBe(404);
    await logIn(site, 'node3'); // The rollback restored the old sessions too.
    written.push(await write(site, 'node1', 'Written after the way back'));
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
    const later = await write(site, 'node3', 'Written after the copy');
    await expectAll(site, [...written, later]);
    expect((await client.visit('node3', later.page)).status).toBe(404);
  });
});
