// Runs the update.sh and post_migrate.sh of the examples. The tests of each example run in order.
import { existsSync } from 'node:fs';
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { dropSnapshots, eventually, type PublishedApp } from '../../e2e/support.ts';
import { type Browser, browser } from '../../real-apps/browser.ts';
import type { PublishedPage } from '../../real-apps/client.ts';
import { wordpress } from '../../real-apps/wordpress/client.ts';
import { type Application, publishExample, RETIRED, remove, run } from './application.ts';
import { mediawiki } from './mediawiki.ts';

const EXAMPLES: Application[] = [
  { ...wordpress, name: 'wordpress', updated: /The database schema is at version \d+\./ },
  mediawiki,
];

const FIRST_BUILD_TIMEOUT_MS = 1_200_000;

/** Checks that a page and its picture are served. */
async function expectServed(site: Browser, { text, page, picture }: PublishedPage): Promise<void> {
  const { status, body } = await site.visit('node3', page);
  expect(status).toBe(200);
  expect(body).toContain(text);
  expect(body).toContain(picture);
  expect((await site.ask('node3', picture)).headers['content-type']).toBe('image/png');
}

async function removeWithSnapshots(app: PublishedApp, branch: string): Promise<void> {
  await remove(app, branch);
  await dropSnapshots(app);
}

describe.each(EXAMPLES)('the example $name', ({ name, updated, setUp, logIn, write }) => {
  const HOST = `${name}.lab`;
  const STAGING_HOST = `${name}-staging.lab`;
  let app: PublishedApp;
  let site: Browser;
  let written: PublishedPage;

  beforeAll(async () => {
    app = await publishExample(name, 'master', HOST);
    site = await browser(HOST);
    await remove(app, 'master');
  });
  afterAll(() => removeWithSnapshots(app, 'master'));

  const deploy = (branch: string, ...options: string[]) =>
    run('app', 'deploy', app.http, branch, '--master', 'node1', '--wait', ...options);

  it('is deployed and accepts content through its own interface', {
    timeout: FIRST_BUILD_TIMEOUT_MS,
  }, async () => {
    await deploy('master');
    await setUp(site, 'node3', app, 'node1');
    await logIn(site, 'node3');
    written = await write(site, 'node3', 'Written on node1');
    await expectServed(site, written);
  });

  it('keeps its content when a second release runs update.sh', async () => {
    expect((await site.visit('node3', RETIRED)).status).not.toBe(410);
    await publishExample(name, 'master', HOST, 'second');
    expect(await deploy('master', '--update', '--verbose')).toMatch(updated);
    expect((await site.visit('node3', RETIRED)).status).toBe(410);
    await expectServed(site, written);
  });

  if (!existsSync(`examples/${name}/post_migrate.sh`)) return;

  it('gets the domain of a staging branch from post_migrate.sh', {
    timeout: FIRST_BUILD_TIMEOUT_MS,
  }, async () => {
    const staging = await publishExample(name, 'staging', STAGING_HOST);
    onTestFinished(() => removeWithSnapshots(staging, 'staging'), 180_000);
    await deploy('staging');
    await run('app', 'migrate', app.name, staging.name, '--yes');
    const copy = await browser(STAGING_HOST);
    await eventually(
      () => copy.visit('node3', '/'),
      ({ status }) => status < 400,
    );
    await expectServed(copy, written);
    expect((await copy.ask('node3', written.page)).body).not.toContain(HOST);
    await expectServed(site, written);
  });
});
