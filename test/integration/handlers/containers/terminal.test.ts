import { randomBytes } from 'node:crypto';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveUi } from '../../../../src/ui/server.ts';
import { createUiSession } from '../../../../src/ui/session.ts';
import { launchChromium } from '../../../support/chromium.ts';
import { fakeCluster, fakeUiSession } from '../../../support/fake-cluster.ts';
import { findAccessibilityViolations } from '../../ui/browser.ts';
import { app, cleanup, startContainer, useNodes } from './app-nodes.ts';
import { SLEEP_SCRIPT, startExecCluster } from './exec-nodes.ts';

useNodes();

let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
}, 600_000);
afterAll(() => browser?.close());

/** Serves the web UI as `covey ui` does, for an app with one running container. */
async function startUi() {
  const container = await startContainer('node2', 'web', SLEEP_SCRIPT, [
    '--volume',
    '/usr/bin/stty:/bin/stty:ro',
  ]);
  const { node1 } = await startExecCluster();
  const uiSession = createUiSession({ connection: async () => node1, discard: () => undefined });
  const cluster = fakeCluster();
  Object.assign(cluster.apps[0] ?? {}, { name: app, master: 'node2' });
  const details = cluster.responses.App?.({ app });
  const containers = [{ node: 'node2', name: container, service: 'web', state: 'running' }];
  cluster.responses.App = () => ({ ...details, containers });
  const { call } = fakeUiSession(cluster, async function* () {});
  const key = randomBytes(16).toString('hex');
  const directory = new URL('../../../../dist/web/', import.meta.url);
  const server = await serveUi({ session: { ...uiSession, call }, key, directory }, 0);
  cleanup.add(() => server.close());
  return { served: server, key };
}

test('the web terminal handles input, Ctrl-C and resizing, releases the focus on Shift-Tab, and can be reopened', async () => {
  const { served: server, key } = await startUi();
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const consoleMessages: string[] = [];
  page.on('console', (message) => consoleMessages.push(message.text()));
  await page.setViewport({ width: 1200, height: 800 });
  await page.evaluateOnNewDocument(`localStorage.setItem('covey-key', '${key}')`);
  await page.goto(`http://127.0.0.1:${server.port}/#/app/${app}/terminal/web`);
  /** Returns the visible text of the terminal. */
  const terminalText = () =>
    page.evaluate(
      "[...document.querySelectorAll('.xterm-rows > div')].map((row) => row.textContent).join('\\n')",
    );
  const expectText = (text: RegExp) => expect.poll(terminalText, { timeout: 60_000 }).toMatch(text);
  const press = async (modifier: 'Control' | 'Shift', key: 'c' | 'Tab') => {
    await page.keyboard.down(modifier);
    await page.keyboard.press(key);
    await page.keyboard.up(modifier);
  };

  await expectText(/[#$]/);
  await page.keyboard.type('printf "\\033[38;2;200;20;20mred\\033[0m %s\\n" $((40+2))\n');
  await expectText(/red 42/);
  const colours = "[...document.querySelectorAll('.xterm-rows span')].map((each) => each.style.color)";
  expect(await page.evaluate(colours)).toContain('rgb(200, 20, 20)');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.evaluate("document.documentElement.dataset.theme = 'dark'");
  await page.waitForFunction(
    "getComputedStyle(document.querySelector('.xterm-rows')).color === getComputedStyle(document.body).color",
  );
  // Ctrl-C discards input that the shell has not read yet, so wait for the output before and after
  // it.
  await page.keyboard.type('echo sleeps; sleep 600\n');
  await expectText(/^sleeps$/m);
  await press('Control', 'c');
  await expectText(/\^C\s*\n[#$]/);
  await page.keyboard.type('echo wide; stty size\n');
  await expectText(/^wide\n\d+ 1\d\d$/m);
  await page.setViewport({ width: 600, height: 800 });
  await page.keyboard.type('echo narrow; stty size\n');
  await expectText(/^narrow\n\d+ \d\d$/m);

  await press('Shift', 'Tab');
  expect(await page.evaluate('document.activeElement.textContent')).toBe('Reconnect');
  await page.keyboard.press('Tab');
  await page.keyboard.type('exit 3\n');
  await page.locator('::-p-text(The shell exited with status 3.)').wait();
  await page.locator('::-p-text(Reconnect)').click();
  await expectText(/[#$]/);
  // The terminal causes no violations of the web UI's Content Security Policy.
  expect(consoleMessages.filter((text) => text.includes('Content Security Policy'))).toEqual([]);
  await server.close();
  await page.locator('.primary::-p-text(Reconnect)').wait();
}, 300_000);
