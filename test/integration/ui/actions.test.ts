import { expect, test } from 'vitest';
import { CoveyError } from '../../../src/lib/errors.ts';
import { createWarning, warningFields } from '../../../src/lib/warnings.ts';
import { dragAppToNode, expectTexts, findAccessibilityViolations, openUi, useBrowser } from './browser.ts';

useBrowser();

const APP = 'shop_main.41111';
const WAIT = {
  heldMs: 13_000,
  causeMs: 9_400,
  cause: 'the shutdown of service db',
  fix: 'Set `init: true`.',
};

/** Opens a page, and records the operations that are started from it. */
async function openRecording(hash: string, error?: CoveyError) {
  const calls: object[] = [];
  const ui = await openUi({
    run: async function* (method, request) {
      calls.push({ method, ...request });
      if (error) throw error;
      yield { outcome: { app: APP, wait: WAIT } };
    },
  });
  await ui.navigate(hash);
  const confirm = async (command: string) => {
    await expectTexts(ui.page, 'dialog .command code').toEqual([command]);
    await ui.page.locator('dialog details').wait();
    await ui.page.locator('dialog [type=submit]:not([aria-disabled])').click();
    await ui.page.waitForSelector('dialog', { hidden: true });
  };
  return { ...ui, calls, confirm };
}

test('restarts an app, stops one service, and destroys the app once its name is typed', async () => {
  const { page, byRole, calls, confirm, errors } = await openRecording(`#/app/${APP}`);
  await byRole('button', 'Actions for db').click();
  await byRole('button', 'Stop db').click();
  await confirm(`covey stop ${APP} db`);
  await byRole('button', 'Restart').click();
  await confirm(`covey restart ${APP}`);
  await byRole('button', 'More actions').click();
  await byRole('button', 'Destroy').click();
  await page.waitForSelector('dialog [type=submit]:disabled');
  await page.locator('dialog input').fill(APP);
  await confirm(`covey app destroy ${APP}`);
  expect(calls).toMatchObject([
    { method: 'Stop', app: APP, services: ['db'] },
    { method: 'Restart', app: APP, services: [] },
    { method: 'Destroy', branch: 'main' },
  ]);
  expect(errors).toEqual([]);
});

test('adds a missing replica, and moves an app that is dragged to a node', async () => {
  const { page, byRole, navigate, calls, confirm, errors } = await openRecording('#/');
  await byRole('button', 'Add a replica: mail_stable').click();
  await confirm('covey move mail_stable.41111 --to node2 --same-commit --replica node1');
  // This page has no node cards, so they appear during the drag.
  await navigate('#/apps');
  await byRole('heading', 'All apps').wait();
  await dragAppToNode(page, APP, 'node3');
  await confirm(`covey move ${APP} --to node3 --same-commit --replica node2`);
  expect(calls).toMatchObject([
    { master: 'node2', slave: 'node1' },
    { master: 'node3', slave: 'node2' },
  ]);
  expect(await page.$('.drop-targets')).toBeNull();
  expect(errors).toEqual([]);
});

test('copies the data of the selected source app', async () => {
  const { page, byRole, calls, confirm } = await openRecording(`#/app/${APP}/data`);
  await byRole('button', 'Copy data from another app').click();
  await page.locator('dialog select').fill('blog_main.41111');
  await confirm(`covey app migrate blog_main.41111 ${APP}`);
  expect(calls).toMatchObject([
    { method: 'Migrate', source: { name: 'blog_main.41111' }, target: { name: APP } },
  ]);
});

test('a plan shows its services and each warning once, and a failure shows its cause above the output', async () => {
  const local = (volume: string) =>
    createWarning('data-not-replicated', { volume, message: `${volume} stays.`, fix: 'Replicate it.' });
  const error = new CoveyError('failed', 'web exited with 3.\n    no such table');
  const { page, byRole, responses, calls, confirm, errors } = await openRecording(
    `#/app/${APP}/deployments`,
    error,
  );
  responses.Plan = () => ({
    ...warningFields([local('a')]),
    plan: {
      app: APP,
      operation: 'rollback',
      from: 'r0',
      steps: [],
      services: [
        { service: 'db', change: 'kept', reasons: [] },
        { service: 'web', change: 'replaced', reasons: ['new image'] },
      ],
      ...warningFields([local('a'), local('b')]),
    },
  });
  await page.locator('table ::-p-text(Roll back)').click();
  await expectTexts(page, 'dialog .alert p').toEqual(['a stays.\nb stays.', 'Replicate it.']);
  await expectTexts(page, 'dialog [aria-label=Services] li').toEqual([
    'web is replaced (new image)',
    'Unchanged: db',
  ]);
  expect(await findAccessibilityViolations(page)).toEqual([]);
  await confirm(`covey rollback ${APP} --to ${APP}-r1`);
  expect(calls).toMatchObject([{ method: 'Rollback', to: `${APP}-r1`, from: 'r0' }]);
  await expectTexts(page, '.toast small').toEqual(['web exited with 3.']);
  await page.locator('.toast ::-p-text(Details)').click();
  await expectTexts(page, 'dialog .alert-text > *').toEqual(['web exited with 3.', 'no such table']);
  await byRole('button', 'Close').click();
  await byRole('button', 'Dismiss').click();
  await expectTexts(page, '.toast').toEqual([]);
  expect(errors).toEqual([]);
});

test('shows how long requests waited, with the cause and the fix', async () => {
  const { page, byRole, confirm } = await openRecording(`#/app/${APP}`);
  await byRole('button', 'Restart').click();
  await confirm(`covey restart ${APP}`);
  // The buttons of the toast move when the operation finishes.
  await byRole('button', 'Dismiss').wait();
  await byRole('button', 'Details').click();
  await expectTexts(page, 'dialog .alert[data-tone=warn] p').toEqual([
    'Requests waited up to 13 s',
    'Largest cause (9.4 s): the shutdown of service db.',
    'Set init: true.',
  ]);
});
