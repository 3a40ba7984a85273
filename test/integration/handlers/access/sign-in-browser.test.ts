import type { Browser } from 'puppeteer-core';
import { afterAll, expect, test } from 'vitest';
import { removeTokenHandler, tokensHandler } from '../../../../src/handlers/access/tokens.ts';
import { launchChromium } from '../../../support/chromium.ts';
import { kv } from '../../../support/consul-fixture.ts';
import { logger } from '../../peer/support.ts';
import { findAccessibilityViolations } from '../../ui/browser.ts';
import { SITE, startNode, useIdentityProvider } from './login-node.ts';

useIdentityProvider();

let browser: Browser | undefined;
afterAll(() => browser?.close());

test('a user signs in through the identity provider, returns to the requested page, and signs out', async () => {
  const node = await startNode(
    {},
    {
      Apps: async () => ({ apps: [] }),
      Nodes: async () => ({ nodes: [] }),
      Status: async () => ({}),
      History: async () => ({}),
      Users: async () => ({ users: [] }),
      Tokens: tokensHandler({ kv }),
      RemoveToken: removeTokenHandler({ kv, logger }),
    },
  );
  browser = await launchChromium(
    `--host-resolver-rules=MAP ${new URL(SITE).host}:443 127.0.0.1:${node.port}`,
  );
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  await page.setViewport({ width: 1200, height: 900 });
  const consoleMessages: string[] = [];
  page.on('console', (message) => consoleMessages.push(message.text()));
  await page.goto(`${SITE}/#/activity`);
  const signIn = async () => {
    await page.locator('::-p-text(Sign in with localhost)').click();
    // The provider still has a session at the second sign-in and shows no form.
    if (!hasProviderSession) {
      await page.locator('input[name=login]').fill('zoe');
      await page.locator('input[name=password]').fill('x');
      await page.locator('button[type=submit]').click();
      hasProviderSession = true;
    }
    await page.locator('.account ::-p-text(zoe)').wait();
  };
  let hasProviderSession = false;
  await signIn();
  expect(page.url()).toBe(`${SITE}/#/activity`);
  await page.locator('::-p-aria(Sign out)').click();
  await page.locator('::-p-text(Sign in with localhost)').wait();
  expect(await kv.list('covey/tokens/')).toEqual([]);
  // An admin sees the sessions and can revoke one immediately, in this case their own.
  await signIn();
  await page.locator('a[href="#/access"]').click();
  await page.locator('a[href="#/access/tokens"]').click();
  await page.locator('::-p-text(signed in as admin)').wait();
  await page.locator('::-p-text(Revoke)').click();
  await page.locator('::-p-text(you will be signed out)').wait();
  await page.locator('dialog button[type=submit]').click();
  await page.locator('::-p-text(is not valid)').wait();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  // A callback without a sign-in started in this tab is rejected.
  await page.goto(`${SITE}/signed-in?code=x&state=y`);
  await page.locator('::-p-text(No sign-in was started in this tab.)').wait();
  expect(page.url()).toBe(`${SITE}/signed-in`);
  expect(consoleMessages.filter((text) => text.includes('Content Security Policy'))).toEqual([]);
}, 600_000);

test('a site user sees only their sites', async () => {
  const node = await startNode({ COVEY_LOGIN_ROLES: '{"interns": ["wiki.example.com", "*.home.example"]}' });
  await browser?.close();
  browser = await launchChromium(
    `--host-resolver-rules=MAP ${new URL(SITE).host}:443 127.0.0.1:${node.port}`,
  );
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const calls = new Set<string>();
  page.on('request', (request) => calls.add(/\/api\/(?!sign-in)(.*)/.exec(request.url())?.[1] ?? 'WhoAmI'));
  await page.goto(`${SITE}/#/nodes`);
  await page.locator('::-p-text(Sign in with localhost)').click();
  await page.locator('input[name=login]').fill('ben');
  await page.locator('input[name=password]').fill('x');
  await page.locator('button[type=submit]').click();
  await page.locator('::-p-text(*.home.example)').wait();
  expect(await page.$$eval('a', (links) => links.map(({ href }) => href))).toEqual([
    'https://wiki.example.com/',
  ]);
  expect([...calls]).toEqual(['WhoAmI']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.locator('::-p-text(Sign out)').click();
  await page.locator('::-p-text(Sign in with localhost)').wait();
}, 600_000);
