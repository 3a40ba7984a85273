import type { Browser } from 'puppeteer-core';
import { afterAll, expect, test } from 'vitest';
import { removeToken, tokens } from '../../../src/handlers/access/tokens.ts';
import { launchChromium } from '../../support/chromium.ts';
import { kv } from '../../support/one-consul.ts';
import { SITE, startNode, useCompany } from './login-node.ts';
import { logger } from './support.ts';

useCompany();

let browser: Browser | undefined;
afterAll(() => browser?.close());

test('somebody signs in by his company, stays on the page that he wanted, and signs out', async () => {
  const node = await startNode(
    {},
    {
      Apps: async () => ({ apps: [] }),
      Nodes: async () => ({ nodes: [] }),
      Users: async () => ({ users: [] }),
      Tokens: tokens({ kv }),
      RemoveToken: removeToken({ kv, logger }),
    },
  );
  browser = await launchChromium(
    `--host-resolver-rules=MAP ${new URL(SITE).host}:443 127.0.0.1:${node.port}`,
  );
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const told: string[] = [];
  page.on('console', (message) => told.push(message.text()));
  await page.goto(`${SITE}/#/history`);
  const signIn = async () => {
    await page.locator('::-p-text(Sign in with localhost)').click();
    // The company knows him still when he comes again.
    if (!isKnown) {
      await page.locator('input[name=login]').fill('zoe');
      await page.locator('input[name=password]').fill('x');
      await page.locator('button[type=submit]').click();
      isKnown = true;
    }
    await page.locator('[title="Signed in as zoe"]').wait();
  };
  let isKnown = false;
  await signIn();
  expect(page.url()).toBe(`${SITE}/#/history`);
  await page.locator('::-p-text(Sign out)').click();
  await page.locator('::-p-text(Sign in with localhost)').wait();
  expect(await kv.list('covey/tokens/')).toEqual([]);
  // An admin sees who is signed in, and takes it back at once: here his own.
  await signIn();
  await page.locator('::-p-text(Users)').click();
  await page.locator('::-p-text(zoe, signed in as admin)').wait();
  await page.locator('::-p-text(Revoke)').click();
  await page.locator('::-p-text(is not valid)').wait();
  // Whoever is led here without having begun gets nothing.
  await page.goto(`${SITE}/signed-in?code=x&state=y`);
  await page.locator('::-p-text(No sign-in was started in this tab.)').wait();
  expect(page.url()).toBe(`${SITE}/signed-in`);
  expect(told.filter((text) => text.includes('Content Security Policy'))).toEqual([]);
}, 600_000);
