import { expect, test } from 'vitest';
import { fileConflictTexts } from '../../../src/docker/code-volumes/release-update.ts';
import { createWarning, warningFields } from '../../../src/lib/warnings.ts';
import { expectTexts, useBrowser } from './browser.ts';
import { openPage } from './configuration-pages.ts';

useBrowser();

const app = 'shop_main.41111';
const warning = createWarning('unprotected-writes', fileConflictTexts(app, ['./app.sqlite']));
const CONSENT = "Continue without the app's changes";
const discardWrites = true;

type Ui = Awaited<ReturnType<typeof openPage>>;
const rollBack = ({ page }: Ui) => page.locator('table ::-p-text(Roll back)').click();

const cases: [name: string, tab: string, open: (ui: Ui) => Promise<void>, expected: object][] = [
  ['deploy', '', ({ click }) => click('Deploy'), { Deploy: { discardWrites } }],
  [
    'move',
    '',
    async ({ click, page }) => {
      await click('Move');
      await page.locator('dialog select').fill('node3');
    },
    { Deploy: { master: 'node3', discardWrites } },
  ],
  [
    'failover',
    '',
    async ({ nodes, page, click }) => {
      Object.assign(nodes[0] ?? {}, { state: 'failed' });
      await page.reload();
      await click('Fail over');
    },
    { Deploy: { fromReplica: true, discardWrites } },
  ],
  ['rollback', 'deployments', rollBack, { Rollback: { discardWrites } }],
  [
    'rename',
    'settings',
    async ({ click, fill }) => {
      await click('Rename');
      await fill('New name', 'store');
      await click('Show the plan');
    },
    { Rename: { newName: 'store', discardWrites } },
  ],
  [
    'change of the source',
    'settings',
    async ({ click, fill }) => {
      await click('Change the source');
      await fill('Branch or tag', 'next');
      await click('Show the plan');
    },
    { ChangeSource: { branch: 'next', discardWrites } },
  ],
];

test.each(cases)(
  'a %s leaves unprotected writes behind only after a confirmation',
  async (_, tab, open, expected) => {
    const ui = await openPage(`#/app/${app}/${tab}`);
    ui.responses.Plan = () => ({ plan: { steps: [], ...warningFields([warning]) } });
    await open(ui);
    await ui.shows('--data ./app.sqlite');
    expect(await ui.page.$('dialog [type=submit]:enabled')).toBeNull();
    await ui.byRole('checkbox', CONSENT).click();
    await ui.page.locator('dialog [type=submit]').click();
    await expect.poll(() => ui.sent).toMatchObject(expected);
    expect(ui.errors).toEqual([]);
  },
);

test('a deploy converts a database only after a confirmation', async () => {
  const ui = await openPage(`#/app/${app}/`);
  const conversion = createWarning('database-conversion', { message: 'Service db has older data.' });
  ui.responses.Plan = () => ({ plan: { steps: [], ...warningFields([conversion]) } });
  await ui.click('Deploy');
  await ui.shows(conversion.message);
  expect(await ui.page.$('dialog [type=submit]:enabled')).toBeNull();
  await ui.byRole('checkbox', 'Show the maintenance page and convert the database').click();
  await ui.page.locator('dialog [type=submit]').click();
  await expect.poll(() => ui.sent).toMatchObject({ Deploy: { convertDatabases: true } });
});

test('a rollback lists the settings that it changes, and discards no writes that its plan did not name', async () => {
  const ui = await openPage(`#/app/${app}/deployments`);
  const messages = ['The rollback changes variable KEY.', 'The rollback removes domain a.example.com.'];
  const warnings = messages.map((message) => createWarning('setting-rolled-back', { message }));
  ui.responses.Plan = () => ({ plan: { steps: [], ...warningFields(warnings) } });
  await rollBack(ui);
  await expectTexts(ui.page, 'dialog .alert p').toEqual([messages.join('\n')]);
  await ui.submit('Roll back');
  expect(ui.sent.Rollback).toMatchObject({ app });
  expect(ui.sent.Rollback).not.toHaveProperty('discardWrites');
});
