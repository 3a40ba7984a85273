import { randomBytes } from 'node:crypto';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { serveUi } from '../../../../src/ui/server.ts';
import { createUiSession, type UiSession } from '../../../../src/ui/session.ts';
import { launchChromium } from '../../../support/chromium.ts';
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
  const responses: Record<string, object> = {
    WhoAmI: { name: 'alice', role: 'admin' },
    Apps: { apps: [] },
    Nodes: { nodes: [{ name: 'node2', state: 'alive' }] },
    Status: { nodes: [], notices: [] },
    Snapshots: { snapshots: [] },
    History: { operations: [] },
    App: {
      app: {
        name: app,
        master: 'node2',
        slave: '',
        urls: [],
        branch: 'master',
        deployDate: '',
        repo: 'r',
        owner: '',
      },
      problems: [],
      volumes: [],
      releases: [],
      lock: null,
      containers: [
        { node: 'node2', name: container, service: 'web', state: 'running', health: '', restarts: 0 },
      ],
    },
  };
  const ask: UiSession['call'] = async function* (method) {
    if (responses[method]) yield responses[method];
  };
  const key = randomBytes(16).toString('hex');
  const directory = new URL('../../../../dist/web/', import.meta.url);
  const server = await serveUi({ session: { ...uiSession, call: ask }, key, directory }, 0);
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
  await page.goto(`http://127.0.0.1:${server.port}/#/app/${app}`);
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

  await page.locator('::-p-aria([name="Terminal in web"][role="button"])').click();
  await expectText(/[#$]/);
  await page.keyboard.type('printf "\\033[38;2;200;20;20mred\\033[0m %s\\n" $((40+2))\n');
  await expectText(/red 42/);
  const colours = "[...document.querySelectorAll('.xterm-rows span')].map((each) => each.style.color)";
  expect(await page.evaluate(colours)).toContain('rgb(200, 20, 20)');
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
  expect(await page.evaluate('document.activeElement.textContent')).toBe('Close');
  await page.keyboard.press('Tab');
  await page.keyboard.type('exit 3\n');
  await page.locator('::-p-text(The shell exited with status 3.)').wait();
  await page.locator('::-p-text(Open again)').click();
  await expectText(/[#$]/);
  // The terminal causes no violations of the web UI's Content Security Policy.
  expect(consoleMessages.filter((text) => text.includes('Content Security Policy'))).toEqual([]);
  await server.close();
  await page.locator('::-p-text(Open again)').wait();
}, 300_000);
