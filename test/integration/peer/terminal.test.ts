import { randomBytes } from 'node:crypto';
import type { Browser } from 'puppeteer-core';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createDesk, type Desk } from '../../../src/ui/desk.ts';
import { serveUi } from '../../../src/ui/server.ts';
import { launchChromium } from '../../support/chromium.ts';
import { app, cleanup, startContainer, useNodes } from './app-nodes.ts';
import { cluster, SLEEPER } from './exec-nodes.ts';

useNodes();

let browser: Browser;
beforeAll(async () => {
  browser = await launchChromium();
}, 600_000);
afterAll(() => browser?.close());

/** The page of an app with a container, as `covey ui` has it. */
async function opened() {
  const container = await startContainer('node2', 'web', SLEEPER, ['--volume', '/usr/bin/stty:/bin/stty:ro']);
  const { node1 } = await cluster();
  const desk = createDesk({ connection: async () => node1, leave: () => undefined });
  const told: Record<string, object> = {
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
  const ask: Desk['ask'] = async function* (method) {
    if (told[method]) yield told[method];
  };
  const key = randomBytes(16).toString('hex');
  const folder = new URL('../../../dist/web/', import.meta.url);
  const served = await serveUi({ desk: { ...desk, ask }, key, folder }, 0);
  cleanup.add(() => served.close());
  return { served, key };
}

test('a shell in a container takes keys and Ctrl-C, has the size of its window, and lets go', async () => {
  const { served, key } = await opened();
  const page = await browser.newPage();
  page.setDefaultTimeout(60_000);
  const complaints: string[] = [];
  page.on('console', (message) => complaints.push(message.text()));
  await page.setViewport({ width: 1200, height: 800 });
  await page.evaluateOnNewDocument(`localStorage.setItem('covey-key', '${key}')`);
  await page.goto(`http://127.0.0.1:${served.port}/#/app/${app}`);
  /** What a reader sees of it. */
  const shown = () =>
    page.evaluate(
      "[...document.querySelectorAll('.xterm-rows > div')].map((row) => row.textContent).join('\\n')",
    );
  const shows = (text: RegExp) => expect.poll(shown, { timeout: 60_000 }).toMatch(text);
  const press = async (held: 'Control' | 'Shift', key: 'c' | 'Tab') => {
    await page.keyboard.down(held);
    await page.keyboard.press(key);
    await page.keyboard.up(held);
  };

  await page.locator('::-p-aria([name="Terminal in web"][role="button"])').click();
  await shows(/[#$]/);
  await page.keyboard.type('printf "\\033[38;2;200;20;20mred\\033[0m %s\\n" $((40+2))\n');
  await shows(/red 42/);
  const colours = "[...document.querySelectorAll('.xterm-rows span')].map((each) => each.style.color)";
  expect(await page.evaluate(colours)).toContain('rgb(200, 20, 20)');
  // Ctrl-C drops what the shell has not read yet, before and after it.
  await page.keyboard.type('echo sleeps; sleep 600\n');
  await shows(/^sleeps$/m);
  await press('Control', 'c');
  await shows(/\^C\s*\n[#$]/);
  await page.keyboard.type('echo wide; stty size\n');
  await shows(/^wide\n\d+ 1\d\d$/m);
  await page.setViewport({ width: 600, height: 800 });
  await page.keyboard.type('echo narrow; stty size\n');
  await shows(/^narrow\n\d+ \d\d$/m);

  await press('Shift', 'Tab');
  expect(await page.evaluate('document.activeElement.textContent')).toBe('Close');
  await page.keyboard.press('Tab');
  await page.keyboard.type('exit 3\n');
  await page.locator('::-p-text(The shell exited with status 3.)').wait();
  await page.locator('::-p-text(Open again)').click();
  await shows(/[#$]/);
  // The policy of the pages refuses nothing of it.
  expect(complaints.filter((text) => text.includes('Content Security Policy'))).toEqual([]);
  await served.close();
  await page.locator('::-p-text(Open again)').wait();
}, 300_000);
