import { fileURLToPath } from 'node:url';
import puppeteer, { type Browser } from 'puppeteer-core';
import { aptInstall } from '../../lab/host/apt.ts';

/**
 * Installs and starts Chromium. The browser accepts any certificate, because each test has its own
 * CA.
 */
export async function launchChromium(...args: string[]): Promise<Browser> {
  await aptInstall(['chromium', 'fonts-dejavu-core']);
  return puppeteer.launch({
    executablePath: fileURLToPath(new URL('chromium', import.meta.url)),
    args: ['--no-sandbox', ...args],
    acceptInsecureCerts: true,
  });
}
