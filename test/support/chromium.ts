import { fileURLToPath } from 'node:url';
import puppeteer, { type Browser, type Page } from 'puppeteer-core';
import { aptInstall } from '../../lab/host/apt.ts';
import { host } from '../../lab/settings.ts';

/**
 * Installs and starts Chromium. The browser accepts any certificate, because each test has its own
 * CA.
 */
export async function launchChromium(...args: string[]): Promise<Browser> {
  // Ubuntu has Chromium only as a snap. Hosts other than Debian must provide /usr/bin/chromium.
  if (host.isDebian) await aptInstall(['chromium', 'fonts-dejavu-core']);
  return puppeteer.launch({
    executablePath: fileURLToPath(new URL('chromium', import.meta.url)),
    args: ['--no-sandbox', ...args],
    acceptInsecureCerts: true,
  });
}

/**
 * Waits until the page contains a text. It polls, because Puppeteer's text selector misses a change
 * within a text node.
 */
export const waitForPageText = (page: Page, text: string) =>
  page.waitForFunction(`document.body?.textContent.includes(${JSON.stringify(text)})`, { polling: 50 });
