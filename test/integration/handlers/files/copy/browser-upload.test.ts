import { randomBytes } from 'node:crypto';
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { expect, test } from 'vitest';
import { serveUi } from '../../../../../src/ui/server.ts';
import { createUiUploads } from '../../../../../src/ui/uploads.ts';
import { launchChromium } from '../../../../support/chromium.ts';
import { fakeCluster, fakeUiSession } from '../../../../support/fake-cluster.ts';
import { addDataResponses } from '../../../../support/fake-responses/data.ts';
import { streamOf } from '../../../../support/file-trees.ts';
import { useStore } from '../../../../support/store-fixture.ts';
import { findAccessibilityViolations } from '../../../ui/browser.ts';
import { app, cleanup, useNodes } from '../../containers/app-nodes.ts';
import { startCopyCluster, VOLUME } from './copy-nodes.ts';

useStore();
useNodes();

/** Opens the upload of a 4-byte file. */
async function openUpload(overrides = {}) {
  const cluster = await startCopyCluster();
  const uploads = createUiUploads();
  const controller = new AbortController();
  const request = { app, service: 'web', path: '/data', name: 'a', size: 4, ...overrides };
  const messages = uploads.open('alice', cluster.connection, request, controller.signal);
  const id = (await messages.next()).value?.id;
  return {
    ...cluster,
    controller,
    outcome: Array.fromAsync(messages).catch((error: unknown) => error),
    write: (offset: number, text: string, owner = 'alice') =>
      uploads.write(owner, { id, offset }, streamOf(Buffer.from(text))),
  };
}

test('an interrupted upload leaves the existing file, and no staged data', async () => {
  const { volume, write, staged, controller, outcome } = await openUpload();
  await writeFile(`${volume}/a`, 'old');
  await write(0, 'ab');
  await expect.poll(staged, { timeout: 30_000 }).not.toEqual([]);
  controller.abort();
  expect(await outcome).toMatchObject({ code: 'cancelled' });
  await expect.poll(staged, { timeout: 30_000 }).toEqual([]);
  expect(await readFile(`${volume}/a`, 'utf8')).toBe('old');
  await expect(write(2, 'cd')).rejects.toMatchObject({ code: 'not-found' });
});

test("an upload rejects a repeated chunk, another user's chunk and excess data", async () => {
  const { volume, write, outcome } = await openUpload();
  await write(0, 'ab');
  await expect(write(0, 'ab')).rejects.toMatchObject({ code: 'invalid' });
  await expect(write(2, 'cd', 'bob')).rejects.toMatchObject({ code: 'not-found' });
  await write(2, 'cde');
  expect(await outcome).toMatchObject({ code: 'invalid' });
  expect(await readdir(volume)).toEqual([]);
});

test('an upload of more than 2 GiB is rejected', async () => {
  await expect(openUpload({ size: 2 ** 31 + 1 })).rejects.toThrow('at most 2 GiB');
});

test("the file browser shows the peer's error, overwrites after confirmation, and accepts a drop", async () => {
  const { connection, local, volume, setRecord } = await startCopyCluster();
  const cluster = fakeCluster();
  addDataResponses(cluster);
  Object.assign(cluster.apps[0] ?? {}, { name: app });
  const session = { ...fakeUiSession(cluster, async function* () {}), connection: async () => connection };
  const directory = new URL('../../../../../dist/web/', import.meta.url);
  const server = await serveUi({ session, key: 'key', directory }, 0);
  cleanup.add(() => server.close());
  const browser = await launchChromium();
  cleanup.add(() => browser.close());
  const page = await browser.newPage();
  await page.evaluateOnNewDocument(`localStorage.setItem('covey-key', 'key')`);
  await page.goto(`http://127.0.0.1:${server.port}/#/app/${app}/data/${VOLUME}`);

  const contents = randomBytes(9_000_000);
  await writeFile(`${local}/menu.pdf`, contents);
  await writeFile(`${volume}/menu.pdf`, 'old');
  await (await page.waitForSelector('input[type=file]'))?.uploadFile(`${local}/menu.pdf`);
  await setRecord({ master: 'node9' });
  await page.locator('button::-p-text(Overwrite)').click();
  await page.locator('dialog [role=alert] ::-p-text(node9)').wait();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await setRecord({});
  await page.locator('button::-p-text(Overwrite)').click();
  await page.waitForSelector('dialog', { hidden: true });
  expect(contents.equals(await readFile(`${volume}/menu.pdf`))).toBe(true);

  await page.evaluate(`const dataTransfer = new DataTransfer();
    dataTransfer.items.add(new File([], 'é #1'));
    document.querySelector('.file-browser').dispatchEvent(new DragEvent('drop', { dataTransfer }))`);
  await page.locator('button::-p-text(Start the upload)').click();
  await page.waitForSelector('dialog', { hidden: true });
  expect(await readFile(`${volume}/é #1`, 'utf8')).toBe('');
}, 120_000);
