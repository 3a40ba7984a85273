import { expect, test } from 'vitest';
import { safetySnapshotNotices } from '../../../src/handlers/volumes/snapshot-notices.ts';
import { CoveyError } from '../../../src/lib/errors.ts';
import { problemText } from '../../../src/lib/problem.ts';
import { BACKUP_TIME } from '../../support/fake-responses/data.ts';
import { expectTexts, findAccessibilityViolations, useBrowser } from './browser.ts';
import { openDataPage, SHOP } from './data-pages.ts';

useBrowser();

test('a snapshot can be restored and browsed, and its files are downloaded unchanged', async () => {
  const { page, byRole, submit, requestsOf, download, errors } = await openDataPage(`#/app/${SHOP}/data`);
  await page.locator('[aria-label^="Restore the snapshot"]').click();
  await submit();
  expect(requestsOf('Restore')).toMatchObject([{ app: SHOP, snapshots: ['shop_data@1'] }]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await page.locator('table [aria-label^="More actions"]').click();
  await byRole('button', 'Browse data').click();
  await byRole('link', 'uploads #1').click();
  await page.reload();
  expect([...(await download('Download menu.pdf'))]).toEqual([0, 27, 91, 255]);
  expect(requestsOf('Files').at(-1)).toEqual({
    app: SHOP,
    volume: 'shop_data',
    snapshot: 'shop_data@1',
    path: 'uploads #1/menu.pdf',
  });
  expect(await page.$('input[type=file]')).toBeNull();
  expect(await findAccessibilityViolations(page)).toEqual([]);
  expect(errors).toEqual([]);
});

test('the snapshots of all nodes are listed once each, and can be restored or deleted', async () => {
  const held = (node: string, volume: string, hour: number, mark = '') => ({
    node,
    volume,
    name: `${volume}@${hour}`,
    at: Date.parse(BACKUP_TIME) + hour * 3_600_000,
    kind: mark ? 'aside' : 'plain',
    mark,
  });
  const all = [
    held('node3', 'shop_old', 1, 'removed'),
    held('node1', 'shop_data', 2),
    held('node2', 'shop_data', 2),
    held('node3', 'shop_data', 3, 'diverged'),
  ];
  const { page, byRole, submit, waitForText, requestsOf, errors } = await openDataPage(`#/app/${SHOP}/data`, {
    Snapshots: ({ node }) => ({
      snapshots: all.filter((each) => !node || each.node === node),
      problems: ['node4: The node is not alive.'],
    }),
    DeleteSnapshots,
  });
  await waitForText('node4: The node is not alive.');
  await expectTexts(page, '[aria-label=Snapshots] tbody tr').toEqual([
    expect.stringMatching(/diverged.*node3Restore/),
    expect.stringMatching(/node1, node2Restore/),
    expect.stringMatching(/removed.*node3Delete$/),
  ]);
  await page.locator('[aria-label^="Restore the snapshot"]').click();
  await submit();
  expect(requestsOf('Restore')).toMatchObject([{ snapshots: ['shop_data@3'] }]);
  await byRole('button', 'Delete: shop_old@1').click();
  await submit();
  expect(requestsOf('DeleteSnapshots')[0]).toEqual({ snapshots: ['shop_old@1'], planOnly: true });
  expect(errors).toEqual([]);
});

const safetySnapshot = { volume: 'shop_data', name: 'shop_data@2026-03-01T09:42:50.589793@+removed' };
const DeleteSnapshots = () => ({
  snapshots: ['node1', 'node2'].map((node) => ({ ...safetySnapshot, node })),
  warnings: [],
  problems: [],
});

test('the Data tab lists the safety snapshots with their nodes, and deletes exactly those', async () => {
  const { page, byRole, waitForText, submit, requestsOf, errors } = await openDataPage(`#/app/${SHOP}/data`, {
    DeleteSnapshots,
  });
  await byRole('button', 'Delete safety snapshots').click();
  await waitForText('node1, node2');
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await submit();
  await page.locator('table [aria-label^="More actions"]').click();
  await byRole('button', 'Delete').click();
  await waitForText('node1, node2');
  expect(requestsOf('DeleteSnapshots')).toEqual([
    { app: SHOP, all: true, planOnly: true },
    { snapshots: [safetySnapshot.name] },
    { snapshots: ['shop_data@1'], planOnly: true },
  ]);
  expect(errors).toEqual([]);
});

test("a destroyed app's snapshots are deleted from their notice", async () => {
  const { page, responses, byRole, waitForText, submit, requestsOf } = await openDataPage('#/', {
    DeleteSnapshots,
  });
  const status = responses.Status?.({});
  const { volume, name } = safetySnapshot;
  const details = safetySnapshotNotices([], [{ name: 'node1', volumes: [{ volume, kept: [name] }] }]);
  responses.Status = () => ({ ...status, notices: details.map(problemText), details });
  await page.reload();
  await page.locator('.notices summary').click();
  await byRole('button', `Delete: ${name}`).click();
  await waitForText('node1, node2');
  await submit();
  expect(requestsOf('DeleteSnapshots')).toEqual([
    { volumes: [volume], all: true, planOnly: true },
    { snapshots: [name] },
  ]);
});

test('the Backups page removes the store after a confirmation', async () => {
  const { byRole, submit, requestsOf } = await openDataPage('#/backups');
  await byRole('button', 'Remove the backup store').click();
  await submit();
  expect(requestsOf('SetBackupStore')).toEqual([{ url: 'off' }]);
});

test('the Backups page changes the schedule and restores a destroyed app with one query of the store', async () => {
  const { page, byRole, submit, requestsOf } = await openDataPage('#/backups');
  await byRole('button', 'Edit the schedule').click();
  await byRole('textbox', 'Backup interval').fill('6h');
  await submit();
  expect(requestsOf('SetBackupStore')).toEqual([{ every: '6h' }]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await byRole('button', 'Actions for gone').click();
  await byRole('button', 'Restore').click();
  await submit();
  expect(requestsOf('Restore')).toMatchObject([
    { app: 'gone', fromBackup: true, at: BACKUP_TIME, master: 'node1' },
  ]);
  expect(requestsOf('Backups')).toHaveLength(1);
});

test('a backup is restored into a new app only under an unused name', async () => {
  const { page, byRole, waitForText, submit, requestsOf } = await openDataPage('#/backups/gone');
  await page.locator('table [aria-label^="More actions"]').click();
  await byRole('button', 'Restore into a new app').click();
  await byRole('textbox', 'Name of the new app').fill(SHOP);
  await waitForText('An app with this name already exists.');
  await byRole('textbox', 'Name of the new app').fill('copy');
  await byRole('button', 'Show the plan').click();
  await waitForText('6 steps');
  await submit();
  expect(requestsOf('RestoreInto')).toMatchObject([
    { app: 'copy', source: 'gone', fromBackup: true, at: BACKUP_TIME },
  ]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
});

test("the store's dialog shows errors, and sends secrets without showing them in the command", async () => {
  const { page, byRole, waitForText, textsOf, requestsOf } = await openDataPage('#/backups', {
    BackupStore: () => ({ url: '' }),
    SetBackupStore: () => Promise.reject(new CoveyError('denied', 'The bucket denied access.')),
  });
  await byRole('button', 'Set up backups').click();
  await byRole('textbox', 'Location').fill('rest:https://a:pw@h');
  expect(await textsOf('.command')).toEqual(['covey backup store URL --every 1d']);
  await byRole('textbox', 'Location').fill('s3:https://h/b');
  await byRole('textbox', 'Secret key').fill('key');
  for (const name of ['Encryption password', 'Repeat the password'])
    await byRole('textbox', name).fill('12345678');
  await byRole('button', 'Test and save').click();
  await waitForText('The bucket denied access.');
  expect(requestsOf('SetBackupStore')).toEqual([
    {
      url: 's3:https://h/b',
      password: '12345678',
      credentials: { AWS_SECRET_ACCESS_KEY: 'key' },
      adopt: false,
      every: '1d',
    },
  ]);
  expect(await textsOf('.command')).toEqual(['covey backup store s3:https://h/b --every 1d']);
  expect(await findAccessibilityViolations(page)).toEqual([]);
});

test('a viewer gets no actions, files or terminal', async () => {
  const { navigate, waitForText, textsOf, requestsOf } = await openDataPage('#/', {
    WhoAmI: () => ({ name: 'bob', role: 'viewer' }),
  });
  for (const [hash, text] of Object.entries({
    '#/backups': 'No longer exists',
    [`#/app/${SHOP}/data`]: '10 hours ago',
    [`#/app/${SHOP}/backups`]: '4.8 MiB',
    [`#/app/${SHOP}/data/shop_data`]: 'Your role cannot read files',
    [`#/app/${SHOP}/terminal`]: 'Your role cannot open a terminal',
  })) {
    await navigate(hash);
    await waitForText(text);
    expect((await textsOf('main section .button')).filter(Boolean)).toEqual([]);
  }
  expect(requestsOf('Files')).toEqual([]);
});

test("a tenant's pages do not query the backup store", async () => {
  const { navigate, waitForText, byRole, requestsOf } = await openDataPage('#/backups', {
    WhoAmI: () => ({ name: 'agency', role: 'tenant' }),
  });
  await waitForText('Ask an operator');
  await navigate(`#/app/${SHOP}/backups`);
  await byRole('link', 'Terminal').wait();
  await waitForText('Ask an operator');
  expect([...requestsOf('Backups'), ...requestsOf('BackupStore')]).toEqual([]);
});
